import ClusterAPI
import Common
import LogFormat
import NodeBase
import NodeConsensus

/// The status and alerts of the restore drills of one selection of tables, as a part of ``DrillOverview``. A drill that passes has verified
/// a backup. The tables stay recoverable only while the cluster log or the archive has all transactions since that backup, so this is
/// checked again for each status.
struct SelectionOverview {
    /// Whether all transactions since a verified backup are available.
    private enum Reach: Equatable {
        case whole
        /// Transactions are gone. The phrase names them.
        case broken(String)
        /// This node cannot verify it. The phrase gives the reason.
        case unknown(String)
    }

    /// If the cluster log lags by this much, the summary no longer reports the tables as recoverable "to now".
    private static let behindSeconds: Double = 60
    /// The longest part of a GTID set in a phrase.
    private static let maxSetBytes = 200
    /// Without `--max-age`, a backup may be this old, or twice the time between two drills. That allows weekly backups.
    private static let defaultMaxAgeSeconds: UInt64 = 8 * 86_400

    let drill: DrillRecord.Selection
    private let view: ClusterView
    private let now: UInt64
    /// The reach of the last verified backup; nil if no drill has passed.
    private let reach: Reach?
    /// The oldest verified backup that can be rolled forward to now.
    private let oldest: DrillRecord.ProvedBackup?

    init(_ drill: DrillRecord.Selection, _ settings: ClusterSettings, first: LogPart, lost: GTIDSet, _ view: ClusterView, at now: UInt64) {
        self.drill = drill
        self.view = view
        self.now = now
        reach = drill.passed.map { Self.reach(from: $0.backupGTIDs, settings, first: first, lost: lost, view) }
        oldest = drill.backups.first { Self.reach(from: $0.gtids, settings, first: first, lost: lost, view) == .whole }
    }

    private static func reach(from backup: GTIDSet, _ settings: ClusterSettings, first: LogPart, lost: GTIDSet, _ view: ClusterView)
        -> Reach
    {
        func text(_ set: GTIDSet) -> String { set.text(upTo: maxSetBytes) }
        let skipped = lost.subtracting(backup)
        guard skipped.isEmpty else { return .broken("the cluster log has skipped \(text(skipped))") }
        // The backup also needs these transactions from before the first segment of this node's log. Only the archive can have them.
        let earlier = first.executedBefore.subtracting(backup)
        if !earlier.isEmpty {
            guard let archive = settings.archive, settings.firstReadable(withLogFrom: first.firstIndex) < first.firstIndex else {
                return .broken("\(text(earlier)) was purged from the cluster log")
            }
            let purged = archive.purged.subtracting(backup)
            guard purged.isEmpty else { return .broken("\(text(purged)) was purged from the archive") }
            let gaps = archive.holes.filter { $0.indexes.lowerBound < first.firstIndex }
            let lacking = gaps.compactMap(\.gtids).reduce(GTIDSet()) { $0.union($1) }.intersection(earlier)
            guard lacking.isEmpty else { return .broken("the archive is missing \(text(lacking))") }
            guard gaps.allSatisfy({ $0.gtids != nil }) else { return .unknown("the archive has a gap whose GTIDs are unknown") }
            let reports = view.freshReports.compactMap(\.archive).filter { $0.timeline == archive.timeline.id }
            guard reports.contains(where: { $0.reachesStore == true }) else { return .unknown("no node can reach the archive") }
            guard !reports.contains(where: { $0.damagedIndex ?? .max < first.firstIndex }) else {
                return .unknown("a node cannot read part of the archive")
            }
        }
        let isSound = view.freshReports.contains { report in !report.alerts.contains { $0.has(.segmentDamaged) } }
        return isSound ? .whole : .unknown("every reachable node has a damaged segment")
    }

    var state: DrillAnswer.State {
        switch reach {
        case _ where drill.failed != nil: .failed
        case nil: .untried
        case .whole: .recoverable
        case .broken: .broken
        case .unknown: .unknown
        }
    }

    var answer: SelectionDrills {
        var answer = SelectionDrills()
        answer.selection = drill.name.isEmpty ? "*" : drill.name
        answer.state = state
        answer.summary = summary
        answer.recoverableFrom = oldest?.time.map(UnixTime.text)
        answer.windowSeconds = drill.windowSeconds
        return answer
    }

    var summary: String {
        (isOfAllTables ? "" : "\(drill.name): ") + verificationText + (isOverdue ? "; the next drill is overdue" : "")
            + (excessiveAge == nil ? "" : "; the backup is too old")
    }

    private var isOfAllTables: Bool { drill.name.isEmpty || drill.name == "*" }

    private var verificationText: String {
        let failure = drill.failed.map { "the last drill failed \(ago($0.time))" }
        guard let passed = drill.passed, let reach else {
            return failure.map { "\($0), and none has passed" } ?? "not verified; verify a backup with kingbus-ctl restore --drill"
        }
        let start = passed.backupTime.map(day) ?? "the backup \(passed.backup)"
        if let failure { return "\(failure); the last successful drill was \(ago(passed.time)), from \(start)" }
        let proof =
            "verified \(ago(passed.time)), in \(Self.text(passed.seconds))" + (passed.isCompared ? "" : ", without comparing rows")
            + (passed.excluded.isEmpty ? "" : "; excluded: \(passed.excluded)")
        switch reach {
        case .whole: return "recoverable from \(oldest?.time.map(day) ?? start) to \(end); \(proof)"
        case .broken(let reason): return "no longer recoverable from \(start) to now: \(reason)"
        case .unknown(let reason): return "not known to be recoverable from \(start): \(reason); \(proof)"
        }
    }

