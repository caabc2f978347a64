import Common
import LogFormat
import Logging
import NIOCore
import NodeConsensus
import Synchronization

/// Checks of the candidates during a dump from one of them.
extension Upstream {
    /// Checks one candidate, if one is due. This is called at regular intervals during a dump.
    func probeNextCandidate() {
        loop.preconditionInEventLoop()
        guard let connection else { return }
        if connection.acknowledgement.proposedBytes == 0,
            connection.due?.areMissed(by: connection.handler.progress, log: committed.snapshot.state.executed) == true
        {
            // The standby's history was compared before the reset.
            standby?.end()
            return disconnect(
                because: .retry(.upstreamDumpEnded, "the upstream is not sending its new transactions; its binlog may have been reset"))
        }
        if connection.hasServed { choice.served(connection.candidate, at: .now()) }
        rememberFacts()
        rememberBlocks()
        publishStatus()
        guard !connection.isProbing else { return }
        let (current, now) = (connection.candidate, NIODeadline.now())
        // A person who corrects the settings expects the alert to end within seconds.
        if connection.semiSync?.corrections.isEmpty == false || connection.nextFailure?.kind == .blocked { watch.hasten(current, at: now) }
        let earlier = choice.toProbe(before: current, at: now)
        // Alternate between the two kinds of checks. An earlier candidate that cannot be reached is due each time, and would leave no time for the
        // others.
        if let earlier, !connection.hasProbedEarlier {
            self.connection?.hasProbedEarlier = true
            failBack(to: earlier, from: connection)
        } else if let candidate = watch.next(of: settings.urls.count, every: options.watchInterval, at: now) {
            self.connection?.hasProbedEarlier = false
            if candidate == current { check(connection) } else { findStranded(at: candidate, beside: connection) }
        } else if let earlier {
            failBack(to: earlier, from: connection)
        }
    }

    private func isInUse(_ connection: DumpConnection) -> Bool { self.connection?.handler === connection.handler }

    /// Notes whether a candidate still accepts the login of the upstream's user.
    private func noteLogin(at candidate: Int, _ failure: UpstreamFailure?) {
        if failure?.kind == .refused { watch.refused(candidate, at: .now()) } else if failure?.kind != .retry { watch.accepted(candidate) }
    }

    // MARK: - The server in use

    /// The time after which a check that is wanted at once is tried again, while another one is under way.
    private static let checkDelay = TimeAmount.milliseconds(50)

    /// Checks the server in use as soon as possible, because it has changed. Any thread may call this.
    package func checkServerInUse() { loop.execute { [self] in if let connection { checkWhenIdle(connection) } } }

    private func checkWhenIdle(_ wanted: DumpConnection) {
        guard isInUse(wanted), let connection, watch.mayAsk(connection.candidate, at: .now()) else { return }
        // A check that is under way may have got its answers before the change.
        guard connection.hasBegun, !connection.isProbing else {
            loop.assumeIsolated().scheduleTask(in: Self.checkDelay) { [self] in checkWhenIdle(wanted) }
            return
        }
        check(connection)
    }

