import Foundation
import Synchronization
import TestSupport
import Testing

/// A real HAProxy on the machine of the clients. It stops when the last reference is released.
///
/// It has the configuration of `Tests/Fixtures/haproxy.cfg`. `HAProxyConfigurationTests` shows that `export --haproxy` prints the same.
final class HAProxy: Sendable {
    static let program = "/usr/sbin/haproxy"
    private static let installed = Task {
        if !FileManager.default.isExecutableFile(atPath: program) {
            _ = try? await Command.succeed("\(Repository.root)/scripts/install", ["balancer"], within: .seconds(600))
        }
        return FileManager.default.isExecutableFile(atPath: program)
    }

    /// Where clients write.
    let primaryPort = FreePort.next()
    /// Where clients read.
    let replicasPort = FreePort.next()
    /// The last one has taken the ports over from the others.
    private let processes = Mutex<[ChildProcess]>([])
    private let space: NetworkNamespace?
    private let folder: TemporaryFolder

    /// Whether it is installed, or its package can be installed.
    static var isAvailable: Bool { get async { await installed.value } }

    /// What `export --haproxy` prints for the cluster of the quick start.
    static func exportedConfiguration() throws -> String {
        try String(contentsOfFile: Repository.root + "/Tests/Fixtures/haproxy.cfg", encoding: .utf8)
    }

    /// Starts it, and waits until it connects clients to the primary.
    static func start(for site: Site) async throws -> HAProxy {
        let balancer = try HAProxy(site, site.layout == .loopback ? try await CertificateFolder() : nil)
        do {
            try await eventually("HAProxy to lead to the primary, or to end") {
                if !balancer.isRunning { return true }
                return try await site.query("SELECT @@read_only", through: balancer.primaryPort, as: "app", within: .seconds(60)).rows
                    == [["0"]]
            }
        } catch { throw CommandFailed(description: "\(error): \(balancer.log)") }
        guard balancer.isRunning else { throw CommandFailed(description: "HAProxy does not start: \(balancer.log)") }
        return balancer
    }

    /// What it has logged, such as each server that has gone up or down.
    var log: String { processes.withLock { $0.indices }.map { folder.text("log\($0)") }.joined() }

    private var isRunning: Bool { processes.withLock { $0.last?.isRunning == true } }

    /// Starts a new process. As with `systemctl reload`, the former one keeps its connections, and accepts no new ones.
    func reload() throws {
        try processes.withLock { processes in
            let (executable, arguments) = NetworkNamespace.command(
                Self.program, ["-db", "-f", folder.path("haproxy.cfg")] + (processes.last.map { ["-sf", "\($0.pid)"] } ?? []), in: space)
            let log = folder.path("log\(processes.count)")
            processes.append(try ChildProcess(executable, arguments, standardOutput: log, standardError: log))
        }
    }

    /// The exported configuration needs TLS, but the admin ports of the tests' nodes have none.
    ///
    /// - Parameter certificates: with them, HAProxy itself adds TLS in front of each node. That front would accept connections for a dead node, and
    ///   HAProxy would not try the next one. So sites in which nodes fail give nil, and their checks use no TLS.
    private init(_ site: Site, _ certificates: CertificateFolder?) throws {
        folder = try TemporaryFolder("haproxy")
        space = site.layout == .hosts ? site.network.outside.space : nil
        let checks = FreePort.next()
        var replacements = [
            "127.0.0.1:8700": "127.0.0.1:\(checks)", "bind :3306": "bind 127.0.0.1:\(primaryPort)",
            "bind :3316": "bind 127.0.0.1:\(replicasPort)",
        ]
        let tls = " ssl verify required ca-file "
        replacements[tls + "/etc/haproxy/kingbus.pem"] = certificates == nil ? "" : tls + folder.path("ca.pem")
        // The file has three servers.
        var configuration = try HAProxy.exportedConfiguration()
        if site.names.count < 3 { configuration.replace(/\ *(use-)?server db3.*\n/, with: "") }
        for name in site.names { replacements["\(name):3306"] = "\(site.address(of: name)):\(site[name].port)" }
        for (number, node) in zip(1..., site.cluster.nodes) {
            replacements["kb\(number):8707"] = "\(node.address):\(node.adminPort)"
            guard let certificates else { continue }
            let port = FreePort.next()
            replacements["kb\(number):8707"] = "127.0.0.1:\(port)"
            let files = certificates.flags(node.name).filter { $0.hasPrefix("/") }
            let texts = try files.map { try String(contentsOfFile: $0, encoding: .utf8) }
            let certificate = try folder.write(texts[0] + texts[1], to: "\(node.name).pem")
            _ = try folder.write(texts[2], to: "ca.pem")
            configuration += """

                listen \(node.name)
                    bind 127.0.0.1:\(port) ssl crt \(certificate)
                    server \(node.name) 127.0.0.1:\(node.adminPort)

                """
        }
        for (text, replacement) in replacements {
            guard configuration.contains(text) else {
                throw CommandFailed(description: "Tests/Fixtures/haproxy.cfg does not configure \(text)")
            }
            configuration = configuration.replacing(text, with: replacement)
        }
        _ = try folder.write(configuration, to: "haproxy.cfg")
        try reload()
    }
}

extension Trait where Self == ConditionTrait {
    static var needsHAProxy: Self { .enabled("needs the package haproxy") { await HAProxy.isAvailable } }
}
