import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase
import NodeConsensus

/// Takes servers over and gives them back, for a person. Each function may be called from any task, can be repeated after any of its
/// statements, and throws a ``NodeError`` with the reason as a clause.
extension Failover {
    /// A replica stops only after the transaction that it applies.
    static let handoverTime = Duration.seconds(30)
    /// How long the commits that wait for the cluster may need to end, and the leader to connect as a listener.
    private static let drainTime = Duration.seconds(2)

    /// - Parameter server: it need not be registered.
    /// - Returns: a warning, if there is one.
    package func perform(_ takeover: Takeover, at server: RegisteredServer) async throws(NodeError) -> String? {
        guard !takeover.plugins.isEmpty || takeover.movesReplication || takeover.update != nil || !takeover.tuning.isEmpty else {
            return nil
        }
        let login = nodeLogin()
        return try await change(server) { (session) throws(ServerTaskError) in try session.perform(takeover, login) }
    }

    /// Prepares a replica in maintenance for an update of Debian's package.
    ///
    /// - Returns: false if it does not have that package, or does not answer.
    package func allowPackageUpdate(at server: RegisteredServer) async throws(NodeError) -> Bool {
        guard server.standing == .member, watch.answers[server.name]?.facts.isReadOnly == true,
            consensus.committed.snapshot.state.settings.failover.primary.map({ $0.step == .open && $0.server != server.name }) == true
        else { return false }
        // It does not take the lock: a task that has begun there is finished.
        return try await visit(server, within: .seconds(3)) { (target) throws(ServerTaskError) in
            try ServerSession(at: target).allowPackageUpdate()
        }
    }

    /// Asks a registered server. Nothing is changed there.
    package func inventory(_ server: RegisteredServer) async throws(NodeError) -> ServerInventory {
        try await visit(server, within: .seconds(4)) { (target) throws(ServerTaskError) in try ServerSession(at: target).inventory() }
    }

    /// Gives a replica the primary as its source.
    ///
    /// - Returns: why it cannot connect there, if so. It has the nodes as its source again then.
    package func moveToPrimary(_ handback: Handback, at server: RegisteredServer, password: String) async throws(NodeError) -> String? {
        guard let source = handback.source else { return nil }
        let login = nodeLogin()
        return try await change(server) { (session) throws(ServerTaskError) in
            let replica = try session.inventory().replica
            do throws(ServerTaskError) {
                try session.replicate(after: handback.whileStopped + source.statements(at: replica, password: password))
                return nil
            } catch {
                guard let login, let now = try? session.inventory() else { throw error }
                try session.runTogether(["STOP REPLICA"] + login.statements(at: now.replica) + ["START REPLICA"])
                try session.tryToVerifyNodes(with: login.authority)
                return "\(error.reason); it was reverted to replicating from the Kingbus nodes"
            }
        }
    }

    /// Ends the primary's waiting for ACKs, unless its own replicas give them.
    ///
    /// - Returns: why that is not safe now, if so. Nothing is changed then.
    package func endWaiting(_ handback: Handback, at server: RegisteredServer) async throws(NodeError) -> String? {
        try await change(server) { (session) throws(ServerTaskError) in
            // MySQL reports all commits as done that wait when the switch goes off. So none may be stuck.
            let (waiting, end) = (try session.gtidSet("gtid_owned"), ContinuousClock.now + Self.drainTime)
            while try !session.gtidSet("gtid_owned").intersection(waiting).isEmpty {
                guard .now < end, session.stopper.pause(milliseconds: 20) else { return "its pending commits did not complete in time" }
            }
            try session.runTogether(handback.first)
            return nil
        }
    }

    /// Sets the variables and the saved settings back, and uninstalls the plugins.
    ///
    /// - Returns: why a plugin stays, if one does.
    package func restore(_ handback: Handback, at server: RegisteredServer) async throws(NodeError) -> String? {
        try await change(server) { (session) throws(ServerTaskError) in
            try session.run("SET SESSION lock_wait_timeout = 3")
            try session.runTogether(handback.settings + (try session.bypassMark()?.removal ?? []))
            // The plugin of semi-synchronous replication is in use until the leader's former dump has ended.
            let end = ContinuousClock.now + Self.drainTime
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

    /// Like ``visit(_:within:_:)``, in a session with the ``TaskLock``.
    func change<Value: Sendable>(
        _ server: RegisteredServer, within time: Duration = handoverTime,
        _ body: @escaping @Sendable (ServerSession) throws(ServerTaskError) -> Value
    ) async throws(NodeError) -> Value {
        noteRequest(at: server.name, isRunning: true)
        defer { noteRequest(at: server.name, isRunning: false) }
        return try await visit(server, within: time) { (target) throws(ServerTaskError) in
            try ServerSession.change(target, body)
        }
    }
}
