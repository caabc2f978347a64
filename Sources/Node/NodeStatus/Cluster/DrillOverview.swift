import ClusterAPI
import Common
import LogFormat
import NodeBase
import NodeConsensus

/// What the last drill has proved, whether that still holds, and the alerts about it.
struct DrillOverview {
    /// Whether the log since the proved backup is there.
    private enum Reach: Equatable {
        case whole
        /// With a phrase that says what is gone.
        case broken(String)
        /// With a phrase that says what cannot be seen.
        case unknown(String)
    }

    /// If the log is further behind the primary, it does not reach "to now".
    private static let behindSeconds: Double = 60
    /// The longest part of a GTID set in a phrase.
    private static let maxSetBytes = 200

    private let drill: DrillRecord
    private let isInArchive: Bool
    private let view: ClusterView
    private let now: UInt64
    /// Nil if no drill has passed.
    private let reach: Reach?

    /// - Parameters:
    ///   - first: the first segment of this node's log.
    ///   - lost: the transactions that the log never had.
    ///   - now: seconds since 1970.
    init(_ settings: ClusterSettings, first: LogPart, lost: GTIDSet, _ view: ClusterView, at now: UInt64) {
        (drill, isInArchive, self.view, self.now) = (settings.drill, settings.isBackupInArchive, view, now)
        reach = settings.drill.passed.map { Self.reach(from: $0.backupGTIDs, settings, first: first, lost: lost, view) }
    }

    // MARK: - The log since the backup

    private static func reach(from backup: GTIDSet, _ settings: ClusterSettings, first: LogPart, lost: GTIDSet, _ view: ClusterView)
        -> Reach
    {
        func text(_ set: GTIDSet) -> String { set.text(upTo: maxSetBytes) }
        let skipped = lost.subtracting(backup)
        guard skipped.isEmpty else { return .broken("the log has skipped \(text(skipped))") }
        let earlier = first.executedBefore.subtracting(backup)
        if !earlier.isEmpty {
            guard let archive = settings.archive, settings.firstReadable(withLogFrom: first.firstIndex) < first.firstIndex else {
                return .broken("the log was purged of \(text(earlier))")
            }
            let purged = archive.purged.subtracting(backup)
            guard purged.isEmpty else { return .broken("the archive was purged of \(text(purged))") }
            let holes = archive.holes.filter { $0.indexes.lowerBound < first.firstIndex }
            let lacking = holes.compactMap(\.gtids).reduce(GTIDSet()) { $0.union($1) }.intersection(earlier)
            guard lacking.isEmpty else { return .broken("the archive lacks \(text(lacking))") }
            guard holes.allSatisfy({ $0.gtids != nil }) else { return .unknown("the archive has a hole whose transactions are not known") }
            let reports = view.freshReports.compactMap(\.archive).filter { $0.timeline == archive.timeline.id }
            guard reports.contains(where: { $0.reachesStore == true }) else { return .unknown("no node reaches the archive") }
            guard !reports.contains(where: { $0.damagedIndex ?? .max < first.firstIndex }) else {
                return .unknown("a node cannot read a part of the archive")
            }
        }
        let isSound = view.freshReports.contains { report in !report.alerts.contains { $0.has(.segmentDamaged) } }
        return isSound ? .whole : .unknown("each node that answers has a damaged segment")
    }

    // MARK: - State

    var state: DrillAnswer.State {
        guard drill.failed == nil else { return .failed }
        switch reach {
        case nil: return .untried
        case .whole: return .recoverable
        case .broken: return .broken
        case .unknown: return .unknown
        }
    }

    var answer: DrillAnswer {
        var answer = DrillAnswer(state: state, summary: summary + (isOverdue ? "; the next drill is overdue" : ""))
        answer.passed = drill.passed.map {
            PassedDrill(
                time: UnixTime.text($0.time), backup: $0.backup, backupGTIDSet: "\($0.backupGTIDs)",
                backupTime: $0.backupTime.map(UnixTime.text),
                seconds: $0.seconds, compared: $0.isCompared)
        }
        answer.failed = drill.failed.map { FailedDrill(time: UnixTime.text($0.time), backup: $0.backup, reason: $0.reason) }
        (answer.everySeconds, answer.heldUntil) = (drill.everySeconds, drill.heldUntil.map(UnixTime.text))
        // Without obstacles, the level rises before a report is refused.
        if view.featureLevel < .six, case let obstacles = view.obstacles(to: .six), !obstacles.isEmpty {
            let need = "the record of a drill needs all members to run \(FeatureLevel.six.release) or newer"
            answer.refusal = ([need] + obstacles).joined(separator: "; ")
        }
        return answer
    }

