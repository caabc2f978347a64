import ClusterAPI
import Common
import LogFormat
import LogStore
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeConsensus

/// Questions to servers before a change that a person has requested.
extension Upstream {
    /// The answers of a server, and why Kingbus cannot pull from it.
    package struct Answer {
        var url: String
        package var failure: UpstreamFailure?
        package var facts: UpstreamPreparation.Facts
    }

    /// A server that has not answered after this long counts as unreachable: a person is waiting.
    private static let answerTimeout = TimeAmount.seconds(4)
    /// How long a person waits for the comparison of a transaction, for which much of the log may have to be read.
    private static let comparisonTimeout = TimeAmount.seconds(1)
    /// A person may just have changed the address of a name, so the checks wait for its lookup. The rest of ``answerTimeout`` is for the server.
    private static let lookupWait = TimeAmount.seconds(2)
    /// The most transactions that are compared at a server. Each one needs a connection, and a part of the log must be read.
    private static let maxComparisons = 8

    /// Asks several servers at the same time.
    ///
    /// - Parameters:
    ///   - ask: asks the server at a place in `urls`.
    ///   - completion: called once, on `loop`, with an answer for each.
    private func askAll(
        _ urls: [String], by ask: (Int, @escaping (UpstreamFailure?, UpstreamPreparation.Facts) -> Void) -> Void,
        completion: @escaping ([Answer]) -> Void
    ) {
        loop.preconditionInEventLoop()
        var answers = urls.map { url in
            Answer(url: url, failure: .retry(.upstreamSilent, "the upstream \(url) did not respond in time"), facts: .init())
        }
        var waiting = Set(answers.indices)
        guard !waiting.isEmpty else { return completion([]) }
        let timeout = loop.assumeIsolated().scheduleTask(in: Self.answerTimeout) {
            waiting = []
            completion(answers)
        }
        for index in answers.indices {
            ask(index) { failure, facts in
                guard waiting.remove(index) != nil else { return }
                answers[index].failure = failure
                answers[index].facts = facts
                guard waiting.isEmpty else { return }
                timeout.cancel()
                completion(answers)
            }
        }
    }

    // MARK: - Another upstream

