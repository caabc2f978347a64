import ClusterAPI
import LogFormat
import MySQLClient
import MySQLWire
import NodeFailover

/// Alerts about the TLS of the registered servers: weak connections, expiring certificates, and replicas that cannot connect.
extension ServerOverview {
    /// The alert if Kingbus's connection to the server, or its replication channel, has weaker TLS than the cluster's settings require.
    func weakLinkAlert(_ server: RegisteredServer) -> ServerAlert? {
        var links: [String] = []
        if let wanted = tls.servers, let link = LinkTLS(ofURL: server.url), link.isWeaker(than: wanted) {
            links.append("Kingbus connects to it with \(link) instead of \(wanted)")
        }
        if let wanted = tls.ofReplicas, !isPrimary(server), server.standing == .member, let channel = view[server.name].facts?.channel,
            channel.tls.link.isWeaker(than: channel.tls.raised(to: wanted).link)
        {
            links.append("it replicates with \(channel.tls.link) instead of \(wanted)")
        }
        guard !links.isEmpty else { return nil }
        return ServerAlert(
            code: .weakLink, predicate: "uses weaker TLS than the cluster configuration file specifies: \(links.joined(separator: "; "))",
            hint: "Remove the weaker options from the server's URL in that file. Run kingbus-ctl apply.")
    }

    /// Open connections outlive a certificate. Without this alert, its expiry would show only at the next login, possibly in a failover.
    func certificateAlert(_ server: RegisteredServer, _ facts: ObservedServer) -> ServerAlert? {
        guard let certificate = facts.certificate,
            let expiry = CertificateDates.expiry(from: certificate.begin, to: certificate.end, at: Int64(clamping: view.now))
        else { return nil }
        return ServerAlert(
            code: .certificateExpires,
            predicate: "has a certificate that \(expiry); without a valid certificate, Kingbus cannot log in to it during a failover",
            hint: "Replace the ssl_cert and ssl_key files. " + Remedy([MySQLURL.reloadTLS]).hint(at: server.name),
            variant: Int64(clamping: view.now) < certificate.end ? nil : .expired)
    }

    /// The alert if a replica cannot connect to the nodes because of a TLS error. MySQL reports the same error for a missing file, an
    /// unknown CA and an expired certificate, so the hint names each file that the channel uses.
    func replicationTLSAlert(_ channel: ReplicationChannel) -> ServerAlert? {
        guard channel.hasTLSError, !channel.isConnected, channel.applierError.isEmpty else { return nil }
        let link = channel.tls.link
        let checks = [
            link.authority.map { "Check that \($0) on the server's host contains a valid CA for the nodes' certificates." },
            link.certificate.map { "Renew the client certificate \($0) on the server's host if it has expired." },
        ].compactMap(\.self)
        guard !checks.isEmpty else { return nil }
        return ServerAlert(
            code: .serverReplication, predicate: "is not receiving transactions: \(channel.error)",
            hint: checks.joined(separator: " ") + " Then run on that server: STOP REPLICA; START REPLICA.")
    }
}
