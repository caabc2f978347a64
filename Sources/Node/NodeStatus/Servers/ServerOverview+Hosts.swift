import LogFormat
import MySQLClient
import NodeFailover

/// Alerts about the setup of a server and its host: connections with weaker TLS than configured, and an unfinished MySQL package upgrade.
extension ServerOverview {
    /// The alert if Kingbus's connection to the server, or the server's replication channel, has weaker TLS than the cluster's settings
    /// require.
    func weakLinkAlert(_ server: RegisteredServer, _ facts: ObservedServer?) -> ServerAlert? {
        var links: [String] = []
        if let wanted = tls.servers, let link = LinkTLS(ofURL: server.url), link.isWeaker(than: wanted) {
            links.append("Kingbus connects to it with \(link) instead of \(wanted)")
        }
        if let wanted = tls.ofReplicas, !isPrimary(server), server.standing == .member, let channel = facts?.channel,
            channel.tls.link.isWeaker(than: channel.tls.raised(to: wanted).link)
        {
            links.append("it replicates with \(channel.tls.link) instead of \(wanted)")
        }
        guard !links.isEmpty else { return nil }
        return ServerAlert(
            code: .weakLink, predicate: "uses weaker TLS than the cluster configuration file specifies: \(links.joined(separator: "; "))",
            hint: "Remove the weaker options from the server's URL in that file. Run kingbus-ctl apply.")
    }

    /// The alert if a package's install script has started MySQL temporarily, and waits for it to shut down.
    func packageUpdateAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard facts.isStartedByPackage else { return nil }
        return ServerAlert(
            code: .packageUpdate, predicate: "was started by a MySQL package upgrade, which is waiting for the server to shut down",
            hint: (isPrimary(server) ? "Run kingbus-ctl switchover. " : "") + Remedy(["SHUTDOWN"]).hint(at: server.name)
                + " The upgrade then continues. Before the next upgrade, run kingbus-ctl maintenance on \(server.name).")
    }
}
