import Common
import LogFormat
import MySQLClient
import MySQLWire
import NIOPosix
import NodeBase
import NodeConsensus
import NodeFailover
import NodeServing
import NodeStatus
import NodeUpstream
import Synchronization

/// Keeps ``ClusterObserver/linkCertificates`` current. It reads files only after one of them, or a link, has changed.
final class CertificateMonitor: Sendable {
    private let consensus: Consensus
    private let upstream: Upstream
    private let failover: Failover
    private let mysql: MySQLService
    private let reloader: Reloader
    private let observer: ClusterObserver
    private let last = Mutex<(links: TLSLinks, files: FileWatch.States)>((TLSLinks(), [:]))

    init(consensus: Consensus, upstream: Upstream, failover: Failover, mysql: MySQLService, reloader: Reloader, observer: ClusterObserver) {
        self.consensus = consensus
        self.upstream = upstream
        self.failover = failover
        self.mysql = mysql
        self.reloader = reloader
        self.observer = observer
    }

    /// Call this once a second.
    func check() async {
        // This fails only if the node stops.
        try? await NIOThreadPool.singleton.runIfActive { [self] in
            let links = links()
            let files = FileWatch.states(of: links.files)
            guard last.withLock({ exchange(&$0, with: (links, files)) }) != (links, files) else { return }
            observer.linkCertificates.set(links.certificates())
        }
    }

    private func links() -> TLSLinks {
        let (settings, configuration) = (consensus.committed.snapshot.state.settings, reloader.configuration)
        var links = TLSLinks(
            servers: servers(settings), readerAuthority: configuration.mysqlAuthority, options: observer.certificates.value)
        let ofReplicas = settings.tls.replicas.flatMap { $0.isVerified ? $0.authority : nil }
        let ports = [
            (configuration.peerTLS?.certificate, configuration.peerTLS?.authority),
            (configuration.adminTLS?.certificate, configuration.adminAuthority), (configuration.mysqlTLS?.certificate, ofReplicas),
        ]
        for case (let certificate?, let authority?) in ports { links.ports.append(.init(certificate: certificate, authority: authority)) }
        guard links.readerAuthority != nil else { return links }
        for connection in mysql.registry.connections where connection.isDumping {
            guard let certificate = connection.certificate else { continue }
            let registered = settings.failover.servers.first { $0.serverUUID == connection.serverUUID }
            let name = registered?.name ?? "\(connection.user) at \(connection.address)"
            links.readers[certificate] = min(name, links.readers[certificate] ?? name)
        }
        return links
    }

    private func servers(_ settings: ClusterSettings) -> [TLSLinks.Server] {
        guard settings.failover.servers.isEmpty else {
            let answers = failover.monitor.lastResponses
            return settings.failover.servers.compactMap { server in
                LinkTLS(ofURL: server.url).map {
                    TLSLinks.Server(name: server.name, link: $0, certificate: answers[server.name]?.facts.certificate, isRegistered: true)
                }
            }
        }
        let certificates = consensus.currentRole.isLeader ? upstream.certificates : [:]
        return settings.upstream.urls.compactMap { try? MySQLURL(parsing: $0) }.map { url in
            let (name, link) = (HostPort(host: url.host, port: url.port).description, LinkTLS(of: url))
            return TLSLinks.Server(name: name, link: link, certificate: link.isVerified ? certificates[name] : nil, isRegistered: false)
        }
    }
}