    /// Checks the server in use. The dump does not show that the server was reset, that it now replicates from this cluster, that its host name now
    /// leads to another server, or that its settings were changed.
    private func check(_ connection: DumpConnection) {
        self.connection?.isProbing = true
        // The known address would lead to the server in use, wherever the name leads now.
        probe(at: connection.candidate, lookupWait: connectTimeout) { [self] failure, facts in
            guard isInUse(connection) else { return }
            self.connection?.isProbing = false
            noteLogin(at: connection.candidate, failure)
            noteNextDump(failure)
            guard let executed = facts.executed else { return }
            guard facts.serverUUID != connection.handler.facts.serverUUID else {
                // Change-data tools use these variables to decide whether they can read from Kingbus.
                if !facts.variables.isEmpty {
                    self.connection?.variables = facts.variables
                    // The server treats a connection as a semi-synchronous replica only if it asked for that before its dump. So connect again.
                    guard connection.handler.facts.semiSync != nil || facts.semiSync == nil else {
                        return disconnect(because: .retry(.upstreamSettings, "the upstream now supports semi-sync replication"))
                    }
                    self.connection?.semiSync = facts.semiSync
                    publishStatus()
                }
                shared.withLock { $0.serverExecuted = executed }
                // Checks can be as frequent as heartbeats, so they must not begin the count again.
                if connection.due?.areAwaited(from: connection.handler.progress, log: committed.snapshot.state.executed) != true {
                    self.connection?.due = DueTransactions(of: facts, dump: connection.handler.progress)
                }
                noteAlone(GTIDSet(), at: connection.candidate)
                // If the server does not report its sources, do not end the dump: the replica with its server_uuid may be a copy of it.
                if let failure, failure.endsDump, failure.alert != .upstreamFollows || facts.sources != nil {
                    disconnect(because: failure)
                }
                return
            }
            // The host name has led to another server this time. Some names lead to several servers in turn, so give up the connection only in two
            // cases: if the other server's transactions do not arrive over it, or if the other server is a semi-synchronous primary, whose clients
            // wait until it gets ACKs itself.
            let isAwaited = facts.semiSync?.isEnabled == true && facts.sources?[connection.handler.facts.serverUUID] == nil
            let alone = executed.subtracting(committed.snapshot.state.executed)
            guard watch.note(alone, at: connection.candidate) != nil || isAwaited else { return }
            standby?.end()
            disconnect(because: .retry(.upstreamMoved, "the upstream \(connection.handler.endpoint) is now a different server"))
        }
    }

    /// Reports a failure that the dump in use survives. The monitor of a registered primary reports its logins.
    private func noteNextDump(_ failure: UpstreamFailure?) {
        guard failure?.kind != .retry else { return }
        let isAwaited = connection?.semiSync?.isEnabled == true
        let isRegistered = committed.snapshot.state.settings.failover.primary != nil
        connection?.nextFailure = failure.flatMap { failure in
            let isLasting = failure.kind == .refused ? isAwaited && !isRegistered : failure.kind == .blocked && !failure.isImport
            guard isLasting, failure.alert != .upstreamErrant, failure.alert != .upstreamFollows else { return nil }
            var failure = failure
            failure.message += "; after the next leader change, reading stops" + (isAwaited ? " and all commits block" : "")
            return failure
        }
        publishStatus()
    }

    // MARK: - Earlier candidates

    /// Goes back to an earlier candidate if it can be used again, and if no transaction is lost by that.
    private func failBack(to earlier: Int, from connection: DumpConnection) {
        self.connection?.isProbing = true
        probe(at: earlier) { [self] failure, facts in
            guard isInUse(connection) else { return }
            noteWaits(at: earlier, failure, facts)
            if let failure {
                self.connection?.isProbing = false
                if failure.kind == .barred { bar(facts.serverUUID, failure) }
                failed(earlier, failure)
                if failure.needsPerson, !failure.isCatchingUp { choice.passedOver(earlier, isSound: false, at: .now()) }
                return publishStatus()
            }
            findAlone(facts, beside: connection) { [self] alone, current in
                // The server in use may refuse to answer. Then assume that only the earlier candidate has the transactions that are not in the log.
                let alone = alone ?? facts.executed?.subtracting(committed.snapshot.state.executed)
                if let alone, facts.canReplace(current, alone: alone) {
                    takeBack(earlier)
                } else {
                    choice.passedOver(earlier, isSound: true, at: .now())
                    publishStatus()
                }
            }
        }
    }

    private func takeBack(_ earlier: Int) {
        choice.takeBack(earlier, at: .now())
        logger.notice("a preferred upstream is usable again", metadata: ["upstream": "\(settings.urls[earlier])"])
        disconnect(because: .ended(Self.returnCode, "a preferred upstream is usable again"))
    }

    // MARK: - Transactions that do not arrive

