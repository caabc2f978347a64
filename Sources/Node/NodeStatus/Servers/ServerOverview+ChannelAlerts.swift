import Common
import LogFormat
import MySQLClient
import NodeBase
import NodeFailover

/// Alerts about the named replication channels on which a primary has imported from an outside server.
extension ServerOverview {
    /// The alert if a primary change or a restart has stopped such a channel of this server, and the primary does not run it.
    func stoppedChannelAlert(_ server: RegisteredServer) -> ServerAlert? {
        guard settings.primary?.step == .open, let primary = settings.openPrimary?.name else { return nil }
        let name = server.name
        let stopped = decision.importChannels.filter { $0.server == name && ($0.isInterrupted || name != primary) }
        guard !stopped.isEmpty else { return nil }
        let channels = stopped.map { entry in
            view[name].facts?.channels.first { $0.name == entry.name } ?? ReplicationChannel(name: entry.name)
        }
        let list = stopped.map { "the channel \(SQLText.quoted($0.name)) from \($0.source)" }.joined(separator: " and ")
        let resumption =
            name == primary
            ? Remedy(channels.flatMap(\.resumption)).hint(at: name)
            : "To continue the import, create a channel of the same name on \(primary), and start it."
        let removal = "If it is no longer needed, run on \(name): \(channels.flatMap(\.removal).joined(separator: "; "))."
        let ofLostServer = view[name].facts == nil && name != primary ? " If \(name) is lost, run kingbus-ctl servers remove \(name)." : ""
        return ServerAlert(
            code: .channelStopped, predicate: "no longer imports on \(list), and no other server has taken that over",
            hint: "\(resumption) \(removal)\(ofLostServer)")
    }

    /// The alert about a former primary that waits for the primary to get the transactions which it has imported.
    func importedErrantAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard let primary = settings.openPrimary?.name, case let imported = decision.importedErrant(at: server, facts), !imported.isEmpty
        else { return nil }
        return ServerAlert(
            code: .serverReturning,
            predicate: "is a former primary, and has imported transactions that \(primary) lacks: \(imported.brief)",
            hint: "Continue the import on \(primary), and \(server.name) rejoins by itself. "
                + "To discard these transactions for good, run on \(server.name): "
                + "\(facts.namedChannels.flatMap(\.removal).joined(separator: "; ")).")
    }
}
