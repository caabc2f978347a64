import LogFormat
import MySQLClient
import MySQLWire
import NodeStatus

/// The links with certificates that one node knows of. It finds the certificates on which they depend.
///
/// A file of CAs often has several, such as the company's and the nodes'. So each link is followed to the CA that has signed its certificate.
struct TLSLinks: Equatable {
    /// Kingbus's link to a MySQL server.
    struct Server: Equatable {
        var name: String
        var link: LinkTLS
        /// Nil if it is not verified, or not known.
        var certificate: PeerCertificate?
        /// A registered server has its own alert about its certificate.
        var isRegistered: Bool
    }

    /// A certificate of this node, and a file with which members, proxies or replicas verify it.
    struct Port: Equatable {
        var certificate: String
        var authority: String
    }

    var servers: [Server] = []
    var ports: [Port] = []
    /// The name of one reader for each client certificate.
    var readers: [PeerCertificate: String] = [:]
    /// `--mysql-tls-ca`.
    var readerAuthority: String?
    /// The certificates of the node's options. They have their own alerts.
    var options: [CertificateDates] = []

    /// The files that ``certificates()`` reads.
    var files: [String] {
        let ofServers = servers.flatMap { [$0.link.authority, $0.link.certificate] } + [readerAuthority]
        return Array(Set(ofServers.compactMap(\.self) + ports.flatMap { [$0.certificate, $0.authority] }))
    }

    /// Reads the files. One that is missing is left out: its link then fails, or the file is meant for another host.
    ///
    /// - Returns: each certificate once; the one that ends first is the first.
    func certificates() -> [LinkCertificate] {
        let chains = files.reduce(into: [String: CertificateChain]()) { $0[$1] = CertificateChain(file: $1) }
        var found: [LinkCertificate] = []
        func add(_ name: String, _ summary: CertificateChain.Summary, hint: String) {
            let certificate = LinkCertificate(name, begin: summary.begin, end: summary.end, hint: hint)
            if !found.contains(certificate) { found.append(certificate) }
        }
        func addIssuers(of chain: CertificateChain?, in file: String?) {
            guard let chain, let file, let authorities = chains[file] else { return }
            for issuer in chain.issuers(among: authorities) where !options.contains(where: { $0.file == file && $0.end == issuer.end }) {
                add(
                    "the CA \(issuer.name) in \(file)", issuer,
                    hint: "Add a new CA to that file on all hosts. Then replace the certificates signed by the old CA.")
            }
        }
        for server in servers {
            let presented = server.certificate.flatMap { CertificateChain(bytes: $0.bytes) }
            addIssuers(of: presented, in: server.link.authority)
            if let own = presented?.summaries.first, !server.isRegistered {
                add(
                    "the certificate of the upstream \(server.name)", own,
                    hint: "Replace the ssl_cert and ssl_key files on that server, and run: \(MySQLURL.reloadTLS).")
            }
            guard let file = server.link.certificate, let first = chains[file]?.summaries.min(by: { $0.end < $1.end }) else { continue }
            add("the client certificate \(file) (ssl-cert)", first, hint: "Replace the file on all hosts; new connections use it.")
            addIssuers(of: chains[file], in: server.link.authority)
        }
        for port in ports { addIssuers(of: chains[port.certificate], in: port.authority) }
        for (certificate, reader) in readers.sorted(by: { $0.value < $1.value }) {
            guard let chain = CertificateChain(bytes: certificate.bytes), let own = chain.summaries.first else { continue }
            add(
                "the client certificate \(own.name) of the binlog client \(reader)", own,
                hint: "Replace it on the client's host, and reconnect the client. On a replica, run: STOP REPLICA; START REPLICA.")
            addIssuers(of: chain, in: readerAuthority)
        }
        return found.sorted { $0.end < $1.end }
    }
}
