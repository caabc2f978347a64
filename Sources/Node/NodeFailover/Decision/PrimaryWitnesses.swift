import Common

/// What the members of the cluster have seen of the primary. The leader does not rely on its own connection alone.
package protocol PrimaryWitnesses: Sendable {
    /// Whether a majority of the voters gets no sign of life from a server, and no voter that could lead gets one.
    func isSilent(_ server: String) -> Bool

    /// Whether a server's machine refuses the connections of a majority of the voters, and no voter that can be reached gets a sign of life.
    func isRefusing(_ server: String) -> Bool

    /// The time since a server's last sign of life to any voter, in seconds.
    func quietSeconds(of server: String) -> Double

    /// Which nodes can serve replicas.
    var sources: ReplicaSources { get }

    /// Why the cluster may lack commits that the primary has reported; nil if its last answer to any member shows no reason.
    ///
    /// - Parameter log: every committed transaction.
    func lossRisk(about primary: String, log: GTIDSet) -> String?

    /// The time of that answer, in seconds since 1970 by the primary's clock; nil if there is none.
    func timeOfLastAnswer(of primary: String) -> UInt64?
}