    /// Why other servers should not take the place of the one from which Kingbus pulls.
    ///
    /// - Returns: a reason for each server. There is none if Kingbus can pull from one of them, or if one is about to get the transactions that it
    ///   lacks. There is also none if Kingbus does not pull now, because then there is nothing to lose.
    package func reasonsNotToSwitch(to urls: [MySQLURL], password: SecretBytes) async -> [UpstreamFailure] {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                guard connection?.hasBegun == true else { return continuation.resume(returning: []) }
                let targets = urls.map { makeTarget($0, password) }
                askAll(urls.map(\.withoutPassword), by: { tryOut(targets[$0], completion: $1) }) { answers in
                    let reasons = answers.compactMap(\.failure)
                    let isUsable = reasons.count < answers.count || reasons.contains(where: \.isCatchingUp)
                    continuation.resume(returning: isUsable ? [] : reasons)
                }
            }
        }
    }

    /// Checks everything that could prevent a dump from a server. A block of the server does not count, because a person has named the server.
    private func tryOut(_ target: Target, completion: @escaping (UpstreamFailure?, UpstreamPreparation.Facts) -> Void) {
        var target = target
        target.lookupWait = Self.lookupWait
        probe(at: target, isPardoned: true) { [self] failure, preparation in
            if let failure { return completion(failure, preparation.facts) }
            var isWaiting = true
            // The dump compares it again before anything is stored.
            let timeout = loop.assumeIsolated().scheduleTask(in: Self.comparisonTimeout) {
                isWaiting = false
                completion(nil, preparation.facts)
            }
            // By now it is known whether the server takes only compressed connections.
            compare(preparation.comparable, preparation.facts, at: makeTarget(target.url, target.password)) { comparison in
                guard isWaiting else { return }
                timeout.cancel()
                completion(
                    comparison.failure?.naming(HostPort(host: target.url.host, port: target.url.port).description), preparation.facts)
            }
        }
    }

    // MARK: - A switch to one server

    /// Checks whether Kingbus can pull from a server. A block of the server does not count, because a person has named the server.
    package func ask(_ url: MySQLURL, password: SecretBytes) async -> Answer {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                let target = makeTarget(url, password)
                askAll([url.withoutPassword], by: { _, answer in probe(at: target, isPardoned: true) { answer($0, $1.facts) } }) {
                    continuation.resume(returning: $0[0])
                }
            }
        }
    }

    /// The facts about the server in use. If Kingbus does not pull now, only the `server_uuid` of the log's last source is known.
    package func sourceFacts() async -> UpstreamPreparation.Facts {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                guard let connection, connection.hasBegun else {
                    var facts = UpstreamPreparation.Facts()
                    facts.serverUUID = sourceUUID ?? ""
                    return continuation.resume(returning: facts)
                }
                let known = connection.handler.facts
                askAll([connection.handler.endpoint], by: { probe(at: connection.candidate, completion: $1) }) {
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

    /// Compares the last transactions that a server and the log have in common.
    ///
    /// - Returns: a failure if the server has another transaction under one of these GTIDs.
    package func findOtherTransaction(at url: MySQLURL, password: SecretBytes, _ facts: UpstreamPreparation.Facts) async -> UpstreamFailure?
    {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                let target = makeTarget(url, password)
                let gtids = lastCommon(with: facts)
                askAll(
                    gtids.map(\.description),
                    by: { place, answer in compare(gtids[place], facts, at: target) { answer($0.failure, facts) } }
                ) {
                    [logger] answers in
                    let failures = answers.compactMap(\.failure)
                    if let other = failures.first(where: { $0.kind == .barred }) { return continuation.resume(returning: other) }
                    for failure in failures { logger.warning("could not compare a transaction of the new upstream: \(failure.message)") }
                    continuation.resume(returning: nil)
                }
            }
        }
    }

    /// The last transaction of each server, by its UUID, that both the log and the new server can send.
    private func lastCommon(with facts: UpstreamPreparation.Facts) -> [GTID] {
        let snapshot = committed.snapshot
        guard snapshot.state.epoch > 0, let executed = facts.executed else { return [] }
        // The comparison does not read the archive.
        let absent = consensus.log.catalog.absentSet(snapshot.state)
        let common = snapshot.state.executed.intersection(executed).subtracting(facts.purged).subtracting(absent)
        let preferred = [facts.serverUUID, sourceUUID]
        let (first, others) = (
            common.entries.filter { preferred.contains($0.source.description) },
            common.entries.filter { !preferred.contains($0.source.description) }
        )
        return (first + others).prefix(Self.maxComparisons).compactMap { entry in
            entry.ranges.last.flatMap { GTID(tsid: entry.tsid, number: $0.upperBound) }
        }
    }

    // MARK: - Gaps that no server can fill

    /// Why transactions should not be skipped; nil if there is no such reason.
    package func reasonNotToSkip(_ gtids: GTIDSet, isForced: Bool) async -> UpstreamFailure? {
        await withCheckedContinuation { continuation in
            loop.execute { [self] in
                askAll(settings.urls, by: { probe(at: $0, completion: $1) }) { answers in
                    continuation.resume(returning: Self.reasonNotToSkip(gtids, isForced: isForced, answers: answers))
                }
            }
        }
    }

    static func reasonNotToSkip(_ gtids: GTIDSet, isForced: Bool, answers: [Answer]) -> UpstreamFailure? {
        let executed = answers.reduce(into: GTIDSet()) { $0.formUnion($1.facts.executed?.union($1.facts.owned) ?? GTIDSet()) }
        let unknown = gtids.subtracting(executed)
        for answer in answers where answer.facts.executed != nil {
            let unwritten = unknown.committed(at: answer.facts.serverUUID)
            guard unwritten.isEmpty else {
                return UpstreamFailure(
                    kind: .blocked, code: APIErrorCode.notWritten.rawValue,
                    message: "the upstream \(answer.url) has not executed \(unwritten) yet",
                    hint: "Its next transactions will get these GTIDs, and Kingbus would skip them. Specify only existing transactions.")
            }
        }
        if isForced || answers.contains(where: { gtids.isSubset(of: $0.facts.purged) }) { return nil }
        let reasons = answers.map { answer in
            let notPurged = "the upstream \(answer.url) has not purged \(gtids.subtracting(answer.facts.purged))"
            // If there is no version, the server has not answered at all.
            return answer.facts.version.isEmpty ? answer.failure?.message ?? notPurged : notPurged
        }
        return UpstreamFailure(
            kind: .blocked, code: APIErrorCode.notPurged.rawValue,
            message: reasons.isEmpty ? "no upstream is set" : reasons.joined(separator: "; "),
            hint: "Read from a server that has the transactions, or accept the gap anyway with --force (\"force\": true).")
    }
}
