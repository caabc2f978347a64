import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeBase
import NodeConsensus
import NodeUpstream

/// What a person asks for at one server. Each function may be called from any task.
extension Failover {
    /// Waits for an answer that a server gives after this call, for at most two seconds. A person may have changed the server just now.
    package func awaitNewAnswer(of name: String) async {
        let begin = NIODeadline.now()
        watch.ask(name)
        while watch.answers[name]?.askedAt ?? begin <= begin, .now() < begin + .seconds(2), !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    /// The entry of an adoption, for ``request(_:)``.
    package func step(for adoption: Adoption) -> @Sendable (inout ClusterSettings) -> Bool {
        { [consensus] in adoption.apply(to: &$0, required: consensus.latestState.requiredOfServers, at: UnixTime.now.seconds) }
    }

    /// Asks a server for the transactions that only it has.
    ///
    /// - Parameters:
    ///   - among: only these count; nil for all.
    ///   - readingTime: how long its binary log is read; nil for not at all.
    /// - Throws: ``NodeError`` with the reason as a clause.
    package func errantTransactions(
        of server: RegisteredServer, among: GTIDSet? = nil, readingTime: Duration?
    ) async throws(NodeError) -> ErrantTransactions {
        let executed = try await visit(server, within: .seconds(2)) { (target) throws(ServerTaskError) in
            try ServerSession(at: target).gtidSet("gtid_executed")
        }
        let view = view()
        var errant = executed.subtracting(view.log).subtracting(server.standing == .left ? GTIDSet() : server.surplus)
        // The log of a follower may be behind. After a restore, that of the leader has yet to get what the primary has.
        if let primary = view.settings.openPrimary {
            errant = errant.subtracting(errant.committed(at: primary.serverUUID))
                .subtracting(view[primary.name].facts?.executed ?? GTIDSet())
        }
        errant.formUnion(executed.intersection(server.unchecked))
        let found = ErrantTransactions(among.map(errant.intersection) ?? errant)
        guard let readingTime else { return found }
        return try await visit(server, within: readingTime) { (target) throws(ServerTaskError) in
            var found = found
            try found.read(at: target)
            return found
        }
    }

    /// Those of a server's transactions that its binary log shows to change no data.
    ///
    /// - Throws: ``NodeError`` with the reason as a clause.
    package func harmlessTransactions(among gtids: GTIDSet, of server: RegisteredServer, readingTime: Duration) async throws(NodeError)
        -> GTIDSet
    {
        try await visit(server, within: readingTime) { (target) throws(ServerTaskError) in
            try ErrantTransactions.harmless(among: gtids, at: target)
        }
    }

    /// A transaction that a held server has applied after one that only it has. The earlier one cannot be undone then.
    ///
    /// - Returns: nil if there is none, or if that is not found within seconds.
    package func transactionAfterSurplus(of server: RegisteredServer) async -> GTID? {
        let log = view().log
        return try? await visit(server, within: .seconds(3)) { (target) throws(ServerTaskError) in
            let executed = try ServerSession(at: target).gtidSet("gtid_executed")
            let own = executed.committed(at: "\(SurplusUndoing.ownSource)")
            let errant = server.errant(in: executed, log: log)
            let surplus = errant.subtracting(server.surplus).subtracting(own)
            guard !surplus.isEmpty else { return nil }
            return try SurplusCopy(of: surplus, at: target).laterChange(besides: errant.union(server.surplus))
        }
    }

    /// Commits empty transactions with these GTIDs at the primary. If there are many, it commits some of them.
    ///
    /// - Returns: those that the primary has now.
    /// - Throws: ``NodeError`` with the reason as a clause.
    package func cover(_ gtids: GTIDSet, at primary: RegisteredServer) async throws(NodeError) -> GTIDSet {
        try await visit(primary, within: .seconds(4)) { (target) throws(ServerTaskError) in
            let session = try ServerSession(at: target)
            try target.confirm()
            try session.cover(gtids, within: .seconds(1))
            // The session cannot run another statement with the GTID of its last transaction.
            try session.run("SET SESSION gtid_next = AUTOMATIC")
            return gtids.intersection(try session.gtidSet("gtid_executed"))
        }
    }

    /// Asks the primary for its long writes, the oldest first.
    ///
    /// - Throws: ``NodeError`` with the reason as a clause.
    package func runningWrites(at primary: RegisteredServer) async throws(NodeError) -> [RunningWrite] {
        try await visit(primary, within: .seconds(3)) { (target) throws(ServerTaskError) in try RunningWrite.all(at: target) }
    }

    /// Runs `body` on a thread of its own, because each question blocks. The target's stopper ends it when the time is over.
    func visit<Value: Sendable>(
        _ server: RegisteredServer, within time: Duration, _ body: @escaping @Sendable (ServerTarget) throws(ServerTaskError) -> Value
    ) async throws(NodeError) -> Value {
        guard var target = target(server) else { throw NodeError("its password cannot be decrypted") }
        let stopper = Stopper()
        target.tools.stopper = stopper
        target.isCurrent = confirmation(
            term: consensus.currentRole.term, epoch: consensus.committed.snapshot.state.settings.failover.primary?.epoch)
        let timer = Task {
            try await Task.sleep(for: time)
            stopper.stop()
        }
        defer { timer.cancel() }
        let result: Result<Value, ServerTaskError> = await withCheckedContinuation { [target] continuation in
            WorkerThread {
                do throws(ServerTaskError) { continuation.resume(returning: .success(try body(target))) } catch {
                    continuation.resume(returning: .failure(error))
                }
            }.detach()
        }
        return try result.mapError {
            stopper.isStopped ? NodeError("the server did not respond in time") : NodeError($0.reason, refusal: $0.refusal)
        }.get()
    }
}

extension RegisteredServer {
    /// Whether it waits for a person only because of transactions that no other server has. Nothing of them is undone yet.
    package var isHeldForOwnTransactions: Bool {
        guard standing == .held else { return false }
        if let holdCause { return holdCause == .ownTransactions }
        // Fallback for entries below feature level 7, which have only the text.
        return reason.hasPrefix("its binary log no longer has transactions that only it has")
            || reason.hasPrefix("it has transactions that may have been reported to clients, and that no other server has")
    }
}