    /// How far the log reaches.
    private var end: String {
        let upstream = view.upstream
        guard upstream.state == .running else { return "the end of the cluster log, which is not receiving from the primary now" }
        let lag = upstream.lagSeconds ?? 0
        return lag < Self.behindSeconds ? "now" : "\(ArchiveOverview.text(seconds: lag)) ago"
    }

    /// The seconds since the last drill, whether it has passed or not.
    private var age: UInt64? { (drill.failed?.time ?? drill.passed?.time).map { now - min(now, $0) } }

    /// Whether the next drill is late. A drill is recorded when it ends, and durations vary. So the grace period is a tenth of the
    /// interval, plus the duration of the last drill that passed.
    private var isOverdue: Bool {
        guard let every = drill.everySeconds, let age, age > every else { return false }
        return age - every > every / 10 + min(drill.passed?.seconds ?? 0, every)
    }

    /// The present age of the last verified backup, in seconds; nil unless the backup was already too old when its drill began. The age at
    /// the drill decides, so that infrequent drills of fresh backups raise no alert.
    private var excessiveAge: UInt64? {
        let usual = drill.name.isEmpty ? nil : drill.everySeconds.map { max(Self.defaultMaxAgeSeconds, min($0, .max / 2) * 2) }
        guard let limit = drill.maxAgeSeconds ?? usual, let passed = drill.passed, let made = passed.backupTime else { return nil }
        let began = passed.time - min(passed.time, passed.seconds)
        return began - min(began, made) > limit ? now - min(now, made) : nil
    }

    var alerts: [AlertAnswer] { [lossAlert, failureAlert, overdueAlert, ageAlert].compactMap(\.self) }

    static let advice: String = "Take a new backup, and verify it with kingbus-ctl restore --drill."

    /// The words after "drill" or "backup" that name the tables.
    private var ofTables: String { isOfAllTables ? "" : " of \(drill.name)" }

    /// The command that removes this selection's record. The command for all tables also removes the records of all other selections.
    private var forgetCommand: String {
        let names = isOfAllTables ? [] : drill.name.split(separator: ", ").map { " " + ShellText.word(String($0)) }
        return "kingbus-ctl restore --drill --forget" + names.joined()
    }

    private var lossAlert: AlertAnswer? {
        guard case .broken(let reason)? = reach, let passed = drill.passed else { return nil }
        return AlertAnswer(
            code: .drillLogLost, subject: AlertSubject.drill,
            message: "the verified backup \(passed.backup)\(ofTables) can no longer be rolled forward to now: \(reason)", hint: Self.advice)
    }

    private var failureAlert: AlertAnswer? {
        drill.failed.map {
            AlertAnswer(
                code: .drillFailed, subject: AlertSubject.drill,
                message: "the restore drill of the backup \($0.backup)\(ofTables) failed at \(UnixTime.text($0.time)): \($0.reason)",
                hint: "Fix the cause or take a new backup, and repeat the drill. If the drill was run by mistake, run: \(forgetCommand)")
        }
    }

    private var overdueAlert: AlertAnswer? {
        guard isOverdue, let every = drill.everySeconds, let age else { return nil }
        return AlertAnswer(
            code: .drillOverdue, subject: AlertSubject.drill,
            message: "the last restore drill\(ofTables) was \(Self.text(age)) ago, but one is due every \(Self.text(every))",
            hint: "Check the job that runs the drill. If you no longer run drills, run: \(forgetCommand)")
    }

    private var ageAlert: AlertAnswer? {
        guard let age = excessiveAge, let passed = drill.passed else { return nil }
        return AlertAnswer(
            code: .drillBackupOld, subject: AlertSubject.drill,
            message: "the newest verified backup\(ofTables) is \(Self.text(age)) old: \(passed.backup)",
            hint: "Check the backup job, and repeat the restore drill. If this age is expected, run the drill with a higher --max-age.")
    }

    private static func text(_ seconds: UInt64) -> String { ArchiveOverview.text(seconds: Double(seconds)) }

    private func ago(_ time: UInt64) -> String { "\(Self.text(now - min(now, time))) ago" }

    /// `Sunday 02:00 UTC`; with the date if the day's name could also mean another week.
    private func day(_ time: UInt64) -> String {
        // 1 January 1970 was a Thursday.
        let names = ["Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday", "Wednesday"]
        let day = time / 86_400
        let today = now / 86_400
        let parts = UnixTime.text(time).split(separator: "T")
        let date = day <= today && today - day < 7 ? names[Int(day % 7)] : String(parts.first ?? "")
        return "\(date) \((parts.last ?? "").prefix(5)) UTC"
    }
}
