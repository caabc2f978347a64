import Common

/// All that one machine needs to run its node, a proxy, or the commands around a MySQL server. `kingbus-ctl init` writes it as JSON, and `kingbus-node install` unpacks it.
package struct NodeBundle: Codable, Hashable, Sendable {
    /// The only format that this release reads.
    package static let currentFormat: Int = 1
    /// The folder below which each cluster has one with its name.
    package static let folder: String = "/etc/kingbus"

    package var format: Int = currentFormat
    package var cluster: String
    /// The node's options that are not paths, by their names without dashes. Empty for a machine without a node.
    package var options: [String: String]
    /// The admin addresses of all nodes.
    package var admin: [String]
    /// The content of each ``File``, by its name.
    package var files: [String: String]
    /// The ``fingerprints`` that earlier bundles had, and this one does not. Bundles of release 0.6.0 have none.
    package private(set) var former: [String]?

    package enum File: String, CaseIterable, Sendable {
        case secret, token
        case authority = "ca.pem"
        case certificate = "node.pem"
        case key = "node.key"
        /// Only bundles before release 0.8.0 have it.
        case replicaPassword = "repl.password"
        case readToken = "read-token"
    }

    /// Whether it is for a machine without a node. It has no secret but one token.
    package var isForClient: Bool { options.isEmpty }

    /// The token for the commands on its machine.
    package var token: File { self[.token] == nil ? .readToken : .token }

    /// As in `ctl.yaml`.
    package var addresses: String { admin.joined(separator: ",") }

    package subscript(_ file: File) -> String? { files[file.rawValue] }

    /// The files without which it is incomplete. The bundles of release 0.6.0 have no read token.
    package var requiredFiles: [File] { isForClient ? [.authority, token] : [.secret, .token, .authority, .certificate, .key] }

    package init(cluster: String, options: [String: String], admin: [String], files: [File: String]) {
        (self.cluster, self.options, self.admin) = (cluster, options, admin)
        self.files = Dictionary(uniqueKeysWithValues: files.map { ($0.key.rawValue, $0.value) })
    }

    /// The end of a hint for a login of `repl` that a node has refused. A bundle does not bring that password to its host.
    package static func passwordHint(cluster: String) -> String {
        let name = File.replicaPassword.rawValue
        return "on a node's host, copy \(cluster)/\(name) from the directory created by kingbus-ctl init to \(folder)/\(cluster)/\(name)"
    }

    // MARK: - Former contents

    /// Notes what this bundle replaces.
    package mutating func succeed(_ earlier: [NodeBundle]) {
        let own = fingerprints
        let all = earlier.filter { $0.cluster == cluster }.flatMap {
            $0.fingerprints(of: File.allCases.filter { self[$0] != nil }) + ($0.former ?? [])
        }
        former = Set(all).subtracting(own).sorted()
    }

    /// Whether one of the ``parts(of:in:)`` of a file, or a list of ``addresses``, is from an earlier bundle.
    package func replaces(_ part: String) -> Bool { former?.contains(Self.fingerprint(part)) == true }

    private var fingerprints: [String] { fingerprints(of: File.allCases) }

    /// A password may be one that a person has chosen, so it gets no hash that others could test.
    private func fingerprints(of files: [File]) -> [String] {
        let parts = files.filter { [.secret, .token, .readToken, .authority].contains($0) }.flatMap {
            Self.parts(of: $0, in: self[$0] ?? "")
        }
        return (parts + [addresses]).map(Self.fingerprint)
    }

    private static func fingerprint(_ part: String) -> String {
        let bytes = Array(part.utf8)
        return sha256(bytes.span.bytes).prefix(12).map { String(String(Int($0) + 0x100, radix: 16).dropFirst()) }.joined()
    }

    /// What counts in a file, each with a line end: the certificates of an authority, the lines of a secret, or else the first line.
    package static func parts(of file: File, in text: String) -> [String] {
        guard file != .authority else { return certificates(in: text) }
        let lines = text.split(whereSeparator: \.isNewline).map { "\($0)\n" }
        return file == .secret ? lines : Array(lines.prefix(1))
    }

    /// The certificates in a text in PEM, each with line ends of Unix.
    package static func certificates(in text: String) -> [String] {
        text.matches(of: /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/).map { match in
            match.output.split(whereSeparator: \.isNewline).map { "\($0)\n" }.joined()
        }
    }
}
