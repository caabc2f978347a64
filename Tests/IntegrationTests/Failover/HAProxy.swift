import Foundation
import TestSupport

/// A real HAProxy with the configuration of `docs/after-failover.md`, on free ports of 127.0.0.1. It stops when the last reference is released.
final class HAProxy: Sendable {
    private static let program = "/usr/sbin/haproxy"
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
    private let process: ChildProcess
    private let folder: TemporaryFolder

    /// Starts it, and waits until it connects clients to the primary.
    ///
    /// - Returns: nil if its package cannot be installed.
    static func start(for servers: Site) async throws -> HAProxy? {
        guard await installed.value else { return nil }
        let balancer = try HAProxy(servers, try await CertificateFolder())
        do {
            try await eventually("HAProxy to lead to the primary, or to end") {
                if !balancer.process.isRunning { return true }
                // Before its first check, HAProxy treats every server as the primary, and connects clients to them in turn.
                for _ in servers.names {
                    guard try await MySQLServer.run("SELECT @@read_only", at: balancer.primaryPort) == [["0"]] else { return false }
                }
                return true
            }
        } catch { throw CommandFailed(description: "\(error): \(balancer.log)") }
        guard balancer.process.isRunning else { throw CommandFailed(description: "HAProxy does not start: \(balancer.log)") }
        return balancer
    }

    private var log: String { folder.text("log") }

    private init(_ servers: Site, _ certificates: CertificateFolder) throws {
        folder = try TemporaryFolder("haproxy")
        let checks = FreePort.next()
        var replacements = [
            "127.0.0.1:8700": "127.0.0.1:\(checks)", "port 8700": "port \(checks)", "bind :3306": "bind 127.0.0.1:\(primaryPort)",
            "bind :3316": "bind 127.0.0.1:\(replicasPort)", "/etc/haproxy/kingbus.pem": folder.path("ca.pem"),
        ]
        for name in servers.names { replacements["\(name):3306"] = "127.0.0.1:\(servers[name].port)" }
        var configuration = try Self.documented()
        // The configuration needs TLS, but the admin ports of these nodes have none. So HAProxy itself adds TLS in front of each node.
        for (number, node) in zip(1..., servers.cluster.nodes) {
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
                throw CommandFailed(description: "docs/after-failover.md does not configure \(text)")
            }
            configuration = configuration.replacing(text, with: replacement)
        }
        process = try ChildProcess(
            Self.program, ["-db", "-f", try folder.write(configuration, to: "haproxy.cfg")], standardOutput: folder.path("log"),
            standardError: folder.path("log"))
    }

    /// The configuration that the manual prints.
    private static func documented() throws -> String {
        let page = try String(contentsOfFile: Repository.root + "/docs/after-failover.md", encoding: .utf8)
        let section = page.components(separatedBy: "**HAProxy**").last?.components(separatedBy: "**ProxySQL**").first ?? ""
        return section.split(separator: "\n", omittingEmptySubsequences: false).filter { $0.isEmpty || $0.hasPrefix("    ") }
            .map { $0.dropFirst(4) + "\n" }.joined()
    }
}
