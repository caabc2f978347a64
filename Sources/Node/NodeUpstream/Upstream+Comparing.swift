import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOPosix
import NodeBase
import NodeConsensus

/// Checks that a MySQL server has the same history as the cluster log, before the leader stores the server's events. A separate connection
/// reads one transaction whose GTID both have, and its commit time is compared with the time in the log.
///
/// No other check finds a server that was restored or reset, and has written more transactions since then than it had lost. Its GTID set
/// looks complete, but the reused GTIDs belong to different transactions.
extension Upstream {
    enum Comparison: Hashable, Sendable {
        case noDifference
        /// The server has no free connection for the comparison. The dump starts nevertheless: its ACKs may free the connections.
        case postponed
        /// The server has a different transaction under the GTID, or the connection for the comparison has failed.
        case failed(UpstreamFailure)

        var failure: UpstreamFailure? { if case .failed(let failure) = self { failure } else { nil } }
    }

    /// The longest pause before a postponed comparison is tried again. The account may be limited to one connection.
    private static let maxComparisonPause = TimeAmount.hours(1)

    /// Compares the history of the server in use, and then allows its events to be proposed. A full server postpones the comparison.
    func compareServerInUse(_ preparation: UpstreamPreparation, at target: Target, postponements: Int = 0) {
        loop.preconditionInEventLoop()
        guard let handler = connection?.handler else { return }
        compare(preparation.comparable, preparation.facts, at: target) { [self] comparison in
            guard let connection, connection.handler === handler else { return }
            // A dump that is already trusted ends only for a real difference, and not because the comparison could not be made.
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

    /// Checks that a transaction which both the server and the log have is the same one: `gtid`, or an earlier one if `gtid` is not
    /// suitable. `completion` is called once, on `loop`.
    func compare(_ gtid: GTID?, _ facts: UpstreamPreparation.Facts, at target: Target, completion: @escaping (Comparison) -> Void) {
        loop.preconditionInEventLoop()
        guard let gtid, let executed = facts.executed else { return completion(.noDifference) }
        // Read the log first, so that the server's connection is needed only for a moment.
        findLogged(upTo: gtid, of: executed.subtracting(facts.purged), from: facts.serverUUID) { [self] logged in
            guard let logged else { return completion(.noDifference) }
            // The log has the transaction's position in the binlog of the server that sent it. Try that position if the sender was this
            // server. Also try it if the immediate and the original commit time are equal: then the sender is the server that first
            // committed the transaction, which is usually this one.
            let triesPosition = logged.isFromServer || logged.times.immediate != nil && logged.times.immediate == logged.times.original
            compare(logged, at: triesPosition ? logged.place : nil, of: executed, at: target, completion: completion)
        }
    }

    /// - Parameter place: where the server probably has the transaction. Without it, the server scans the transaction's file.
    private func compare(
        _ logged: LoggedTransaction, at place: UpstreamPosition?, of executed: GTIDSet, at target: Target,
        completion: @escaping (Comparison) -> Void
    ) {
        let purpose = UpstreamPreparation.Purpose.compare(logged.gtid, executed: executed, place: place)
        let handler = makeHandler(target, ours(committed.snapshot.state), for: purpose) { _ in
            // Only a connection whose purpose is a dump calls this, whatever the server sends.
            preconditionFailure("a connection that compares does not dump")
        }
        let end: (UpstreamFailure) -> Void = { [logger] failure in
            if failure.alert == .upstreamTooManyConnections { return completion(.postponed) }
            // A failed login skips the comparison, because the leader can still replicate over the connection that it has.
            guard failure.alert == .upstreamLoginFailed else { return completion(.failed(failure)) }
            logger.warning("skipped comparing the upstream's history with the cluster log: \(failure.message)")
            completion(.noDifference)
        }
        handler.onEnd = end
        handler.onCompare = { [self] found in
            // The transaction is not at the expected position, so let the server search by GTID.
            if found == nil, place != nil { return compare(logged, at: nil, of: executed, at: target, completion: completion) }
            let isReplaced = found.map { logged.times.isReplaced(by: $0, isFromServer: logged.isFromServer) } ?? false
            completion(isReplaced ? .failed(.differentTransaction(logged.gtid)) : .noDifference)
        }
        open(handler, to: target) { if case .failure(let failure) = $0 { end(failure) } }
    }

    /// Finds the transaction of the log to compare: `gtid`, or an earlier one that the server can send; nil if there is none.
    private func findLogged(
        upTo gtid: GTID, of sendable: GTIDSet, from serverUUID: String, completion: @escaping (LoggedTransaction?) -> Void
    ) {
        if let lastTransaction, lastTransaction.logged.gtid == gtid, lastTransaction.serverUUID == serverUUID {
            return completion(lastTransaction.logged)
        }
        let catalog = consensus.log.catalog
        let limit = committed.visibleIndex
        let state = committed.snapshot.state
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
    /// The last range of consecutive GTIDs in this set that has the source and tag of `gtid`, and does not go beyond `gtid`.
    ///
    /// Numbers before a gap in a binlog prove nothing. `CLONE INSTANCE` resets the GTIDs when it begins, so a FLUSH during the copy gets
    /// the number 1 again, and stays in the binlog.
    func run(upTo gtid: GTID) -> GTIDSet {
        var earlier = GTIDSet()
        var run = GTIDSet()
        earlier.insert(source: gtid.source, tag: gtid.tag, range: 1...gtid.number)
        if let last = earlier.intersection(self).entries.first?.ranges.last { run.insert(source: gtid.source, tag: gtid.tag, range: last) }
        return run
    }
}
