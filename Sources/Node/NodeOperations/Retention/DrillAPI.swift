import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import LogStore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeStatus

/// The record of drills and the holds of recoveries. Both say for which backups the log is kept.
struct DrillAPI: DrillBackend {
    let log: Log
    let committed: CommittedLog
    let observer: ClusterObserver
    let proposer: SettingsProposer

    func drillAnswer() -> DrillAnswer { observer.drillAnswer() }

    func recordDrill(_ report: DrillReport) async throws(AdminError) -> DrillAnswer {
        let (state, now) = (committed.snapshot.state, observer.reports.medianClock)
        // A dry run and a refused report write nothing to the log.
        var trial = state.settings
        try trial.drill.note(report, executed: state.executed, at: now)
        if report.dryRun != true { try await proposer.change { try $0.drill.note(report, executed: state.executed, at: now) } }
        return drillAnswer()
    }

    func forgetDrills() async throws(AdminError) -> DrillAnswer {
        try await proposer.change { $0.drill = DrillRecord() }
        return drillAnswer()
    }

    func forgetSelection(_ name: String) async throws(AdminError) -> DrillAnswer {
        let name = DrillRecord.line(name, maxBytes: DrillRecord.maxNameBytes)
        let known = committed.snapshot.state.settings.drill.selections.map(\.name)
        guard known.contains(name) else {
            throw AdminError(
                .notFound, code: .notFound, message: "no restore drill is recorded for \(name)",
                hint: "Specify the tables as kingbus-ctl status shows them, or omit them to forget all drills.")
        }
        try await proposer.change { $0.drill.forget(name) }
        return drillAnswer()
    }

    func holdLog(_ request: HoldRequest) async throws(AdminError) -> HoldAnswer {
        let (state, now) = (committed.snapshot.state, observer.reports.medianClock)
        let name = DrillRecord.line(request.name, maxBytes: DrillRecord.maxNameBytes)
        guard !name.isEmpty, let backup = try DrillRecord.gtids(request.gtidSet, key: "gtid_set", within: nil) else {
            throw .badRequest("\"name\" must not be empty")
        }
        let segments = log.catalog.segments()
        let local = segments.last { $0.firstIndex <= state.index && $0.executedBefore.isSubset(of: backup) }
        let first = [state.settings.archive?.floor, segments.first?.firstIndex].compactMap(\.self).min()
        let hold = RecoveryHold(name: name, neededIndex: local?.firstIndex ?? first ?? 0, until: now + RecoveryHold.lifeSeconds)
        try await proposer.change { settings in
            settings.recoveryHolds.removeAll { $0.name == name || $0.until <= now }
            guard settings.recoveryHolds.count < RecoveryHold.maxCount else {
                throw AdminError.badRequest("\(RecoveryHold.maxCount) recoveries are already holding back purges of the cluster log")
            }
            settings.recoveryHolds.append(hold)
        }
        var answer = HoldAnswer()
        answer.until = UnixTime.text(hold.until)
        return answer
    }

    func endHold(_ name: String) async throws(AdminError) -> HoldAnswer {
        let (name, now) = (DrillRecord.line(name, maxBytes: DrillRecord.maxNameBytes), observer.reports.medianClock)
        try await proposer.change { $0.recoveryHolds.removeAll { $0.name == name || $0.until <= now } }
        return HoldAnswer()
    }
}

