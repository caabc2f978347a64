import Foundation
import TestSupport

/// Certificates for three nodes and their authority, made with the commands of `docs/reference/by-hand.md`. They are removed with the last reference.
final class CertificateFolder: Sendable {
    private let folder: TemporaryFolder

    init() async throws {
        folder = try TemporaryFolder("certificates")
        try await make()
    }

    /// Makes new ones of another authority.
    func make() async throws {
        let page = try String(contentsOfFile: Repository.root + "/docs/reference/by-hand.md", encoding: .utf8)
        let section = page.components(separatedBy: "\n\n").filter { $0.contains("openssl req") }
        guard section.count == 1 else {
            throw CommandFailed(description: "docs/reference/by-hand.md makes certificates in \(section.count) places, not one")
        }
        let script = "cd '\(folder.path)'\n" + section[0]
        try await Command.succeed("/bin/sh", ["-ec", script])
    }

    /// The flags of a node.
    func flags(_ name: String) -> [String] {
        [
            "--peer-tls-cert", folder.path("\(name).pem"), "--peer-tls-key", folder.path("\(name).key"),
            "--peer-tls-ca", folder.path("ca.pem"),
        ]
    }

    /// Copies a node's certificate and key into another folder, where they replace the node's files. The certificate of the authority there stays.
    func replace(_ name: String, in other: CertificateFolder) throws {
        for file in ["\(name).pem", "\(name).key"] {
            _ = try other.folder.write(String(contentsOfFile: folder.path(file), encoding: .utf8), to: file)
        }
    }
}
