import Archive
import ClusterAPI
import Common
import LogFormat

/// The nodes from which a command reads: those of the cluster, or a private one that serves an archive.
package struct LogSource: Sendable {
    package typealias Login = (user: String, password: String)

    /// Its `/v1/status` has the MySQL ports.
    package let client: AdminClient
    /// The user at the private node's MySQL port; nil for a cluster.
    var login: Login?
    /// The known holes in the private node's log. A dump fails at these and at any other.
    var holes: [ArchiveHole] = []
    /// Why the private node's log ends before the archive does. The node does not know that.
    var lastHole: ArchiveError?

    private static let holeHint = "restore the archive object from a copy, or choose a recovery point before the gap"

    /// Whether the nodes are those of a cluster.
    var isCluster: Bool { login == nil }

    /// Refuses a replay that an archive cannot serve, because it has a hole. Call it before anything is changed.
    ///
    /// - Parameters:
    ///   - held: the transactions that the server has.
    ///   - point: where the replay ends.
    func checkReplay(after held: GTIDSet, to point: LocateAnswer) throws(ToolError) {
        try checkIsNotAtHole(point)
        let needed = (try? GTIDSet(parsing: point.gtidSetBefore))?.subtracting(held) ?? GTIDSet()
        guard let hole = holes.first(where: { $0.gtids?.intersection(needed).isEmpty == false }) else { return }
        throw ToolError(
            .damaged, "the archive has a gap\(hole.withGTIDs) between the backup and the recovery point: \(hole.cause)",
            hint: Self.holeHint + ", or a backup taken after the gap")
    }

    /// The user at the nodes' MySQL ports.
    ///
    /// - Parameter cluster: is called unless the node is a private one. It may ask for a password.
    func login(or cluster: () throws(ToolError) -> Login) throws(ToolError) -> Login {
        if let login { login } else { try cluster() }
    }

    /// The TLS for connections from this machine to the nodes' MySQL ports.
    func tls(_ status: StatusAnswer) -> LinkTLS { isCluster ? client.tlsOfMySQLPorts(status) : LinkTLS() }

    /// Refuses a recovery point that only seems to be at the end of the log.
    package func checkIsNotAtHole(_ point: LocateAnswer) throws(ToolError) {
        guard point.transaction == nil, let lastHole else { return }
        let last = point.previous.map { " after \($0.gtid) at \($0.time)" } ?? ""
        throw ToolError(
            .damaged, "cannot determine the end of the cluster log, because the archive has a gap\(last): \(lastHole)", hint: Self.holeHint)
    }
}

extension LogSource {
    /// The nodes of a cluster.
    package init(cluster client: AdminClient) { self.init(client: client) }
}
