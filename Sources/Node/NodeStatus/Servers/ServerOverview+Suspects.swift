import LogFormat
import MySQLClient
import NodeFailover

/// A server that crashes with non-durable settings, such as `sync_binlog = 0`, can lose rows but keep their GTIDs. It is then *suspect*
/// until an operator re-clones or accepts it.
extension ServerOverview {
    /// The alert about a suspect server, or about a restarted one whose last run the leader has not checked yet.
    func suspectAlert(_ server: RegisteredServer) -> ServerAlert? {
        guard server.mayLackRows(view[server.name].facts) else { return nil }
        guard server.durability == .suspect else {
            return ServerAlert(
                code: .serverSuspect,
                predicate: "restarted after running with non-durable settings, and is not used until Kingbus verifies that it did not crash"
                    + failureSuffix(at: server), hint: "")
        }
        let accept = "If you accept that rows may be missing, run kingbus-ctl servers rejoin \(server.name)."
        let hasCandidate = !decision.candidates(besides: [settings.openPrimary?.name ?? "", server.name]).isEmpty
        let (clone, caveat) = (Self.cloneCommand(server), cloneCaveat(for: server))
        // A suspect server cannot be a donor. If the primary is suspect, too, and there is no candidate, a replica's clone has to wait.
        let suspectPrimary = settings.openPrimary.flatMap { $0.durability == .suspect && !hasCandidate ? $0.name : nil }
        let delay = view[server.name].facts?.channel?.delaySeconds ?? 0
        let hint =
            if !isPrimary(server) {
                (suspectPrimary.map { "First resolve the suspect primary \($0), because there is no server to clone from. " } ?? "")
                    + (delay > 0 ? "Stop replication on this server, and set SOURCE_DELAY = 0 until it is re-cloned. " : "")
                    + "Run \(clone).\(caveat) \(accept)"
            } else if hasCandidate {
                "Promote another server with kingbus-ctl failover. Then run \(clone).\(caveat) \(accept)"
            } else {
                "No other server can be promoted now, so you cannot re-clone it with \(clone) yet. \(accept)"
            }
        return ServerAlert(code: .serverSuspect, predicate: "is suspect: \(Durability.suspicion)", hint: hint)
    }
}
