import Common
import Job
import MySQLClient
import MySQLWire

/// Keeps clients from committing at a server whose data a copy is about to delete.
///
/// MySQL needs `super_read_only = OFF` for a copy, and `read_only` does not stop an account with ALL, SUPER or CONNECTION_ADMIN. New sessions
/// begin with `transaction_read_only`, but some pools switch that off. So each commit also waits for an ACK, which it gets only after its client
/// is disconnected. The restart at the end of the copy resets all of this.
struct WriteBarrier {
    /// The session that changes the server.
    let session: MySQLSession
    /// The ids of the sessions that stay.
    let own: [UInt32]
    /// The user of the nodes, whose sessions stay, too.
    let nodeUser: String

    /// Lets new sessions begin read-only, and ends the present ones.
    func keepOutClients() throws(ToolError) {
        try session.query("SET GLOBAL transaction_read_only = ON")
        try disconnectClients()
    }

    /// Lets each commit wait for an ACK.
    ///
    /// - Parameter plugins: those of the server. Without one for semi-synchronous replication, this does nothing.
    func holdCommits(with plugins: [ServerPlugin]) throws(ToolError) {
        guard let name = Self.names(of: plugins) else { return }
        let settings = Requirement.semiSyncSettings + [(name: Requirement.semiSyncSwitch, value: "ON")]
        try session.query("SET " + settings.map { "GLOBAL \(name($0.name)) = \($0.value)" }.joined(separator: ", "))
    }

    /// Ends the commits that wait, without an answer to their clients. The copy would wait for their locks.
    ///
    /// - Parameter connect: opens another connection, which the ACK uses up.
    func endWaitingCommits(connect: () throws(ClientError) -> MySQLSession) throws(ToolError) {
        guard try session.query("SHOW PROCESSLIST").isAwaitingACK else { return }
        // A commit that is written after this position may have a client that connects later.
        let end = try session.read { (connection) throws(ClientError) in try connection.binlogEnd() }
        try disconnectClients()
        do throws(ClientError) { try connect().connection.acknowledge(end) } catch { throw ToolError(server: error) }
    }

    /// The statement that takes ``holdCommits(with:)`` back; nil if there is none. It confirms the commits that wait.
    ///
    /// - Parameter former: the server before the copy.
    static func release(with plugins: [ServerPlugin], former: ObservedServer) -> String? {
        guard let name = names(of: plugins) else { return nil }
        let settings = Requirement.semiSyncSettings.map { "GLOBAL \(name($0.name)) = \(former[$0.name] ?? "DEFAULT")" }
        // A former primary that is not fenced yet must go on waiting.
        let value = former.waitsForACK && !former.hasUnfinishedCopy ? "ON" : "OFF"
        return "SET " + (["GLOBAL \(name(Requirement.semiSyncSwitch)) = \(value)"] + settings).joined(separator: ", ")
    }

    /// A function that gives a variable the name that it has with these plugins; nil if none has semi-synchronous replication.
    private static func names(of plugins: [ServerPlugin]) -> ((String) -> String)? {
        if plugins.contains(where: { $0.name == ServerPlugin.semiSync.name }) { return { $0 } }
        guard plugins.contains(where: { $0.name == ServerPlugin.oldSemiSync.name }) else { return nil }
        return { ReplicationWords.oldName(of: $0) }
    }

    private func disconnectClients() throws(ToolError) {
        for row in try session.rows("SHOW PROCESSLIST")
        where row.count > 1 && ![nodeUser, "system user", "event_scheduler"].contains(row[1]) {
            guard let id = UInt32(row[0]), !own.contains(id), let refusal = try session.refusal(of: "KILL \(id)"),
                refusal.code != .noSuchThread
            else { continue }
            throw ToolError(.failure, "failed to kill session \(id) of \(row[1]), which could write during the clone: \(refusal.message)")
        }
    }
}
