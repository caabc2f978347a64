import Common
import LogFormat
import MySQLClient

/// What the state of a registered server means for a failover.
extension ObservedServer {
    /// Whether it accepts writes, or could make clients wait for an ACK.
    var isOpen: Bool { !isReadOnly || waitsForACK }

    /// Whether Kingbus has not opened it for writes since its start. If a person made it read-only after that, its commits still wait for ACKs, and
    /// this is false.
    package var isYetToBeOpened: Bool { isReadOnly && (!waitsForACK || hasSavedSwitch) }

    /// The lock that would delay its opening, with an article; nil if there is none.
    package var lock: String? { isLocked ? "a global read lock" : hasBackupLock ? "a backup lock" : nil }
    var hasLock: Bool { isLocked || hasBackupLock }

    /// Whether Debian's package has started it with a temporary file that changes an account and shuts the server down. If the first
    /// statement is refused, the package waits forever.
    package var isStartedByPackage: Bool { self["init_file"]?.contains(/\/tmp\.[A-Za-z0-9]{10}(\/|$)/) == true }

    /// Why commits that it reports to its clients can be lost, if it is the primary.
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

    /// Whether the log has all committed transactions of its binary log.
    func isStored(in log: GTIDSet) -> Bool { executed.subtracting(purged).isSubset(of: log) }

    /// Whether it is or was the primary of a bypass, and still has the mark. Then a crash does not prove that its last commits were not reported.
    var wasBypassed: Bool { bypass?.record.primaryUUID == serverUUID }

    static let bypassRisk = "a bypass allowed it to commit without an ACK from the cluster"

    package var wrongSemiSyncSettings: [Finding] {
        findings(for: .primary, .restored).filter { finding in Requirement.semiSyncSettings.contains { $0.name == finding.requirement } }
    }

    /// What keeps it from being the primary, whatever transactions it has.
    package var obstacles: [Finding] { findings(for: .primary, .obstacle) }

    /// The settings with which it stores the GTIDs of transactions whose changes it leaves out.
    var filters: [Finding] { obstacles.filter(\.remedy.needsCopy) }

    // MARK: - The next start

    /// Whether it is not known to start writable.
    package var startsReadOnly: Bool { !findings.contains { $0.requirement == "super_read_only" } }

    /// Whether it is not known to start writable, replicating, or waiting for ACKs. A primary must do none of this before Kingbus has checked it.
    var startsClosed: Bool {
        guard let persisted else { return true }
        return startsReadOnly && persisted["skip_replica_start"] == "ON" && persisted[name(of: Requirement.semiSyncSwitch)] == "OFF"
    }

    // MARK: - Transactions that it has lost

    /// Temporary values of `server_id` for a server that gets back transactions that it committed itself. Hardly any server has one of these numbers
    /// permanently.
    static let borrowedServerIDs: ClosedRange<UInt32> = 0xffff_0000...0xffff_ffff

    /// Whether it can get back the transactions that it has lost. If it has later ones, its own or by replication, the lost ones would overwrite
    /// newer rows.
    func canGetBack(_ lost: GTIDSet) -> Bool {
        guard self["skip_replica_start"] == "ON" else { return false }
        // While it gets them back, parallel appliers can leave holes.
        return Self.borrowedServerIDs.contains(serverID) || !isReplicating && lost.holes(in: executed).isEmpty
    }
}

extension [DirectReader] {
    /// Without the nodes and the registered servers.
    package func besides(_ state: LogState) -> [DirectReader] {
        filter { reader in
            reader.serverID != state.serverID && !state.settings.failover.servers.contains { $0.serverUUID == reader.serverUUID }
        }
    }
}