    private var summary: String {
        let failure = drill.failed.map { "the last drill failed \(ago($0.time))" }
        guard let passed = drill.passed, let reach else {
            return failure.map { "\($0), and none has passed" } ?? "not proved; kingbus-ctl restore --drill proves one"
        }
        let start = passed.backupTime.map(day) ?? "the backup \(passed.backup)"
        if let failure { return "\(failure); the last one that passed was \(ago(passed.time)), from \(start)" }
        let proof = "proved \(ago(passed.time)), in \(Self.text(passed.seconds))" + (passed.isCompared ? "" : ", without comparing rows")
        switch reach {
        case .whole: return "recoverable from \(start) to \(end); \(proof)"
        case .broken(let reason): return "no longer recoverable from \(start) to now: \(reason)"
        case .unknown(let reason): return "not known to be recoverable from \(start): \(reason); \(proof)"
        }
    }

    /// How far the log reaches.
    private var end: String {
        let upstream = view.upstream
        guard upstream.state == .running else { return "the end of the log, which gets nothing from the primary now" }
        let lag = upstream.lagSeconds ?? 0
        return lag < Self.behindSeconds ? "now" : "\(ArchiveOverview.text(seconds: lag)) ago"
    }

    /// The seconds since the last drill, whether it has passed or not.
    private var age: UInt64? { (drill.failed?.time ?? drill.passed?.time).map { now - min(now, $0) } }

    /// A drill is reported when it ends, and one may take longer than the other. So it gets a tenth of the interval, and the last one's time.
    private var isOverdue: Bool {
        guard let every = drill.everySeconds, let age, age > every else { return false }
        return age - every > every / 10 + min(drill.passed?.seconds ?? 0, every)
    }

    // MARK: - Alerts

    var alerts: [AlertAnswer] { [lossAlert, failureAlert, holdAlert, overdueAlert].compactMap(\.self) }

    private static let advice = "Make a new backup, and prove it with kingbus-ctl restore --drill."

    private var lossAlert: AlertAnswer? {
        guard case .broken(let reason)? = reach, let passed = drill.passed else { return nil }
        return AlertAnswer(
            code: .drillLogLost, subject: AlertSubject.drill,
            message: "the proved backup \(passed.backup) can no longer be rolled forward to now: \(reason)",
            hint: Self.advice)
    }

    private var failureAlert: AlertAnswer? {
        drill.failed.map {
            AlertAnswer(
                code: .drillFailed, subject: AlertSubject.drill,
                message: "the drill of the backup \($0.backup) failed at \(UnixTime.text($0.time)): \($0.reason)",
                hint: "Remove the cause or make a new backup, and run kingbus-ctl restore --drill again.")
        }
    }

    private var holdAlert: AlertAnswer? {
        guard let until = drill.heldUntil, let passed = drill.passed else { return nil }
        let (keeper, command) = isInArchive ? ("archive", "archive set") : ("log", "retention set")
        return AlertAnswer(
            code: .drillHoldsLog, subject: AlertSubject.drill,
            message:
                "the \(keeper) exceeds its limits, because the proved backup \(passed.backup) needs its oldest part; that part is purged "
                + "after \(UnixTime.text(until)), or if a disk is nearly full",
            hint: "\(Self.advice) Or raise the limits with kingbus-ctl \(command).")
    }

    private var overdueAlert: AlertAnswer? {
        guard isOverdue, let every = drill.everySeconds, let age else { return nil }
        return AlertAnswer(
            code: .drillOverdue, subject: AlertSubject.drill,
            message: "the last drill was \(Self.text(age)) ago, and one is due every \(Self.text(every))",
            hint: "Check the job that runs kingbus-ctl restore --drill. If there are no more drills, run it once with --forget.")
    }

    // MARK: - Words

    private static func text(_ seconds: UInt64) -> String { ArchiveOverview.text(seconds: Double(seconds)) }

    private func ago(_ time: UInt64) -> String { "\(Self.text(now - min(now, time))) ago" }

    /// `Sunday 02:00 UTC`; with the date if the day's name could also mean another week.
    private func day(_ time: UInt64) -> String {
        // 1 January 1970 was a Thursday.
        let names = ["Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday", "Wednesday"]
        let (day, today, parts) = (time / 86_400, now / 86_400, UnixTime.text(time).split(separator: "T"))
        let date = day <= today && today - day < 7 ? names[Int(day % 7)] : String(parts.first ?? "")
        return "\(date) \((parts.last ?? "").prefix(5)) UTC"
    }
}
