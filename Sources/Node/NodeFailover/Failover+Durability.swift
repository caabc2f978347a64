import LogFormat
import MySQLClient
import NodeBase

/// What a person asks for about a server's syncs. Each function may be called from any task, can be repeated, and throws a ``NodeError`` with
/// the reason as a clause.
extension Failover {
    /// The node that has passed a request on waits for six seconds.
    private static let requestTime = Duration.seconds(4)

    /// Lets a server that is about to be registered sync each commit.
    ///
    /// - Parameter names: see ``ObservedServer/relaxedSyncVariables``.
    package func startSyncing(_ names: [String], at server: RegisteredServer) async throws(NodeError) {
        try await change(server, within: Self.requestTime) { (session) throws(ServerTaskError) in try session.startSyncing(names) }
    }

    /// Prepares a suspect server to go on with the rows that it has.
    ///
    /// - Returns: its durability from now on.
    package func accept(suspect server: RegisteredServer) async throws(NodeError) -> Durability {
        await awaitNewAnswer(of: server.name)
        guard let facts = watch.answers[server.name]?.facts, let durability = facts.durability else {
            throw NodeError("it does not respond")
        }
        if let reason = server.reasonToLeaveAlone(facts) { throw NodeError(reason) }
        let required = view().required
        try await change(server, within: Self.requestTime) { (session) throws(ServerTaskError) in try session.skipHoles(in: required) }
        return durability
    }
}
