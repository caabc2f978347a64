import ClusterAPI
import Common
import LogFormat
import LogStore
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeConsensus

/// Checks of MySQL servers before an operator's command changes the upstream: `kingbus-ctl upstream set`, `upstream switch` and `upstream
/// skip`. The admin API calls the `async` functions, and refuses the command if they return a reason. All checks have short timeouts,
/// because the operator is waiting.
extension Upstream {
    /// What a server has reported about itself, and the reason if Kingbus cannot replicate from it.
    package struct ProbeResult {
        var url: String
        package var failure: UpstreamFailure?
        package var facts: UpstreamPreparation.Facts
    }

    /// A server that has not responded after this long counts as unreachable.
    private static let responseTimeout = TimeAmount.seconds(4)
    /// The timeout of a history comparison, which may have to read much of the log.
    private static let comparisonTimeout = TimeAmount.seconds(1)
    /// How long a check waits for a new lookup of a host name, whose address the operator may just have changed. The rest of
    /// ``responseTimeout`` is left for the server.
    private static let lookupWait = TimeAmount.seconds(2)
    /// The most transactions that are compared at a server. Each one needs a connection, and a part of the log must be read.
    private static let maxComparisons = 8

    /// Probes several servers at the same time: `start` gets each index of `urls`. `completion` is called once, with all results.
    private func probeAll(
        _ urls: [String], by start: (Int, @escaping ProbeCompletion) -> Void, completion: @escaping ([ProbeResult]) -> Void
    ) {
        loop.preconditionInEventLoop()
        var results = urls.map { url in
            ProbeResult(url: url, failure: .retry(.upstreamSilent, "the upstream \(url) did not respond in time"), facts: .init())
        }
        var waiting = Set(results.indices)
        guard !waiting.isEmpty else { return completion([]) }
        let timeout = loop.assumeIsolated().scheduleTask(in: Self.responseTimeout) {
            waiting = []
            completion(results)
        }
        for index in results.indices {
            start(index) { failure, facts in
                guard waiting.remove(index) != nil else { return }
                results[index].failure = failure
                results[index].facts = facts
                guard waiting.isEmpty else { return }
                timeout.cancel()
                completion(results)
            }
        }
    }