extension DrillRecord {
    /// Notes the result of a drill. Long texts are cut.
    ///
    /// - Parameters:
    ///   - executed: all transactions of the cluster.
    ///   - now: seconds since 1970.
    /// - Throws: 400 if the report is incomplete or contradicts itself, 409 if it names transactions that the cluster does not have.
    mutating func note(_ report: DrillReport, executed: GTIDSet, at now: UInt64) throws(AdminError) {
        let name = Self.line(report.backup, maxBytes: Self.maxNameBytes)
        guard !name.isEmpty else { throw .badRequest("\"backup\" must not be empty") }
        let backup = try Self.gtids(report.backupGTIDSet, key: "backup_gtid_set", within: executed)
        let restored = try Self.gtids(report.restoredGTIDSet, key: "restored_gtid_set", within: executed)
        let selection = Self.line(report.selection ?? "", maxBytes: Self.maxNameBytes)
        // After an upgrade, the same job names its selection. Its former record would be overdue forever. Another backup's failure stays.
        if report.passed, !selection.isEmpty, self[selection].passed == nil, self[""].failed?.backup ?? name == name {
            self[selection].everySeconds = self[selection].everySeconds ?? self[""].everySeconds
            forget("")
        }
        let times: [(AgeAmount?, WritableKeyPath<Selection, UInt64?>)] = [
            (report.everySeconds, \.everySeconds), (report.windowSeconds, \.windowSeconds), (report.maxAgeSeconds, \.maxAgeSeconds),
        ]
        for case (let time?, let field) in times { self[selection][keyPath: field] = time.seconds == 0 ? nil : time.seconds }
        if report.passed {
            guard let backup, let restored, let seconds = report.seconds?.value else {
                throw .badRequest("a passed restore drill requires \"backup_gtid_set\", \"restored_gtid_set\" and \"seconds\"")
            }
            guard backup.isSubset(of: restored) else { throw .badRequest("\"restored_gtid_set\" must contain \"backup_gtid_set\"") }
            // An empty set would fit any cluster.
            guard !restored.isEmpty || executed.isEmpty else {
                throw Self.otherCluster("\"restored_gtid_set\" contains none of the cluster's transactions")
            }
            let time = report.backupTime.flatMap { $0.value <= now ? $0.value : nil }
            var passed = Passed(
                time: now, backup: name, backupGTIDs: backup, backupTime: time, seconds: seconds, isCompared: report.compared ?? false)
            passed.excluded = Self.line(report.excluded ?? "", maxBytes: Self.maxNameBytes)
            note(passed, of: selection)
        } else {
            let reason = Self.line(report.reason ?? "", maxBytes: Self.maxReasonBytes)
            guard !reason.isEmpty else { throw .badRequest("a failed restore drill requires \"reason\"") }
            self[selection].failed = Failed(time: now, backup: name, reason: reason)
        }
        guard selections.count <= Self.maxSelections, encodedByteCount <= Self.maxBytes else {
            throw .badRequest(
                "the restore drill record would exceed \(Self.maxSelections) table selections or \(Self.maxBytes) bytes in the cluster log"
            )
        }
    }

    /// - Parameter executed: the set must have no other transactions; nil for any.
    fileprivate static func gtids(_ text: String?, key: String, within executed: GTIDSet?) throws(AdminError) -> GTIDSet? {
        guard let text else { return nil }
        let set: GTIDSet
        do throws(CodecError) { set = try GTIDSet(parsing: text) } catch {
            throw .badRequest("\"\(key)\" is not a GTID set: \(error.reason)")
        }
        let foreign = set.subtracting(executed ?? set)
        guard foreign.isEmpty else { throw otherCluster("\"\(key)\" contains \(foreign.brief), which was never in the cluster log") }
        return set
    }

    private static func otherCluster(_ reason: String) -> AdminError {
        AdminError(
            .conflict, code: .otherCluster, message: "the restore drill does not belong to this cluster: \(reason)",
            hint: "Check that the backup is from this cluster's primary, or from a replica without errant transactions.")
    }

    /// The beginning of a text, on one line and with whole characters.
    fileprivate static func line(_ text: String, maxBytes: Int) -> String {
        var bytes = 0
        let scalars = text.onOneLine.unicodeScalars.prefix { scalar in
            bytes += scalar.utf8.count
            return bytes <= maxBytes
        }
        return String(String.UnicodeScalarView(scalars))
    }
}
