import Common
import LogFormat
import MySQLClient

/// A planned change: the primary works, so it is closed only if another server can be opened at once, and comes back if that fails nevertheless.
extension FailoverDecision {
    /// How long a planned change waits for the log and the next primary to have everything, and after that for the opening, in seconds.
    static let leavingTimeout = 5.0
    /// For how long after the closing a planned change can go back, in seconds; the time of the hook `closed` counts. Later, a person may have
    /// promoted a server because there was no primary.
    static let returnTimeout = 20.0

    /// Why a planned change must not go to a server, as a clause; nil if it may. The command, its dry run and the leader all ask this.
    package func reasonNotToSwitch(to server: RegisteredServer) -> String? {
        if let reason = reasonNotToChoose(server) ?? obstacleToOpening(server.name) { return reason }
        guard let facts = changeable(server.name) else { return nil }
        // The server would never get the missing transactions, and writers would wait for it.
        if let channel = facts.channel, !channel.isReceiving {
            return "its replication I/O thread is not running" + (channel.error.isEmpty ? "" : ": \(channel.error)")
        }
        return reasonForNoClients(at: server.name) ?? facts.lock.map { "it has \($0)" }
    }

    /// Whether a planned change could go to any server.
    package var hasSwitchoverTarget: Bool {
        view.settings.servers.contains { !primaryName.contains($0.name) && reasonNotToSwitch(to: $0) == nil }
    }

    func giveUp(at name: String, _ old: ObservedServer) -> Action {
        // It may have restarted in the meantime, and lost transactions.
        if old.isYetToBeOpened { return .change(.keep) }
        return old.isReadOnly ? .perform(.open, on: name) : .change(.keep)
    }

    /// The former primary, if a planned change has closed it and is overdue.
    var wayBack: String? {
        view.plannedAge.flatMap { (Self.leavingTimeout..<Self.returnTimeout).contains($0) ? view.settings.primary?.former : nil }
    }
}
