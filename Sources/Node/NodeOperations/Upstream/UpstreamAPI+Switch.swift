import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import MySQLWire
import NodeAdmin
import NodeConsensus
import NodeUpstream

/// The change to another upstream whose transactions are compared with the log's first.
extension UpstreamAPI {
    /// How long a server that is behind may take to get the log's transactions. The node that passes the request on waits longer.
    private static let catchUpTime = Duration.seconds(2)
    private static let pollInterval = Duration.milliseconds(100)

    func switchUpstream(_ change: UpstreamSwitch) async throws(AdminError) -> UpstreamAnswer {
        try committed.snapshot.state.settings.checkUpstreamIsFree()
        let replacement = try UpstreamReplacement(
            by: [change.url], password: change.password, version: change.version?.value, sealer: sealer)
        let isForced = change.force == true
        var stored = committed.snapshot.state.settings.upstream
        // If the change was made already, do not judge it again. Another obstacle is found below.
        if (try? replacement.apply(to: &stored)) == false { return upstreamAnswer() }
        let server = try await examine(replacement, isForced: isForced)
        try await proposer.propose { consensus, completion in
            try consensus.changeUpstream(
                { settings, log in
                    try settings.checkUpstreamIsFree()
                    guard try replacement.apply(to: &settings.upstream), let server else { return }
                    // The log may have grown in the meantime.
                    let loss = try server.loss(of: log, accepted: settings.upstream.acceptedLoss, isForced: isForced)
                    settings.upstream.acceptedLoss.formUnion(loss)
                }, completion: completion)
        }
        return upstreamAnswer()
    }

    /// Asks the new server for its transactions, and gives one that is behind some time.
    ///
    /// - Returns: nil if the log has no events yet, so that any server will do.
    /// - Throws: 409 if the server cannot be used, or not without `force`; 504 if it is behind.
    private func examine(_ replacement: UpstreamReplacement, isForced: Bool) async throws(AdminError) -> SwitchTarget? {
        let state = committed.snapshot.state
        let (url, password) = (replacement.servers[0], replacement.password(after: state.settings.upstream))
        let accepted = state.settings.upstream.acceptedLoss
        let address = HostPort(host: url.host, port: url.port).description
        let deadline = ContinuousClock.now + Self.catchUpTime
        while true {
            let answer = await upstream.probeServer(url, password: password)
            if let failure = answer.failure, !failure.isAboutGTIDs { throw .notChanged([failure.naming(address)]) }
            guard state.epoch > 0 else { return nil }
            var target = SwitchTarget(address: address, facts: answer.facts, log: state.executed)
            guard !target.isBehind(accepted: accepted) || .now >= deadline || Task.isCancelled else {
                try? await Task.sleep(for: Self.pollInterval)
                continue
            }
            async let source = upstream.sourceFacts()
            if let other = await upstream.findDifferentTransaction(at: url, password: password, answer.facts) {
                throw .notChanged([other.naming(address)])
            }
            target.source = await source
            _ = try target.loss(of: committed.snapshot.state.executed, accepted: accepted, isForced: isForced)
            return target
        }
    }
}

/// A server that is to take the place of the one in use.
struct SwitchTarget: Sendable {
    /// As `host:port`.
    var address: String
    /// What it has answered.
    var facts: UpstreamPreparation.Facts
    /// What is known about the server from which the log's last events come.
    var source = UpstreamPreparation.Facts()
    /// The log's transactions before the server was asked.
    var log: GTIDSet

    /// Whether it lacks transactions, and may get them from the server that it replicates from.
    func isBehind(accepted: GTIDSet) -> Bool { facts.isReceiving && !difference(from: log, accepted).missing.isEmpty }

    private func difference(from log: GTIDSet, _ accepted: GTIDSet) -> HistoryDifference {
        HistoryDifference(log: log, acceptedLoss: accepted, server: facts, source: source)
    }

    /// Checks whether the server can be used in place of the other one.
    ///
    /// - Parameters:
    ///   - newLog: the log's transactions now.
    ///   - accepted: transactions that a server may lack.
    /// - Returns: the transactions that it lacks, which `isForced` accepts.
    /// - Throws: 409 if the server cannot be used, or not without `isForced`; 504 if it is behind.
    func loss(of newLog: GTIDSet, accepted: GTIDSet, isForced: Bool) throws(AdminError) -> GTIDSet {
        let isBehind = isBehind(accepted: accepted)
        // The log may have grown since the server was asked. If the server replicates, or if the log's transactions come from it, it also has the new
        // transactions, or soon gets them. In these cases, compare it with the transactions that the log had before.
        let isFollowing = facts.isReceiving && !isBehind
        let isOrigin = facts.serverUUID == source.serverUUID || source.sources?[facts.serverUUID] != nil
        let difference = difference(from: isFollowing || isOrigin ? log : newLog, accepted)
        if let refusal = difference.refusal(of: address, isForced: isForced, isBehind: isBehind) { throw refusal }
        return difference.missing
    }
}

extension HistoryDifference {
    /// Why a server with this difference is not used; nil if it can be.
    fileprivate func refusal(of server: String, isForced: Bool, isBehind: Bool) -> AdminError? {
        if isBehind, !isForced {
            return AdminError(
                .gatewayTimeout, code: .serverBehind,
                message: "\(server) is replicating, but is still missing transactions from the cluster log: \(missing)",
                hint: "Try again once it has caught up. Kingbus continues with the current upstream.")
        }
        // These two are refused in any case: replicas would leave out new transactions, or stop because of the gap.
        guard forgotten.isEmpty else {
            return .notChanged(
                .lostTransactions, "\(server) has lost transactions that it committed itself: \(forgotten)",
                hint: "It was restored or reset, and will reuse their GTIDs. Use another server.")
        }
        guard purged.isEmpty else {
            return .notChanged(
                .purgedTransactions, "\(server) has purged transactions that are not in the cluster log: \(purged)",
                hint:
                    "Use another server. If the cluster has an archive and kingbus-ctl archive resume --dry-run lists them, the archive "
                    + "has them: restore the cluster with kingbus-ctl recover --from-archive. Otherwise accept the gap first: "
                    + "kingbus-ctl upstream skip --force --gtid \(purged)")
        }
        guard !isForced, !missing.isEmpty || !extra.isEmpty else { return nil }
        var problems: [String] = []
        var hints: [String] = []
        if !missing.isEmpty {
            problems.append("is missing transactions from the cluster log: \(missing)")
            hints.append("Let it replicate the missing transactions.")
        }
        if !extra.isEmpty {
            problems.append("has transactions that neither the cluster log nor the current upstream has: \(extra)")
            hints.append("Its errant transactions would replicate to all replicas.")
        }
        return .notChanged(
            .otherHistory, "\(server) \(problems.joined(separator: ", and "))",
            hint: hints.joined(separator: " ") + " To accept the difference, use --force (\"force\": true).")
    }
}

extension UpstreamFailure {
    /// Whether only the transactions of the server prevent its use.
    fileprivate var isAboutGTIDs: Bool { !missing.isEmpty || !errant.isEmpty }
}
