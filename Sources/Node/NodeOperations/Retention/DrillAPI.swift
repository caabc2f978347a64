import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeStatus

/// The record of drills, which also says for which backup the log is kept.
struct DrillAPI: DrillBackend {
    let committed: CommittedLog
    let observer: ClusterObserver
    let proposer: SettingsProposer

    func drillAnswer() -> DrillAnswer { observer.drillAnswer() }

    func recordDrill(_ report: DrillReport) async throws(AdminError) -> DrillAnswer {
        let (state, now) = (committed.snapshot.state, observer.reports.medianClock)
        // A dry run and a refused report write nothing to the log.
        var trial = state.settings
        try trial.drill.note(report, executed: state.executed, at: now)
        if report.dryRun != true {
            try await proposer.change { try $0.drill.note(report, executed: state.executed, at: now) }
        } else if await !proposer.waitForLevel(.six) {
            do { try trial.checkLevel() } catch { throw proposer.adminError(error) }
        }
        return drillAnswer()
    }

    func forgetDrills() async throws(AdminError) -> DrillAnswer {
        try await proposer.change { $0.drill = DrillRecord() }
        return drillAnswer()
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
        if report.passed {
            guard let backup, let restored, let seconds = report.seconds?.value else {
                throw .badRequest("a drill that has passed needs \"backup_gtid_set\", \"restored_gtid_set\" and \"seconds\"")
            }
            guard backup.isSubset(of: restored) else { throw .badRequest("\"restored_gtid_set\" must contain \"backup_gtid_set\"") }
            // An empty set would fit any cluster.
            guard !restored.isEmpty || executed.isEmpty else {
                throw Self.otherCluster("\"restored_gtid_set\" has none of its transactions")
            }
            guard backup.encodedByteCount <= Self.maxGTIDBytes else {
                throw .badRequest("\"backup_gtid_set\" needs more than \(Self.maxGTIDBytes) bytes in the log")
            }
            let time = report.backupTime.flatMap { $0.value <= now ? $0.value : nil }
            note(
                Passed(
                    time: now, backup: name, backupGTIDs: backup, backupTime: time, seconds: seconds, isCompared: report.compared ?? false))
        } else {
            let reason = Self.line(report.reason ?? "", maxBytes: Self.maxReasonBytes)
            guard !reason.isEmpty else { throw .badRequest("a drill that has failed needs \"reason\"") }
            failed = Failed(time: now, backup: name, reason: reason)
        }
        if let seconds = report.everySeconds?.seconds { everySeconds = seconds == 0 ? nil : seconds }
    }

    private static func gtids(_ text: String?, key: String, within executed: GTIDSet) throws(AdminError) -> GTIDSet? {
        guard let text else { return nil }
        let set: GTIDSet
        do throws(CodecError) { set = try GTIDSet(parsing: text) } catch {
            throw .badRequest("\"\(key)\" is not a GTID set: \(error.reason)")
        }
        let foreign = set.subtracting(executed)
        guard foreign.isEmpty else { throw otherCluster("\"\(key)\" has \(foreign.brief), which its log never had") }
        return set
    }

    private static func otherCluster(_ reason: String) -> AdminError {
        AdminError(
            .conflict, code: .otherCluster, message: "the drill is not about this cluster: \(reason)",
            hint: "Check that the backup is from this cluster's primary, or from a replica without errant transactions.")
    }

    /// The beginning of a text, on one line and with whole characters.
    private static func line(_ text: String, maxBytes: Int) -> String {
        var bytes = 0
        let scalars = text.onOneLine.unicodeScalars.prefix { scalar in
            bytes += scalar.utf8.count
            return bytes <= maxBytes
        }
        return String(String.UnicodeScalarView(scalars))
    }
}
