import LogFormat
import MySQLClient

/// What the setting `regions` means for a change of the primary: only an operator chooses a server of the standby region, and the leader
/// begins the switchover of a ``Regions/Move`` once the votes have arrived.
extension FailoverDecision {
    /// For how long the votes wait in the other region for a switchover that cannot begin, in seconds. Commits cross the distance meanwhile.
    static let moveTimeout: Double = 15

    /// Why a server is promoted only if an operator names it, as a clause; nil if its region has the votes or the primary. These are two
    /// regions only for the seconds of a move.
    package func reasonInRegion(of server: RegisteredServer) -> String? {
        guard let region = view.settings.regions.region(of: server.name), region != view.votingRegion, region != view.settings.primaryRegion
        else { return nil }
        return "it is in the standby region \(region), so it is promoted only if --to names it"
    }

    /// Whether a change to the server `target` may promote a server. An empty name stands for the best candidate.
    package func isWanted(_ server: RegisteredServer, for target: String) -> Bool {
        target.isEmpty ? reasonInRegion(of: server) == nil : server.name == target
    }

    /// Whether a server is in another region than the votes.
    package func isFarFromVotes(_ name: String) -> Bool {
        view.settings.regions.region(of: name).map { $0 != view.votingRegion } ?? false
    }

    /// The step that ends a move, with a switchover or without one; nil while it has to wait. The other rules go on meanwhile, so a primary
    /// that fails is replaced.
    var continueMove: Action? {
        guard let move = view.settings.regions.move, let primary = view.settings.primary, primary.step == .open,
            // After a recovery, the log must first read the old primary's transactions, which may be many.
            !view.settings.isInheriting
        else { return nil }
        guard let server = view.settings[move.server], server.name != primary.server else {
            return .change(.endMove(reason: "the servers have changed"))
        }
        let hasVotes = !isFarFromVotes(server.name)
        let obstacle = hasVotes ? obstacleToMove(from: primary.server, to: server) : "the nodes of its region did not catch up"
        guard let obstacle else { return view.now < move.until ? .change(.beginSwitchover) : .change(.endMove(reason: "it timed out")) }
        let age = Double(view.now + Regions.Move.seconds) - Double(move.until)
        let isOverdue = hasVotes && min(view.stepAge, age) >= Self.moveTimeout
        return isOverdue || view.now >= move.until ? .change(.endMove(reason: obstacle)) : nil
    }

    private func obstacleToMove(from primary: String, to server: RegisteredServer) -> String? {
        guard observed(primary) != nil, view.isReadingBinlog else { return "the leader could not replicate from \(primary)" }
        guard view.bypasses.isEmpty else { return "a bypass was active" }
        // After a recovery, it may still wait for a node of the old cluster. No rule points it at another one during a switchover.
        if let channel = observed(server.name)?.channel, !channel.isConnected || view.sources.lost.contains(channel.source) {
            return "\(server.name) did not replicate from a node"
        }
        let lag = isNear(server.name) && !mustCatchUp(server.name) ? nil : "it did not catch up"
        return (reasonNotToSwitch(to: server) ?? lag).map { "\(server.name) could not be promoted: \($0)" }
    }
}
