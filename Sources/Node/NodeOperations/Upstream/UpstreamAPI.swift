import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeStatus
import NodeUpstream

/// Changes of the upstream.
struct UpstreamAPI: UpstreamBackend {
    let sealer: Sealer
    let consensus: Consensus
    let upstream: Upstream
    let observer: ClusterObserver
    let proposer: SettingsProposer
    let logger: Logger

    var committed: CommittedLog { consensus.committed }

    func upstreamAnswer() -> UpstreamAnswer {
        let settings = committed.snapshot.state.settings.upstream
        let status = observer.clusterView().upstream
        return UpstreamAnswer(
            urls: settings.urls, version: settings.version, started: settings.isStarted, hasPassword: !settings.sealedPassword.isEmpty,
            state: status.state, reason: status.reason)
    }

    func startUpstream() async throws(AdminError) -> UpstreamAnswer {
        try await proposer.change { settings in
            guard !settings.upstream.urls.isEmpty else {
                throw AdminError(
                    .conflict, code: .noUpstream, message: "no upstream is set",
                    hint: "Set one with kingbus-ctl upstream set mysql://user@host:3306.")
            }
            try settings.checkPrimaryIsOpen()
            // Lifting this block skips a transaction. While the upstream is stopped, no alert shows it, so the operator has not decided that.
            let keptCode = settings.upstream.isStarted ? nil : UpstreamFailure.code(of: .upstreamAnonymousTransaction)
            settings.upstream.isStarted = true
            settings.upstream.blocks.removeAll { $0.code != keptCode }
        }
        upstream.tryAgain()
        return upstreamAnswer()
    }

    func stopUpstream() async throws(AdminError) -> UpstreamAnswer {
        try await proposer.propose { consensus, completion in
            let settings = consensus.latestState.settings
            try settings.checkPrimaryIsOpen()
            guard settings.upstream.isStarted else { return try consensus.changeSettings({ _ in }, completion: completion) }
            // Events that the server still sends must not be stored after this entry. If the primary is closed next, they would be stored after that,
            // too.
            try consensus.changeUpstream({ settings, _ in settings.upstream.isStarted = false }, completion: completion)
        }
        return upstreamAnswer()
    }

    func setAcknowledging(_ change: AcknowledgeChange) async throws(AdminError) -> UpstreamAnswer {
        try await proposer.change { settings in
            guard change.enabled || settings.failover.primary == nil else {
                throw AdminError(
                    .conflict, code: .serversRegistered, message: "semi-sync cannot be disabled while a primary is registered",
                    hint: "Detach the servers from Kingbus with kingbus-ctl leave.")
            }
            settings.upstream.setAcknowledging(change.enabled ? .on : .off)
        }
        return upstreamAnswer()
    }

    func setUpstream(_ change: UpstreamChange) async throws(AdminError) -> UpstreamAnswer {
        try committed.snapshot.state.settings.checkUpstreamIsFree()
        let replacement = try UpstreamReplacement(
            by: change.urls, password: change.password, version: change.version?.value, sealer: sealer)
        if change.force != true { try await tryUpstream(replacement) }
        // Only what an alert has shown is accepted.
        let accepted = change.force == true ? upstream.reportedIssuers : [:]
        try await proposer.change { settings in
            try settings.checkUpstreamIsFree()
            for (address, new) in accepted { settings.upstream.issuers[address] = new.issuer }
            // If that is the only change, the dump continues, and barred servers stay barred.
            guard accepted.isEmpty || replacement.changes(settings.upstream) else { return }
            _ = try replacement.apply(to: &settings.upstream)
        }
        for (address, new) in accepted { logger.change("issuer of \(address)", to: new.issuer?.fingerprint ?? "none") }
        return upstreamAnswer()
    }

    /// Checks that one of the new servers can be used, before the current one is left.
    private func tryUpstream(_ replacement: UpstreamReplacement) async throws(AdminError) {
        let stored = committed.snapshot.state.settings.upstream
        guard replacement.isFor(stored), replacement.changes(stored) else { return }
        let reasons = await upstream.reasonsNotToSwitch(to: replacement.servers, password: replacement.password(after: stored))
        guard !reasons.isEmpty else { return }
        throw .notChanged(reasons, advice: "To change it anyway, use --force (\"force\": true).")
    }

    // MARK: - Skipping transactions

    private static let skipTimeout = Duration.seconds(5)

    func skipTransactions(_ skip: UpstreamSkip) async throws(AdminError) -> UpstreamAnswer {
        let transactions = try skip.transactions
        let state = committed.snapshot.state
        guard state.epoch > 0 else {
            throw AdminError(
                .conflict, code: .logEmpty, message: "the cluster log has no events from an upstream yet",
                hint: "To start after a GTID set, restart the nodes with --start-gtid-set before they first read from the upstream.")
        }
        let missing = transactions.subtracting(state.executed)
        guard !missing.isEmpty else { return upstreamAnswer() }
        if let reason = await upstream.reasonNotToSkip(missing, isForced: skip.force == true) {
            throw AdminError(.conflict, relayedCode: reason.code, message: reason.message, hint: reason.hint)
        }
        let deadline = ContinuousClock.now + Self.skipTimeout
        while true {
            let promise = consensus.makeOutcomePromise()
            consensus.loop.execute { [consensus] in
                do { try consensus.skip(missing) { promise.succeed($0) } } catch { promise.fail(error) }
            }
            do {
                try AdminError.check(try await promise.futureResult.get())
                break
            } catch let error as AdminError {
                throw error
            } catch {
                // The log can have a gap only between two transactions, and a large one is being received.
                guard .now < deadline else {
                    throw AdminError(
                        .conflict, code: .inTransaction, message: "a large transaction is being received",
                        hint: "Try again, or stop the upstream first: kingbus-ctl upstream stop.")
                }
                try? await Task.sleep(for: .milliseconds(20))
            }
        }
        logger.change("skipped transactions", to: missing.text(upTo: GTIDSet.maxLoggedBytes))
        upstream.tryAgain()
        return upstreamAnswer()
    }
}

extension UpstreamSkip {
    /// - Throws: 400 if the text is not a GTID set, or the set is empty.
    var transactions: GTIDSet {
        get throws(AdminError) {
            let set: GTIDSet
            do throws(CodecError) { set = try GTIDSet(parsing: gtidSet) } catch {
                throw .badRequest("\"gtid_set\" is not a GTID set: \(error.reason)")
            }
            guard !set.isEmpty else { throw .badRequest("\"gtid_set\" is empty", hint: "specify the transactions, for example uuid:1-50") }
            return set
        }
    }
}

extension ClusterSettings {
    /// - Throws: 409 if servers are registered: the primary among them is the upstream.
    func checkUpstreamIsFree() throws(AdminError) {
        guard let primary = failover.primary else { return }
        throw AdminError(
            .conflict, code: .serversRegistered,
            message: "with registered servers, the upstream is always the primary (\(primary.server))",
            hint: """
                Make another server the primary with kingbus-ctl switchover --to NAME (or kingbus-ctl failover --to NAME, if the \
                primary is down). To change an address or a password, run kingbus-ctl servers add again.
                """)
    }

    /// - Throws: 409 while the primary is being replaced. If the upstream were started then, the log would get transactions of the primary that is
    ///   being replaced.
    func checkPrimaryIsOpen() throws(AdminError) {
        guard let primary = failover.primary, primary.step != .open else { return }
        throw AdminError(
            .conflict, code: .changeInProgress, message: "a primary change is in progress, and will start the upstream automatically",
            hint: "kingbus-ctl servers list shows what the change is waiting for.")
    }
}
