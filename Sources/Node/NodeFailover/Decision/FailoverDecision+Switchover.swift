import LogFormat
import MySQLClient

/// The conditions and time limits of a switchover. The primary still works, so Kingbus stops acknowledging it only if another server can be
/// promoted at once. If the promotion fails nevertheless, the switchover reverts to the former primary.
extension FailoverDecision {
    /// How long a switchover waits for the log and the target to catch up, in seconds. The promotion then gets the same time.
    static let switchoverTimeout = 5.0
    /// For how long a switchover can revert after Kingbus has stopped acknowledging the primary, in seconds. This includes the time of the
    /// hook `closed`. Later, an operator may have promoted a server manually because there was no primary.
    static let revertTimeout = 20.0

    /// Why a switchover must not promote a server, as a clause; nil if it may. The command, its dry run and the leader all use this check.
    package func reasonNotToSwitch(to server: RegisteredServer) -> String? {
        if let reason = reasonNotToChoose(server) ?? obstacleToPromotion(server.name) ?? reasonInRows(of: server) { return reason }
        guard let facts = changeable(server.name) else { return nil }
        // The server would never get the missing transactions, and writers would wait for it.
        if let channel = facts.channel, !channel.isReceiving {
            return "its replication I/O thread is not running" + (channel.error.isEmpty ? "" : ": \(channel.error)")
        }
        return reasonForNoClients(at: server.name) ?? facts.lock.map { "it has \($0)" }
    }

    /// Whether a switchover could promote any server.
    package var hasSwitchoverTarget: Bool {
        view.settings.servers.contains { !primaryName.contains($0.name) && isWanted($0, for: "") && reasonNotToSwitch(to: $0) == nil }
    }

    /// The next step that aborts a switchover: the old primary is made writable first, and then the log records that it stays.
    func abortSwitchover(at name: String, _ old: ObservedServer) -> Action {
        // A primary that has restarted meanwhile may have lost transactions. `PrimaryRules` check that before they make it writable.
        old.isReadOnly && !old.isYetToBeMadeWritable ? .perform(.makeWritable, on: name) : .change(.abortSwitchover)
    }

    /// Whether a switchover has stopped acknowledging the primary, and could still make it the primary again.
    var mayRevert: Bool {
        guard view.settings.openPrimary == nil, view.switchoverAge ?? .infinity < Self.revertTimeout,
            let former = view.settings.primary.flatMap({ view.settings[$0.former] }), former.priority > 0, !view.isLeftAlone(former.name)
        else { return false }
        return observed(former.name) != nil || view[former.name].awaitsResponse
    }

    /// The former primary, while a switchover should revert to it because the promotion takes too long. Otherwise nil.
    var fallbackPrimary: String? {
        view.switchoverAge.flatMap { (Self.switchoverTimeout..<Self.revertTimeout).contains($0) ? view.settings.primary?.former : nil }
    }
}