    /// Finds out whether a candidate keeps transactions that neither the log nor the server in use gets.
    private func findStranded(at candidate: Int, beside connection: DumpConnection) {
        self.connection?.isProbing = true
        probe(at: candidate) { [self] failure, facts in
            guard isInUse(connection) else { return }
            noteLogin(at: candidate, failure)
            noteWaits(at: candidate, failure, facts)
            guard let executed = facts.executed, !executed.isSubset(of: committed.snapshot.state.executed) else {
                self.connection?.isProbing = false
                if facts.executed != nil { noteAlone(GTIDSet(), at: candidate) }
                return publishStatus()
            }
            findAlone(facts, beside: connection) { [self] alone, _ in
                if let alone { noteAlone(alone, at: candidate) }
                publishStatus()
            }
        }
    }

    private func noteAlone(_ alone: GTIDSet, at candidate: Int) {
        guard let stranded = watch.note(alone, at: candidate) else { return }
        let failure = isAhead(candidate, stranded)
        logger.warning("\(failure.message)", metadata: ["code": "\(failure.code)", "hint": "\(failure.hint)"])
    }

    /// Finds out which transactions of a server neither the log nor the server in use has.
    ///
    /// - Parameters:
    ///   - facts: the server's answers.
    ///   - completion: called once, unless the connection ends before. It gets the transactions, or nil if one of the servers did not report its GTID
    ///     set. It also gets the facts about the server in use.
    private func findAlone(
        _ facts: UpstreamPreparation.Facts, beside connection: DumpConnection,
        completion: @escaping (GTIDSet?, UpstreamPreparation.Facts) -> Void
    ) {
        // The sources that the server had when the dump began may be out of date: it may have been promoted since then.
        var known = connection.handler.facts
        known.sources = nil
        guard watch.mayAsk(connection.candidate, at: .now()) else {
            self.connection?.isProbing = false
            return completion(nil, known)
        }
        let alone = facts.executed?.subtracting(committed.snapshot.state.executed)
        // Ask the server in use after the other one, so that its answer includes transactions that it has replicated from there.
        probe(at: connection.candidate) { [self, known] failure, current in
            guard isInUse(connection) else { return }
            self.connection?.isProbing = false
            noteLogin(at: connection.candidate, failure)
            guard let alone, let executed = current.executed else { return completion(nil, known) }
            completion(alone.subtracting(executed.union(current.owned)), current)
        }
    }

    /// The failure to show if a candidate has transactions that do not arrive here.
    func isAhead(_ candidate: Int, _ gtids: GTIDSet) -> UpstreamFailure {
        loop.preconditionInEventLoop()
        let url = settings.urls[candidate]
        return .blocked(
            .upstreamCandidateAhead, "\(url) has transactions that neither Kingbus nor its current upstream has: \(gtids)",
            hint:
                "If that server is now the primary, read from it: kingbus-ctl upstream set \(ShellText.word(url)). "
                + "Otherwise these are errant transactions."
        )
    }

    // MARK: - Commits that wait

    private func noteWaits(at candidate: Int, _ failure: UpstreamFailure?, _ facts: UpstreamPreparation.Facts) {
        // A full server does not answer, and the commits that were seen there may be the reason.
        guard failure?.alert != .upstreamTooManyConnections, watch.note(awaitsACK: facts.stuckCommits > 0, at: candidate) else { return }
        let failure = awaitsACK(candidate)
        logger.warning("\(failure.message)", metadata: ["code": "\(failure.code)", "hint": "\(failure.hint)"])
    }

    /// The failure to show if commits at a candidate wait for an ACK. Kingbus does not go there by itself: it may be an old primary.
    func awaitsACK(_ candidate: Int) -> UpstreamFailure {
        loop.preconditionInEventLoop()
        let url = settings.urls[candidate]
        return .blocked(
            .upstreamCandidateWaits, "commits on \(url) are waiting for a semi-sync ACK, but Kingbus reads from another server",
            hint:
                "If that server is the primary, read from it: kingbus-ctl upstream set \(ShellText.word(url)). Otherwise keep clients"
                + " away from it, and disable semi-sync on it.")
    }
}
