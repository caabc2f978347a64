import ClusterAPI
import Common
import LogFormat
import NodeBase
import NodeConsensus

/// The status and alerts of the restore drills (`kingbus-ctl restore --drill`), which verify backups. The cluster log records the drills of
/// each selection of tables separately, and ``SelectionOverview`` judges each selection. The cluster's state is that of the worst
/// selection.
struct DrillOverview {
    /// The worst first.
    private static let states: [DrillAnswer.State] = [.failed, .broken, .unknown, .recoverable, .untried]

    private let drill: DrillRecord
    private let isInArchive: Bool
    /// The worst first. There is at least one.
    private let selections: [SelectionOverview]

    /// `first` is the first segment of this node's log, `lost` what the log never had, and `now` is in seconds since 1970.
    init(_ settings: ClusterSettings, first: LogPart, lost: GTIDSet, _ view: ClusterView, at now: UInt64) {
        drill = settings.drill
        isInArchive = settings.isBackupInArchive
        func rank(_ selection: SelectionOverview) -> (Int, UInt64) {
            (Self.states.firstIndex(of: selection.state) ?? 0, selection.drill.passed?.time ?? 0)
        }
        selections = (drill.selections.isEmpty ? [drill[""]] : drill.selections)
            .map { SelectionOverview($0, settings, first: first, lost: lost, view, at: now) }.sorted { rank($0) < rank($1) }
    }

    var state: DrillAnswer.State { selections[0].state }

    var answer: DrillAnswer {
        let worst = selections[0].drill
        var answer = DrillAnswer(state: state, summary: selections[0].summary)
        answer.passed = worst.passed.map {
            PassedDrill(
                time: UnixTime.text($0.time), backup: $0.backup, backupGTIDSet: "\($0.backupGTIDs)",
                backupTime: $0.backupTime.map(UnixTime.text), seconds: $0.seconds, compared: $0.isCompared)
        }
        answer.failed = worst.failed.map { FailedDrill(time: UnixTime.text($0.time), backup: $0.backup, reason: $0.reason) }
        answer.everySeconds = worst.everySeconds
        answer.heldUntil = drill.heldUntil.map(UnixTime.text)
        if selections.contains(where: { !$0.drill.name.isEmpty }) { answer.selections = selections.map(\.answer) }
        return answer
    }

    var alerts: [AlertAnswer] { selections.flatMap(\.alerts) + [holdAlert].compactMap(\.self) }

    /// The alert while segments are kept beyond the retention limits, because a verified backup needs them.
    private var holdAlert: AlertAnswer? {
        guard let until = drill.heldUntil, let backup = drill.oldestBackup else { return nil }
        let keeper = isInArchive ? "archive" : "cluster log"
        let command = isInArchive ? "archive set" : "retention set"
        let hasWindow = drill.selections.contains { $0.backups.dropLast().contains(backup) }
        return AlertAnswer(
            code: .drillHoldsLog, subject: AlertSubject.drill,
            message: "the \(keeper) exceeds its retention limits, because the verified backup \(backup.name) needs its oldest segments; "
                + "they are purged after \(UnixTime.text(until)), or earlier if a disk is nearly full",
            hint: (hasWindow ? "Run the restore drill with a shorter --window." : SelectionOverview.advice)
                + " Or raise the limits with kingbus-ctl \(command).")
    }
}
