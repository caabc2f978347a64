import Common
import LogFormat
import MySQLClient
import NodeBase

/// Serves the operator's requests that add a MySQL server to the cluster or remove it. A ``Takeover`` gives a server the plugins, settings
/// and replication source that Kingbus needs. A ``Handback`` restores what the server had before.
/// The admin API calls these functions from any task. Each can be repeated after an interruption at any of its statements.
extension Failover {
    /// This is long because STOP REPLICA waits for the transaction that the replica is applying.
    static let handoverTimeout = Duration.seconds(30)
    /// How long pending commits may need to get their ACKs, and the leader to reconnect without semi-sync.
    private static let drainTimeout = Duration.seconds(2)

    /// Applies a takeover to a server, which need not be registered. Returns a warning, if there is one.
    package func perform(_ takeover: Takeover, at server: RegisteredServer) async throws(NodeError) -> String? {
        let hasChanges = !takeover.plugins.isEmpty || takeover.movesReplication || takeover.update != nil || !takeover.tuning.isEmpty
        guard hasChanges else { return nil }
        let login = environment.nodeLogin(of: server.name)
        return try await withLockedSession(server) { (session) throws(ServerTaskError) in try session.perform(takeover, login) }
    }

    /// Prepares a replica in maintenance for an update of Debian's package.
    /// - Returns: false if it does not have that package, does not respond, or is not a read-only replica of a current primary.
    package func allowPackageUpdate(at server: RegisteredServer) async throws(NodeError) -> Bool {
        guard server.standing == .member, monitor.responses[server.name]?.facts.isReadOnly == true,
            environment.settings.primary.map({ $0.step == .open && $0.server != server.name }) == true
        else { return false }
        // This does not acquire the `TaskLock`, so that a task that is running on the server can finish.
        return try await withTarget(server, within: .seconds(3)) { (target) throws(ServerTaskError) in
            let session = try ServerSession(at: target)
            try session.confirm()
            return try session.allowPackageUpdate()
        }
    }

    /// Reads a registered server's plugins, settings and replication channel. This changes nothing.
    /// It takes many queries, so a busy server may need longer than a client waits for one response.
    package func inventory(_ server: RegisteredServer) async throws(NodeError) -> ServerInventory {
        try await withTarget(server, within: Self.handoverTimeout) { (target) throws(ServerTaskError) in
            try ServerSession(at: target).inventory()
        }
    }

    /// Makes a replica replicate directly from the primary, instead of from the nodes.
    /// - Returns: nil on success. Otherwise why the replica cannot connect to the primary; it then replicates from the nodes again.
    package func moveToPrimary(_ handback: Handback, at server: RegisteredServer, password: String) async throws(NodeError) -> String? {
        guard let source = handback.source else { return nil }
        let login = environment.nodeLogin(of: server.name)
        return try await withLockedSession(server) { (session) throws(ServerTaskError) in
            let replica = try session.inventory().replica
            do throws(ServerTaskError) {
                try session.replicate(after: handback.whileStopped + source.statements(at: replica, password: password))
                return nil
            } catch {
                guard let login, let now = try? session.inventory() else { throw error }
                try session.runTogether([DefaultChannel.stop] + login.statements(at: now.replica) + [DefaultChannel.start])
                try session.tryToVerifyNodes(with: login.caFile)
                return "\(error.reason); it was reverted to replicating from the Kingbus nodes"
            }
        }
    }

    /// Stops the primary's commits from waiting for the cluster's ACKs. Semi-sync stays enabled if the primary's own replicas send ACKs.
    /// - Returns: nil on success. Otherwise why the change is not safe now; nothing is changed then.
    package func stopWaitingForACKs(_ handback: Handback, at server: RegisteredServer) async throws(NodeError) -> String? {
        try await withLockedSession(server) { (session) throws(ServerTaskError) in
            // When semi-sync is disabled, MySQL confirms all waiting commits to their clients, even if no node has stored them. So the
            // commits that are pending now must complete first, which shows that none is stuck.
            let waiting = try session.gtidSet("gtid_owned")
            let end = ContinuousClock.now + Self.drainTimeout
            while try !session.gtidSet("gtid_owned").intersection(waiting).isEmpty {
                guard .now < end, session.stopper.pause(milliseconds: 20) else { return "its pending commits did not complete in time" }
            }
            try session.runTogether(handback.first)
            return nil
        }
    }

    /// Restores the server's former variables, and uninstalls the plugins that Kingbus has installed. Returns a warning if one remains.
    package func restore(_ handback: Handback, at server: RegisteredServer) async throws(NodeError) -> String? {
        try await withLockedSession(server) { (session) throws(ServerTaskError) in
            try session.run("SET SESSION lock_wait_timeout = 3")
            let unmarking = try session.statements { ($0.generation, $0.rollback, $0.bypass) = (nil, nil, nil) }
            try session.runTogether(handback.settings + unmarking)
            // The semi-sync plugin cannot be uninstalled while the leader's former binlog dump still uses it.
            let end = ContinuousClock.now + Self.drainTimeout
            var now = try session.inventory()
            while !handback.plugins.isEmpty, now.facts.semiSyncReplicas > 0, .now < end, session.stopper.pause(milliseconds: 100) {
                now = try session.inventory()
            }
            do throws(ServerTaskError) {
                try session.runTogether(handback.uninstalling(isSuperReadOnly: now.facts.isSuperReadOnly))
                return nil
            } catch { return "a plugin remains installed, which is harmless: \(error.reason)" }
        }
    }

    /// Runs `body` in a session that holds the ``TaskLock``, so that no task of the leader changes the server meanwhile.
    func withLockedSession<Value: Sendable>(
        _ server: RegisteredServer, within time: Duration = handoverTimeout,
        _ body: @escaping @Sendable (ServerSession) throws(ServerTaskError) -> Value
    ) async throws(NodeError) -> Value {
        environment.beginRequest(at: server.name)
        defer { environment.endRequest(at: server.name) }
        return try await withTarget(server, within: time) { (target) throws(ServerTaskError) in try ServerSession.change(target, body) }
    }
}
