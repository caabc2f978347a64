import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeBase
import NodeConsensus

/// Serves an operator's requests that examine one MySQL server, mostly for errant transactions: those that the server has, and the cluster
/// log lacks. The admin API calls these functions from any task.
extension Failover {
    /// Polls a server, and waits at most two seconds for a response that is newer than this call. The operator may have changed the server
    /// just before the request.
    package func awaitNewResponse(of name: String) async {
        let begin = NIODeadline.now()
        monitor.pollNow(name)
        while monitor.responses[name]?.queriedAt ?? begin <= begin, .now() < begin + .seconds(2), !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    /// The change of the settings that makes an adopted server the primary, for ``request(_:)``.
    package func step(for adoption: Adoption) -> @Sendable (inout ClusterSettings) -> Bool {
        { [consensus] in adoption.apply(to: &$0, required: consensus.latestState.requiredOfServers, at: UnixTime.now.seconds) }
    }

    /// Finds a server's errant transactions, optionally only `among` some GTIDs. Those that Kingbus has already rolled back do not count.
    /// - Parameter readingTime: how long the server's binlog may be read for what the transactions change; nil for the GTIDs alone.
    package func errantTransactions(
        of server: RegisteredServer, among: GTIDSet? = nil, readingTime: Duration?
    ) async throws(NodeError) -> ErrantTransactions {
        let executed = try await withTarget(server, within: .seconds(2)) { (target) throws(ServerTaskError) in
            try ServerSession(at: target).gtidSet("gtid_executed")
        }
        let view = view()
        var errant = executed.subtracting(view.log).subtracting(server.standing == .left ? GTIDSet() : server.surplus)
        // The primary's transactions are not errant, even if this node's log lacks them. A follower's log may lag, and after a restore, the
        // leader has yet to replicate them.
        if let primary = view.settings.openPrimary {
            errant = errant.subtracting(errant.committed(at: primary.serverUUID))
                .subtracting(view[primary.name].facts?.executed ?? GTIDSet())
        }
        // The log has empty transactions for these GTIDs, while the server may have the original ones.
        errant.formUnion(executed.intersection(server.unchecked))
        let found = ErrantTransactions(among.map(errant.intersection) ?? errant)
        guard let readingTime else { return found }
        return try await withTarget(server, within: readingTime) { (target) throws(ServerTaskError) in
            var found = found
            try found.read(at: target)
            return found
        }
    }

    /// The subset of `gtids` that changes no data, according to the server's binlog.
    package func harmlessTransactions(among gtids: GTIDSet, of server: RegisteredServer, readingTime: Duration) async throws(NodeError)
        -> GTIDSet
    {
        try await withTarget(server, within: readingTime) { (target) throws(ServerTaskError) in
            try ErrantTransactions.harmless(among: gtids, at: target)
        }
    }

    /// A transaction that a held server has applied after an errant one. It may depend on the errant one, so a rollback is not possible.
    /// - Returns: nil if there is none, or if none is found within three seconds.
    package func transactionAfterErrant(of server: RegisteredServer) async -> GTID? {
        let log = view().log
        return try? await withTarget(server, within: .seconds(3)) { (target) throws(ServerTaskError) in
            let executed = try ServerSession(at: target).gtidSet("gtid_executed")
            let ofRollback = executed.committed(at: "\(ErrantRollback.ownSource)")
            let errant = server.errant(in: executed, log: log)
            let toRollBack = errant.subtracting(server.surplus).subtracting(ofRollback)
            guard !toRollBack.isEmpty else { return nil }
            return try ErrantCopy(of: toRollBack, at: target).laterChange(besides: errant.union(server.surplus))
        }
    }

    /// Commits empty transactions with these GTIDs on the primary, so that they are no longer errant, and returns those of them that the
    /// primary has now. It stops after a second, so the caller must repeat it for a large set.
    package func cover(_ gtids: GTIDSet, at primary: RegisteredServer) async throws(NodeError) -> GTIDSet {
        try await withTarget(primary, within: .seconds(4)) { (target) throws(ServerTaskError) in
            let session = try ServerSession(at: target)
            try session.confirm()
            try session.cover(gtids, within: .seconds(1))
            // The session cannot run another statement with the GTID of its last transaction.
            try session.run("SET SESSION gtid_next = AUTOMATIC")
            return gtids.intersection(try session.gtidSet("gtid_executed"))
        }
    }

    /// The long-running writes on the primary, the oldest first.
    package func runningWrites(at primary: RegisteredServer) async throws(NodeError) -> [RunningWrite] {
        try await withTarget(primary, within: .seconds(3)) { (target) throws(ServerTaskError) in try RunningWrite.all(at: target) }
    }

    /// Runs `body` on a thread of its own, because each query blocks. After the timeout, the target's stopper interrupts the query.
    /// The message of a thrown error is a clause about the server, such as "it does not respond", for the caller's own sentence.
    func withTarget<Value: Sendable>(
        _ server: RegisteredServer, within time: Duration, _ body: @escaping @Sendable (ServerTarget) throws(ServerTaskError) -> Value
    ) async throws(NodeError) -> Value {
        guard var target = environment.target(server) else { throw NodeError("its password cannot be decrypted") }
        let stopper = Stopper()
        target.tools.stopper = stopper
        target.isCurrent = consensus.validityCheck(term: consensus.currentRole.term, epoch: environment.settings.primary?.epoch)
        let timer = Task {
            try await Task.sleep(for: time)
            stopper.stop()
        }
        defer { timer.cancel() }
        let result: Result<Value, ServerTaskError> = await withCheckedContinuation { [target] continuation in
            WorkerThread { continuation.resume(returning: Result { () throws(ServerTaskError) in try body(target) }) }.detach()
        }
        return try result.mapError {
            stopper.isStopped ? NodeError("the server did not respond in time") : NodeError($0.reason, refusal: $0.refusal)
        }.get()
    }
}

extension RegisteredServer {
    /// Whether the server is held only because of its errant transactions, and none of them is rolled back yet.
    package var isHeldForOwnTransactions: Bool {
        guard standing == .held else { return false }
        if let holdCause { return holdCause == .ownTransactions }
        // A hold that was stored below feature level 7 has only the text.
        return reason.hasPrefix("its binary log no longer has transactions that only it has")
            || reason.hasPrefix("it has transactions that may have been reported to clients, and that no other server has")
    }
}
