import Archive
import Common
import Glibc
import LogFormat
import LogStore
import Logging
import NodeConsensus

/// Writes the log to the archive while this node leads, and watches the archive on every node.
///
///     let archiver = Archiver(consensus: consensus, opener: opener, retention: rules, logger: logger)
///     archiver.start()
///     archiver.report.writing?.lagSeconds
///
/// One thread follows the node's role and the settings, and never uses the store. It gives each ``ArchiveSession`` a thread for its ``ArchiveKeeper``,
/// and on the leader one for its ``ArchiveWriter``. Nothing ever waits for these two, so a store that hangs delays no commit, election or stop.
package final class Archiver: @unchecked Sendable {  // The monitor protects the mutable state.
    /// What the threads of a session have found.
    private struct Findings {
        var isCompared = false
        var tail: LogState?
        var writerFailure: ArchiveFailure?
        var keeperFailure: ArchiveFailure?
        var surveyFailure: ArchiveFailure?
        var accessFailure: ArchiveFailure?
        var reachesStore: Bool?
        var oldestTime: UInt64?
        var publicKeys: [String] = []
        var accessKeyID: String?
        var isDeletionDenied = false
    }

    /// How often the threads look for work. They are not woken by commits, which would pay for that.
    private static let leaderPollMilliseconds: UInt64 = 200
    private static let otherPollMilliseconds: UInt64 = 1000
    /// Compression gets a third of the processor time of a thread that commits, if both want the same core.
    private static let niceness: Int32 = 5
    /// A store that hangs fails only after a minute. Without any answer for this long, the node does not count as reaching it.
    private static let firstAnswerMilliseconds: UInt64 = 3000

    package let operations: ArchiveOperations
    private let host: ConsensusHost
    private let opener: ArchiveOpener
    private let rules: ArchiveRetentionRules
    private let logger: Logger
    private let monitor: Monitor
    private var isStopped = false
    private var session: ArchiveSession?
    private var findings = Findings()
    private var lag = ArchiveLag()
    private var conflict: String?

    package init(consensus: Consensus, opener: ArchiveOpener, retention rules: ArchiveRetentionRules, logger: Logger) {
        (host, monitor) = (ConsensusHost(consensus), Monitor())
        (self.opener, self.rules, self.logger) = (opener, rules, logger)
        operations = ArchiveOperations(host: host, opener: opener, clock: rules.clock) { [monitor] in monitor.locked { monitor.changed() } }
    }

    package func start() {
        WorkerThread { [self] in
            monitor.locked {
                while !isStopped {
                    follow()
                    _ = monitor.wait(until: .inMilliseconds(pollMilliseconds))
                }
            }
        }.detach()
    }

    /// Ends all work. It does not wait for the threads: every step can be repeated by the next leader. Call this before consensus stops.
    package func stop() {
        host.close()
        monitor.locked {
            isStopped = true
            session?.cancel()
            monitor.changed()
        }
    }

    /// Any thread may read it. It does not wait for the store.
    package var report: ArchiveReport {
        let (term, snapshot) = (host.leadingTerm, host.snapshot)
        guard let committed = snapshot.state.settings.archive else { return ArchiveReport() }
        return monitor.locked {
            let current = session.flatMap { $0.key == ArchiveSession.Key(term: term, committed) ? $0 : nil }
            let (found, settings, now) = (current == nil ? Findings() : findings, current?.settings ?? committed, host.uptime)
            var report = ArchiveReport(reachesStore: found.reachesStore, accessFailure: found.accessFailure, publicKeys: found.publicKeys)
            report.accessKeyID = found.accessKeyID
            if let current, found.reachesStore == nil, now >= current.beganAt + Self.firstAnswerMilliseconds {
                let silence = ArchiveError(.temporary, settings.url, "the store has not responded yet")
                (report.reachesStore, report.accessFailure) = (false, ArchiveFailure(silence, after: nil, at: host.time))
            }
            let suspect = opener.damage.suspects(in: settings).last
            let unlogged = settings.holes.first { !committed.findings.covers($0.indexes) }
            (report.damage, report.damagedIndex) = (unlogged?.reason ?? suspect?.error.description, suspect?.index)
            guard term != nil else { return report }
            let end = archivedEnd(found.tail, settings)
            let index = end?.index ?? settings.archivedBelow - min(settings.archivedBelow, 1)
            report.writing = ArchiveReport.Writing(
                isCompared: found.isCompared, archivedIndex: index,
                lagSeconds: Double(lag.milliseconds(after: index, at: now)) / 1000,
                pendingBytes: pendingBytes(after: end, snapshot),
                failure: found.writerFailure ?? found.keeperFailure, oldestTime: found.oldestTime,
                conflict: settings.pause == .conflict ? conflict ?? session?.conflict : nil,
                checkAgeSeconds: current?.surveys.finishedAt.map { (now - min(now, $0)) / 1000 }, isDeletionDenied: found.isDeletionDenied)
            report.writing?.setGTIDs(at: end, settings)
            return report
        }
    }

    // MARK: - Checks

    /// Lets the leader read the segments that other members cannot read. Until they can, the nodes keep them.
    ///
    /// - Parameter indexes: ``ArchiveReport/damagedIndex`` of the other members.
    package func setReportedSuspects(_ indexes: [UInt64]) { monitor.locked { session?.setReportedSuspects(indexes) } }

    /// Which segments the nodes must keep for the archive. Without `floor`, the store is not asked, and the call does not block.
    ///
    /// - Parameters:
    ///   - floor: the first segment that a purge would leave. The store is asked for the segments before it, which may take some seconds.
    ///   - trustsRecord: whether the recorded segments may be purged if the store does not answer.
    package func proof(checkingBelow floor: UInt64?, trustsRecord: Bool) -> ArchiveProof {
        guard let session = presentSession(), let settings = session.settings else { return ArchiveProof(neededIndex: 0) }
        guard let floor else { return ArchiveProof(neededIndex: session.neededIndex(settings)) }
        do { return try session.proof(below: floor, settings) } catch {
            logger.debug("cannot confirm that the segments to be purged are archived: \(error)")
            return ArchiveProof(neededIndex: trustsRecord && !error.isDamage ? session.neededIndex(settings) : 0)
        }
    }

    /// Checks all recorded segments as the daily check does, and blocks until that is done.
    ///
    /// - Throws: ``ArchiveRefusal`` if this node does not lead, or the check fails.
    /// - Returns: the number of segments that were uploaded again meanwhile.
    package func survey() throws(ArchiveRefusal) -> UInt64 {
        guard host.snapshot.state.settings.archive != nil else { throw .off }
        guard let session = presentSession(), session.key.term != nil else { throw .notLeader }
        let repairedBefore = session.repairedSegments
        let request = session.requestSurvey()
        while session.surveys.finished < request {
            guard let settings = session.settings else { throw .changed }
            let failure = monitor.locked {
                _ = monitor.wait(until: .inMilliseconds(Self.leaderPollMilliseconds))
                return findings.surveyFailure ?? (settings.isTimelineStored ? nil : findings.writerFailure)
            }
            if let failure {
                throw ArchiveRefusal(
                    .store, "the archive cannot be checked: \(failure.message)", hint: "Check kingbus-ctl archive status.")
            }
        }
        return session.repairedSegments - repairedBefore
    }

    /// A request may come before the thread has noticed an election or a change.
    private func presentSession() -> ArchiveSession? {
        monitor.locked {
            if !isStopped { follow() }
            return session
        }
    }

    // MARK: - Progress

    /// The state after the last entry that the archive has; nil if the nodes have purged what follows it.
    private func archivedEnd(_ tail: LogState?, _ settings: ArchiveSettings) -> LogState? {
        if let tail, tail.index >= settings.archivedBelow { return tail }
        return host.catalog.segment(beginningWith: settings.archivedBelow)?.startState
    }

    private func pendingBytes(after end: LogState?, _ snapshot: CommittedLog.Snapshot) -> UInt64 {
        let last = snapshot.state.segment
        return host.catalog.segments().filter { $0.firstIndex >= end?.segment.firstIndex ?? 0 && $0.firstIndex <= last.firstIndex }
            .reduce(0) { sum, segment in
                let size = segment.firstIndex == last.firstIndex ? last.byteCount : segment.byteCount
                let archived = segment.firstIndex == end?.segment.firstIndex ? end?.segment.byteCount ?? 0 : 0
                return sum + size - min(archived, size)
            }
    }

    // MARK: - Threads

    private var pollMilliseconds: UInt64 { session?.key.term == nil ? Self.otherPollMilliseconds : Self.leaderPollMilliseconds }

    /// Replaces the session if it is over, and measures the lag. The caller holds the monitor.
    private func follow() {
        let (term, snapshot) = (host.leadingTerm, host.snapshot)
        let settings = snapshot.state.settings.archive
        let key = settings.map { ArchiveSession.Key(term: term, $0) }
        if key != session?.key {
            conflict = settings?.pause == .conflict ? conflict ?? session?.conflict : nil
            session?.cancel()
            session = key.map { ArchiveSession($0, host: host, opener: opener, logger: logger) }
            findings = Findings()
            if let session { startThreads(session) }
        }
        guard let settings else { return lag = ArchiveLag() }
        // Followers take samples, too. Otherwise each election would hide an archive that is behind.
        lag.note(visibleIndex: snapshot.visibleIndex, archivedIndex: archivedEnd(findings.tail, settings)?.index ?? 0, at: host.uptime)
        if term == nil { lag.follow() } else { lag.lead(knowsArchive: findings.isCompared, at: host.uptime) }
    }

    private func startThreads(_ session: ArchiveSession) {
        WorkerThread { [self] in
            var keeper = ArchiveKeeper(session, rules: rules)
            work(in: session) {
                keeper.step()
            } publish: {
                ($0.keeperFailure, $0.accessFailure) = (keeper.failure, keeper.accessFailure)
                ($0.reachesStore, $0.oldestTime) = (keeper.reachesStore, keeper.oldestTime)
                ($0.publicKeys, $0.isDeletionDenied, $0.surveyFailure) = (keeper.publicKeys, keeper.isDeletionDenied, keeper.surveyFailure)
                $0.accessKeyID = keeper.accessKeyID
            }
        }.detach()
        guard session.key.term != nil else { return }
        WorkerThread { [self] in
            var writer = ArchiveWriter(session)
            work(in: session) {
                guard let decision = writer.decision(), case let step = decision.next, step != .wait else { return false }
                writer.perform(step, decision)
                return true
            } publish: {
                ($0.isCompared, $0.tail, $0.writerFailure) = (writer.progress.comparedAt != nil, writer.tail, writer.failure)
            }
        }.detach()
    }

    /// - Parameter step: returns whether it has found something to do.
    private func work(in session: ArchiveSession, step: () -> Bool, publish: (inout Findings) -> Void) {
        // On Linux this changes only the calling thread.
        let which = Int32(PRIO_PROCESS.rawValue)
        setpriority(which, 0, max(getpriority(which, 0), Self.niceness))
        while !session.isCancelled {
            let hasWorked = step()
            monitor.locked {
                guard self.session === session, !isStopped else { return }
                publish(&findings)
                if !hasWorked { _ = monitor.wait(until: .inMilliseconds(pollMilliseconds)) }
            }
        }
    }
}
