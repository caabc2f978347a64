import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOPosix
import NodeBase
import NodeConsensus

/// Checks that a server has the same history as the log: compares the commit time of a transaction that both have.
///
/// No other check finds a server that was restored or reset, and has written more transactions since then than it had lost.
extension Upstream {
    enum Comparison: Hashable, Sendable {
        case noDifference
        /// The server has no free connection for it. That must not keep a dump from starting: its ACKs may be what frees the connections.
        case postponed
        /// The server has another transaction, or has not answered.
        case failed(UpstreamFailure)

        var failure: UpstreamFailure? { if case .failed(let failure) = self { failure } else { nil } }
    }

    /// The longest pause before a postponed comparison is tried again. The account may be limited to one connection.
    private static let maxComparisonPause = TimeAmount.hours(1)

    /// Compares the history of the server in use, and lets its events into the log after that.
    ///
    /// - Parameter postponements: how often the server had no free connection for it.
    func compareServerInUse(_ preparation: UpstreamPreparation, at target: Target, postponements: Int = 0) {
        loop.preconditionInEventLoop()
        guard let handler = connection?.handler else { return }
        compare(preparation.comparable, preparation.facts, at: target) { [self] comparison in
            guard let connection, connection.handler === handler else { return }
            if let failure = comparison.failure, !connection.isTrusted || failure.kind == .barred { return disconnect(because: failure) }
            if comparison == .postponed {
                if postponements == 0 { logger.warning("the upstream has too many connections; postponing the history comparison") }
                let pause = CandidateChoice.delay(after: postponements + 1, from: options.probeInterval, upTo: Self.maxComparisonPause)
                self.connection?.comparison = loop.assumeIsolated().scheduleTask(in: pause) { [self] in
                    compareServerInUse(preparation, at: target, postponements: postponements + 1)
                }
            }
            self.connection?.isTrusted = true
            pump()
        }
    }

    /// Checks that a transaction which both the server and the log have is the same one. If it cannot show that, an earlier one is compared.
    ///
    /// - Parameters:
    ///   - facts: what the server has answered.
    ///   - completion: called once, on `loop`.
    func compare(_ gtid: GTID?, _ facts: UpstreamPreparation.Facts, at target: Target, completion: @escaping (Comparison) -> Void) {
        loop.preconditionInEventLoop()
        guard let gtid, let executed = facts.executed else { return completion(.noDifference) }
        // Read the log first, so that the server's connection is needed only for a moment.
        findHeld(upTo: gtid, of: executed.subtracting(facts.purged), from: facts.serverUUID) { [self] held in
            guard let held else { return completion(.noDifference) }
            // The position is one of the server that has sent the transaction. That was the one that committed it if both times are equal.
            let isPlaced = held.isFromServer || held.times.immediate != nil && held.times.immediate == held.times.original
            compare(held, at: isPlaced ? held.place : nil, of: executed, at: target, completion: completion)
        }
    }

    /// - Parameter place: where the server probably has the transaction. Without it, the server scans the transaction's file.
    private func compare(
        _ held: HeldTransaction, at place: UpstreamPosition?, of executed: GTIDSet, at target: Target,
        completion: @escaping (Comparison) -> Void
    ) {
        let handler = makeHandler(target, ours(committed.snapshot.state), for: .compare(held.gtid, executed: executed, place: place)) { _ in
            // Only a connection whose purpose is a dump asks for this, whatever the server sends.
            preconditionFailure("a connection that compares does not dump")
        }
        let end: (UpstreamFailure) -> Void = { [logger] failure in
            if failure.alert == .upstreamTooManyConnections { return completion(.postponed) }
            // Kingbus can still pull with the connection that it has.
            guard failure.alert == .upstreamLoginFailed else { return completion(.failed(failure)) }
            logger.warning("skipped comparing the upstream's history with the cluster log: \(failure.message)")
            completion(.noDifference)
        }
        handler.onEnd = end
        handler.onCompare = { [self] found in
            if found == nil, place != nil { return compare(held, at: nil, of: executed, at: target, completion: completion) }
            let isReplaced = found.map { held.times.isReplaced(by: $0, isFromServer: held.isFromServer) } ?? false
            completion(isReplaced ? .failed(.other(held.gtid)) : .noDifference)
        }
        open(handler, to: target) { if case .failure(let failure) = $0 { end(failure) } }
    }

    /// Finds the transaction of the log to compare: `gtid`, or an earlier one that the server can send; nil if there is none.
    private func findHeld(upTo gtid: GTID, of sendable: GTIDSet, from serverUUID: String, completion: @escaping (HeldTransaction?) -> Void)
    {
        if let lastTransaction, lastTransaction.held.gtid == gtid, lastTransaction.serverUUID == serverUUID {
            return completion(lastTransaction.held)
        }
        let (catalog, limit, state) = (consensus.log.catalog, committed.visibleIndex, committed.snapshot.state)
        let serverEpoch = isSource(serverUUID, of: state) == true ? state.epoch : nil
        let gtids = sendable.run(upTo: gtid).intersection(state.executed).subtracting(state.settings.failover.undone)
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
            try catalog.lastComparable(of: gtids, serverEpoch: serverEpoch, through: limit)
        }
        .assumeIsolated()
        // If the log cannot be read, the dumps to replicas report that.
        .whenComplete { completion((try? $0.get()).flatMap { $0 }) }
    }
}

extension GTIDSet {
    /// Its last numbers without a gap, up to `gtid`.
    ///
    /// Numbers before a gap in a binlog prove nothing. `CLONE INSTANCE` resets the GTIDs when it begins, so a FLUSH during the copy gets the
    /// number 1 again, and stays in the binlog.
    func run(upTo gtid: GTID) -> GTIDSet {
        var (earlier, run) = (GTIDSet(), GTIDSet())
        earlier.insert(source: gtid.source, tag: gtid.tag, range: 1...gtid.number)
        if let last = earlier.intersection(self).entries.first?.ranges.last { run.insert(source: gtid.source, tag: gtid.tag, range: last) }
        return run
    }
}