    /// For each server at `urls`, why `upstream set` should not replace the server in use with it. Empty if Kingbus can replicate from one
    /// of them, if one is about to get the transactions that it lacks, or if no dump is running, so that there is nothing to lose.
    package func reasonsNotToSwitch(to urls: [MySQLURL], password: SecretBytes) async -> [UpstreamFailure] {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                guard connection?.hasBegun == true else { return continuation.resume(returning: []) }
                let targets = urls.map { makeTarget($0, password) }
                probeAll(urls.map(\.withoutPassword), by: { probeAndCompare(targets[$0], completion: $1) }) { results in
                    let reasons = results.compactMap(\.failure)
                    let isUsable = reasons.count < results.count || reasons.contains(where: \.isCatchingUp)
                    continuation.resume(returning: isUsable ? [] : reasons)
                }
            }
        }
    }

    /// Checks everything that could prevent a dump from a server, even from a barred one: an operator has named it.
    private func probeAndCompare(_ target: Target, completion: @escaping ProbeCompletion) {
        var target = target
        target.lookupWait = Self.lookupWait
        probe(at: target, ignoringBlocks: true) { [self] failure, preparation in
            if let failure { return completion(failure, preparation.facts) }
            var isWaiting = true
            // Accept the server if the comparison takes too long. The dump compares the histories again before anything is stored.
            let timeout = loop.assumeIsolated().scheduleTask(in: Self.comparisonTimeout) {
                isWaiting = false
                completion(nil, preparation.facts)
            }
            // Make the target again: the probe has found out whether the server accepts only compressed connections.
            compare(preparation.comparable, preparation.facts, at: makeTarget(target.url, target.password)) { comparison in
                guard isWaiting else { return }
                timeout.cancel()
                completion(
                    comparison.failure?.naming(HostPort(host: target.url.host, port: target.url.port).description), preparation.facts)
            }
        }
    }

    /// Checks whether Kingbus can replicate from a server. A barred server is checked like any other, because an operator has named it.
    package func probeServer(_ url: MySQLURL, password: SecretBytes) async -> ProbeResult {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                let target = makeTarget(url, password)
                probeAll([url.withoutPassword], by: { _, report in probe(at: target, ignoringBlocks: true) { report($0, $1.facts) } }) {
                    continuation.resume(returning: $0[0])
                }
            }
        }
    }

    /// The facts about the server in use. If no dump is running, only the `server_uuid` of the log's last source is known.
    package func sourceFacts() async -> UpstreamPreparation.Facts {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                guard let connection, connection.hasBegun else {
                    var facts = UpstreamPreparation.Facts()
                    facts.serverUUID = sourceUUID ?? ""
                    return continuation.resume(returning: facts)
                }
                let known = connection.handler.facts
                probeAll([connection.handler.endpoint], by: { probe(at: connection.candidate, completion: $1) }) {
                    continuation.resume(returning: $0[0].facts.executed == nil ? known : $0[0].facts)
                }
            }
        }
    }

    /// The `server_uuid` of the server from which the log's last events come.
    var sourceUUID: String? {
        loop.preconditionInEventLoop()
        let state = committed.snapshot.state
        if let source, source.epoch == state.epoch { return source.serverUUID }
        let stored = state.settings.upstream
        return stored.factsEpoch == state.epoch ? stored.facts["server_uuid"] : nil
    }

    /// Compares the last transactions that a server and the log have in common. Returns a failure if one of them differs.
    package func findDifferentTransaction(at url: MySQLURL, password: SecretBytes, _ facts: UpstreamPreparation.Facts) async
        -> UpstreamFailure?
    {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                let target = makeTarget(url, password)
                let gtids = lastCommon(with: facts)
                let start = { (index: Int, report: @escaping ProbeCompletion) in
                    self.compare(gtids[index], facts, at: target) { report($0.failure, facts) }
                }
                probeAll(gtids.map(\.description), by: start) { [logger] results in
                    let failures = results.compactMap(\.failure)
                    if let other = failures.first(where: { $0.kind == .barred }) { return continuation.resume(returning: other) }
                    for failure in failures { logger.warning("could not compare a transaction of the new upstream: \(failure.message)") }
                    continuation.resume(returning: nil)
                }
            }
        }
    }

    /// For each source UUID, the last transaction that both the log and the new server can send. The UUIDs of the new server and of the
    /// log's last source come first, because the number of comparisons is limited.
    private func lastCommon(with facts: UpstreamPreparation.Facts) -> [GTID] {
        let snapshot = committed.snapshot
        guard snapshot.state.epoch > 0, let executed = facts.executed else { return [] }
        // The comparison does not read the archive.
        let absent = consensus.log.catalog.absentSet(snapshot.state)
        let common = snapshot.state.executed.intersection(executed).subtracting(facts.purged).subtracting(absent)
        let preferred = [facts.serverUUID, sourceUUID]
        let first = common.entries.filter { preferred.contains($0.source.description) }
        let others = common.entries.filter { !preferred.contains($0.source.description) }
        return (first + others).prefix(Self.maxComparisons).compactMap { entry in
            entry.ranges.last.flatMap { GTID(tsid: entry.tsid, number: $0.upperBound) }
        }
    }

    /// Why `upstream skip` should not accept a gap of `gtids` in the log; nil if there is no such reason.
    package func reasonNotToSkip(_ gtids: GTIDSet, isForced: Bool) async -> UpstreamFailure? {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                probeAll(settings.urls, by: { probe(at: $0, completion: $1) }) { results in
                    continuation.resume(returning: Self.reasonNotToSkip(gtids, isForced: isForced, results: results))
                }
            }
        }
    }

    /// Refuses GTIDs that a candidate has yet to assign, because its future transactions would be skipped. Unless the skip is forced, one
    /// of the candidates must also have purged all of `gtids`.
    static func reasonNotToSkip(_ gtids: GTIDSet, isForced: Bool, results: [ProbeResult]) -> UpstreamFailure? {
        let executed = results.reduce(into: GTIDSet()) { $0.formUnion($1.facts.executed?.union($1.facts.owned) ?? GTIDSet()) }
        let unknown = gtids.subtracting(executed)
        for result in results where result.facts.executed != nil {
            let unwritten = unknown.committed(at: result.facts.serverUUID)
            guard unwritten.isEmpty else {
                return UpstreamFailure(
                    kind: .blocked, code: APIErrorCode.notWritten.rawValue,
                    message: "the upstream \(result.url) has not executed \(unwritten) yet",
                    hint: "Its next transactions will get these GTIDs, and Kingbus would skip them. Specify only existing transactions.")
            }
        }
        if isForced || results.contains(where: { gtids.isSubset(of: $0.facts.purged) }) { return nil }
        let reasons = results.map { result in
            let notPurged = "the upstream \(result.url) has not purged \(gtids.subtracting(result.facts.purged))"
            // If there is no version, the server has not responded at all.
            return result.facts.version.isEmpty ? result.failure?.message ?? notPurged : notPurged
        }
        return UpstreamFailure(
            kind: .blocked, code: APIErrorCode.notPurged.rawValue,
            message: reasons.isEmpty ? "no upstream is set" : reasons.joined(separator: "; "),
            hint: "Read from a server that has the transactions, or accept the gap anyway with --force (\"force\": true).")
    }
}
