import Common
import LogFormat
import MySQLClient

/// Conclusions that the failover rules and the alerts draw from one poll of a registered server: whether it acts as a primary, whether its
/// confirmed commits are safe, how it would start, and whether it can recover lost transactions.
extension ObservedServer {
    /// Whether the server is writable, or has semi-sync enabled, so that clients may be waiting for an ACK.
    var actsAsPrimary: Bool { !isReadOnly || waitsForACK }

    /// Whether the server is read-only, and Kingbus has not made it a writable primary since its start. Kingbus enables semi-sync when it
    /// does that, so this is false for a primary that an operator has made read-only. Semi-sync that is only on from the saved
    /// configuration, and that nobody has set since the start (`hasSavedSwitch`), does not count.
    package var isYetToBeMadeWritable: Bool { isReadOnly && (!waitsForACK || hasSavedSwitch) }

    /// The lock that would delay the server's promotion, as a phrase with an article; nil if there is none.
    package var lock: String? { isLocked ? "a global read lock" : hasBackupLock ? "a backup lock" : nil }
    var hasLock: Bool { isLocked || hasBackupLock }

    /// Whether an upgrade of Debian's package has started the server with a temporary `init_file`, which changes an account and then shuts
    /// the server down. If `super_read_only` refuses the account change, the package waits forever.
    package var isStartedByPackage: Bool { self["init_file"]?.contains(/\/tmp\.[A-Za-z0-9]{10}(\/|$)/) == true }

    /// The reasons why commits that the server confirms to clients could be lost, if it is the primary.
    package var weaknesses: [String] {
        var weaknesses: [String] = []
        if !isReadOnly, !waitsForACK { weaknesses.append("semi-sync is disabled, so commits do not wait for the cluster") }
        weaknesses += wrongSemiSyncSettings.map(\.problem)
        if hasStoppedWaiting { weaknesses.append("semi-sync has fallen back to asynchronous, so commits no longer wait for the cluster") }
        if semiSyncReplicas > 1 {
            weaknesses.append("another semi-sync replica is connected, and its ACK alone is enough to confirm a commit")
        }
        return weaknesses
    }

    /// Whether each commit that begins now waits for an ACK, however long that takes.
    var waitsWithoutLimit: Bool { waitsForACK && !hasStoppedWaiting && wrongSemiSyncSettings.isEmpty }

    /// Whether the cluster log has all committed transactions of the server's binlog.
    func isStored(in log: GTIDSet) -> Bool { executed.subtracting(purged).isSubset(of: log) }

    /// Whether the server still has the mark of a bypass in which it was the primary. It may then have confirmed commits without an ACK,
    /// even if it has crashed since.
    var wasBypassed: Bool { bypass?.record.primaryUUID == serverUUID }

    static let bypassRisk = "a bypass allowed it to commit without an ACK from the cluster"

    /// The semi-sync variables that differ from what a primary needs. Kingbus restores them itself.
    package var wrongSemiSyncSettings: [Finding] {
        findings(for: .primary, .restored).filter { finding in Requirement.semiSyncSettings.contains { $0.name == finding.requirement } }
    }

    /// The settings that keep the server from being the primary, whatever transactions it has.
    package var obstacles: [Finding] { findings(for: .primary, .obstacle) }

    /// The obstacles that only a new copy of the data repairs: filters, with which the server records a GTID without all its changes.
    package var filters: [Finding] { obstacles.filter(\.remedy.needsCopy) }

    /// Whether the server will start read-only; also true if that is unknown.
    package var startsReadOnly: Bool { !findings.contains { $0.requirement == "super_read_only" } }

    /// Whether `super_read_only` is not persisted at all, as in a copy from before the server's registration.
    var lacksSavedRole: Bool { persisted.map { $0["super_read_only"] == nil } ?? false }

    /// Whether the server will start read-only, without replication and without semi-sync; also true if its persisted variables are
    /// unknown. A restarted primary must stay in that state until Kingbus has checked it.
    var startsSafely: Bool {
        guard let persisted else { return true }
        return startsReadOnly && persisted["skip_replica_start"] == "ON" && persisted[name(of: Requirement.semiSyncSwitch)] == "OFF"
    }

    /// Whether the server lacks the semi-sync plugin.
    var lacksPlugin: Bool { hasObstacle(among: ["plugin_load_add"]) }

    /// Whether no commit could reach the cluster, because the server writes no binlog, or one without GTIDs.
    var lacksUsableBinlog: Bool { hasObstacle(among: ["log_bin", "gtid_mode"]) }

    /// Whether the server rejects writes even without `read_only`.
    var rejectsWrites: Bool { hasObstacle(among: ["innodb_force_recovery", "innodb_read_only", "transaction_read_only"]) }

    private func hasObstacle(among requirements: Set<String>) -> Bool { obstacles.contains { requirements.contains($0.requirement) } }

    /// Whether the server can replicate the transactions that it has lost in a crash or a restore. It cannot if it has later transactions,
    /// its own or replicated ones, because the lost ones would overwrite newer rows.
    ///
    /// - Parameter isOrderChecked: see ``FailoverDecision/View/isOrderChecked``.
    func canRecover(_ lost: GTIDSet, isOrderChecked: Bool) -> Bool {
        // `holes` are the lost GTIDs below a GTID that the server has. A borrowed server_id shows that the recovery has begun. Such gaps
        // are then no obstacle, because parallel appliers leave them.
        let hasBegun = BorrowedServerID.range.contains(serverID)
        guard hasBegun || lost.holes(in: executed).isEmpty else { return false }
        // A server without any GTID was probably reset, and still has its rows.
        if isOrderChecked, !executed.isEmpty { return true }
        // A server that started its replication by itself may have applied later transactions of any source.
        return self["skip_replica_start"] == "ON" && (hasBegun || !isReplicating)
    }
}

extension [DirectReader] {
    /// The readers other than the Kingbus nodes and the registered servers.
    package func besides(_ state: LogState) -> [DirectReader] {
        filter { reader in
            reader.serverID != state.serverID && !state.settings.failover.servers.contains { $0.serverUUID == reader.serverUUID }
        }
    }
}
