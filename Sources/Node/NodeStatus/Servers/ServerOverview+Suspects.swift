import LogFormat
import MySQLClient
import NodeFailover

/// The alert about a server that may lack rows after a crash without syncs.
extension ServerOverview {
    func suspect(_ server: RegisteredServer) -> ServerAlert? {
        guard server.mayLackRows(view[server.name].facts) else { return nil }
        guard server.durability == .suspect else {
            return ServerAlert(
                code: .serverSuspect,
                predicate: "has restarted after a run without syncs, and is not used until Kingbus knows that it has not crashed"
                    + failure(at: server), hint: "")
        }
        let accept = "If you accept that rows may be missing, run kingbus-ctl servers rejoin \(server.name)."
        let hasCandidate = !decision.candidates(besides: [settings.openPrimary?.name ?? "", server.name]).isEmpty
        let hint: String
        if isPrimary(server) {
            hint =
                hasCandidate
                ? "Make another server the primary with kingbus-ctl failover. Run \(Self.clone(server)). \(accept)"
                : "No other server can take its place now, which \(Self.clone(server)) needs. \(accept)"
        } else {
            let primary = settings.openPrimary.flatMap { $0.durability == .suspect && !hasCandidate ? $0.name : nil }
            let delay = view[server.name].facts?.channel?.delaySeconds ?? 0
            hint =
                (primary.map { "First decide about the primary \($0), because no server can give a copy. " } ?? "")
                + (delay > 0 ? "Stop its replication, and set SOURCE_DELAY = 0 there until it has a copy. " : "")
                + "Run \(Self.clone(server)). \(accept)"
        }
        return ServerAlert(code: .serverSuspect, predicate: "is suspect: \(Durability.suspicion)", hint: hint)
    }
}
