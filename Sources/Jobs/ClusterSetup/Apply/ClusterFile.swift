import ClusterAPI
import Common
import Glibc
import Job
import LogFormat
import MySQLWire
import Terminal
import YAML

/// The file that describes a cluster, for `apply`. It has no secrets, only the names of files, and never says which server is the primary.
///
/// What it leaves out is nil, and stays as it is in the cluster.
package struct ClusterFile {
    struct User {
        var name: String
        var passwordFile: String?
        var definitions = false
    }

    /// Reads the options of `archive set`, which are the keys of the archive here.
    package typealias ArchiveParser = ([String]) throws(ToolError) -> ArchiveSetup

    private typealias Problem = YAMLNode.Problem
    package static let defaultAdminPort: UInt16 = 8707
    /// The file in the cluster's directory that has the key of its archive.
    package static let archiveKeyName: String = "archive.key"

    package private(set) var name: String = ""
    /// The admin addresses, the token, the authority, and the files with passwords.
    package private(set) var access: ClusterAccess = ClusterAccess(endpoints: [])
    private(set) var retention = RetentionChange()
    private(set) var encryption: EncryptionSettings.Mode?
    private(set) var servers: [(addition: ServerAddition, passwordFile: String?)]?
    private(set) var isAutomatic: Bool?
    private(set) var policy = FailoverSettingsChange()
    private(set) var rowPolicy: RowRecord.Policy?
    /// Empty for `regions: off`.
    private(set) var regions: Regions?
    private(set) var archive: ArchiveSetup?
    private(set) var users: [User]?
    /// `repl`, with the file of its password that `init` has made. Nil if that file is missing.
    private(set) var userOfFolder: User?
    package private(set) var tls: TLSSettings?
    /// The file with the archive's key: `key-file`, or else the one that `init` writes. This host may not have it.
    package var archiveKeyFile: String { archive?.keyFile ?? folder + Self.archiveKeyName }
    /// From where it was read.
    package let path: String
    /// Relative paths begin here.
    private let folder: String
    /// Nil if the reader does not need the archive.
    private let parseArchive: ArchiveParser?

    /// - Throws: with the line and the cause.
    package init(reading path: String, parseArchive: ArchiveParser?) throws(ToolError) {
        let text: String?
        do throws(ToolError) { text = try TextFile.read(path) } catch { throw ToolError(.usage, "\(error)") }
        guard let text else {
            throw ToolError(.usage, "\(path) does not exist", hint: "create it with kingbus-ctl init or kingbus-ctl export")
        }
        try self.init(parsing: text, path: path, parseArchive: parseArchive)
    }

    package init(parsing text: String, path: String, parseArchive: ArchiveParser?) throws(ToolError) {
        (self.path, self.parseArchive) = (path, parseArchive)
        self.folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
        do throws(Problem) { try read(try YAMLNode(parsing: text)) } catch {
            throw ToolError(.usage, "\(path), line \(error.line): \(error.reason.onOneLine)")
        }
        guard !name.isEmpty, !access.endpoints.isEmpty else {
            throw ToolError(.usage, "\(path) has no key \(name.isEmpty ? "cluster" : "nodes")", hint: "see kingbus-ctl apply --help")
        }
        // The names that init gives these files.
        let folder = self.folder
        func beside(_ name: String) -> String? { Glibc.access(folder + name, F_OK) == 0 ? folder + name : nil }
        access.tokenFile = access.tokenFile ?? beside("token") ?? beside("read-token")
        access.authority = access.authority ?? beside("ca.pem")
        userOfFolder = beside(NodeBundle.File.replicaPassword.rawValue).map { User(name: ClusterAccess.replicaUser, passwordFile: $0) }
        access.replicaPasswordFile = users?.first { $0.name == ClusterAccess.replicaUser }?.passwordFile
    }

    /// The users that the cluster has according to this file and its folder, with the files of their passwords.
    package var readers: [(name: String, passwordFile: String?)] {
        let known = users.flatMap { $0.isEmpty ? nil : $0 } ?? [userOfFolder].compactMap(\.self)
        return known.map { ($0.name, $0.passwordFile ?? ($0.name == userOfFolder?.name ? userOfFolder?.passwordFile : nil)) }
    }

    /// The servers with Kingbus's login, for a command that cannot ask a node.
    ///
    /// - Parameter passwordFile: replaces those of the file.
    package func logins(passwordFile: String?) -> [BypassJob.Login] {
        (servers ?? []).compactMap { addition, file in
            (try? MySQLURL(parsing: addition.url)).map {
                BypassJob.Login(
                    name: addition.name, url: $0.completed(by: tls?.servers), passwordFile: passwordFile ?? file ?? access.passwordFile,
                    isCandidate: addition.priority?.value != 0)
            }
        }
    }

    /// Each account of Kingbus at a server, with the file of its password.
    package var passwordFiles: [(user: String, path: String)] {
        logins(passwordFile: nil).compactMap { login in login.passwordFile.map { (login.url.user, $0) } }
    }

    private mutating func read(_ root: YAMLNode) throws(Problem) {
        let keys = [
            "cluster", "nodes", "token-file", "tls-ca", "retain-bytes", "retain-age", "segment-size", "encryption", "password-file",
            "servers", "regions", "failover", "target-lag", "compare-rows", "archive", "users", "tls",
        ]
        for (key, node) in try root.settings(keys) {
            switch key {
            case "cluster": name = try node.parsed(key, "a name with \(ClusterSettings.nameRule)") { ClusterSettings.isName($0) ? $0 : nil }
            case "nodes": access.endpoints = try Self.readNodes(node)
            case "token-file": access.tokenFile = try resolved(node, key)
            case "tls-ca": access.authority = try resolved(node, key)
            case "password-file": access.passwordFile = try resolved(node, key)
            case "retain-bytes": retention.retainBytes = try node.limit(key, Self.size)
            case "retain-age": retention.retainAge = try node.limit(key, Self.age)
            case "segment-size": retention.segmentSize = try node.parsed(key, Self.size.wanted, Self.size.parse)
            case "encryption": encryption = try node.parsed(key, "auto, on or off") { EncryptionSettings.Mode(parsing: $0.lowercased()) }
            case "servers": servers = try readServers(node)
            case "regions": regions = try Self.readRegions(node)
            case "failover": try readFailover(node)
            case "target-lag":
                policy.targetLag = try node.limit(key, Self.age)
                try checkPolicy(after: key, in: node.line)
            case "compare-rows": rowPolicy = try Self.readRowPolicy(node)
            case "archive": try readArchive(node)
            case "tls": tls = try Self.readTLS(node)
            default: users = try readUsers(node)
            }
        }
    }

    // A number without a unit would keep almost nothing of the log.
    private static let size: YAMLNode.Kind<ByteAmount> = (
        "a size of at least 1MiB, such as 400GiB",
        { QuantityText.bytes($0).flatMap { $0 < ByteAmount.smallestLikely ? nil : ByteAmount(count: $0) } }
    )
    private static let age: YAMLNode.Kind<AgeAmount> = (
        "a duration such as 30s, 12h or 7d", { QuantityText.seconds($0).map(AgeAmount.init) }
    )

    /// The nodes of a cluster configuration file, even if its other keys have mistakes. Nil for any other file.
    static func nodes(in path: String) -> [String]? {
        guard let text = try? TextFile.read(path), case .mapping(let entries)? = (try? YAMLNode(parsing: text))?.content,
            entries.contains(where: { $0.key == "cluster" }), let nodes = entries.first(where: { $0.key == "nodes" })
        else { return nil }
        return (try? readNodes(nodes.value)).flatMap { $0.isEmpty ? nil : $0 }
    }

    private static func readNodes(_ node: YAMLNode) throws(Problem) -> [String] {
        try node.items("nodes", example: "[kb1, kb2, kb3]").map { (item) throws(Problem) in
            try item.parsed("nodes", "HOST, HOST:PORT or a URL", endpoint)
        }
    }

    private static func endpoint(_ text: String) -> String? {
        if text.contains("://") { return (try? AdminClient.endpoints(parsing: text))?.first }
        return HostPort(parsing: text, defaultPort: defaultAdminPort).flatMap { try? AdminClient.endpoints(parsing: "https://\($0)").first }
    }

    private func resolved(_ node: YAMLNode, _ key: String) throws(Problem) -> String {
        let path = try node.parsed(key, "a file path") { $0 }
        if path.hasPrefix("~/") { return (Environment()["HOME"] ?? "") + path.dropFirst() }
        return path.hasPrefix("/") ? path : folder + path
    }

    private func readServers(_ node: YAMLNode) throws(Problem) -> [(addition: ServerAddition, passwordFile: String?)] {
        var servers: [(addition: ServerAddition, passwordFile: String?)] = []
        for (name, node) in try node.named("servers", example: "db1: mysql://kingbus@db1") {
            guard RegisteredServer.isName(name), name.first != "." else {
                throw Problem(node.line, "a server's name must have \(RegisteredServer.nameRule)")
            }
            var (addition, file) = (ServerAddition(name: name, url: "", priority: RegisteredServer.defaultPriority), String?.none)
            addition.zone = ""
            for (key, node) in try node.settings(["url", "priority", "zone", "password-file"], short: "url") {
                switch key {
                case "url":
                    let url = try node.parsed(key, "a URL like mysql://kingbus@db1:3306") {
                        (try? MySQLURL(parsing: $0)).flatMap { $0.user.isEmpty ? nil : $0 }
                    }
                    guard url.password == nil else { throw Problem(node.line, "passwords are not allowed in this file; use password-file") }
                    addition.url = url.withoutPassword
                case "priority": addition.priority = WholeNumber(try node.parsed(key, "a whole number") { UInt64($0) })
                case "zone":
                    addition.zone = try node.parsed(key, "a name with \(RegisteredServer.nameRule)") {
                        RegisteredServer.isName($0) ? $0 : nil
                    }
                default: file = try resolved(node, key)
                }
            }
            guard !addition.url.isEmpty else { throw Problem(node.line, "\(name) has no url") }
            if let same = servers.first(where: { $0.addition.url == addition.url }) {
                throw Problem(node.line, "\(name) has the same URL as \(same.addition.name)")
            }
            servers.append((addition, file))
        }
        return servers
    }

    private static func readRegions(_ node: YAMLNode) throws(Problem) -> Regions {
        var regions = Regions()
        guard node.content != .text("off") else { return regions }
        for (region, list) in try node.named("regions", example: "east: [kb1, kb2, kb3, db1, db2]") {
            let example = "[kb4, db3]"
            let names = try list.items("a region", example: example).map { (item) throws(Problem) in
                try item.parsed("a region", "a list such as \(example)") { $0 }
            }
            regions.names[region] = Set(names)
        }
        if let problem = regions.isEmpty ? "regions must have two regions, or be off" : regions.problem {
            throw Problem(node.line, problem)
        }
        return regions
    }

    private mutating func readFailover(_ node: YAMLNode) throws(Problem) {
        let keys = ["mode", "detect-after", "refused-after", "stuck-after", "max-per-hour", "enable-events", "cross-zones"]
        for (key, node) in try node.settings(keys, short: "mode") {
            switch key {
            case "mode": isAutomatic = try node.parsed("failover", "auto or manual") { ["auto": true, "manual": false][$0.lowercased()] }
            case "detect-after": policy.detectAfter = try node.parsed(key, Self.age.wanted, Self.age.parse)
            case "refused-after":
                policy.refusedAfter = try node.limit(key, ("a duration such as 300ms or 2s", { ShortAgeAmount(parsing: $0) }))
            case "stuck-after": policy.stuckAfter = try node.limit(key, Self.age)
            case "max-per-hour": policy.maxPerHour = WholeNumber(try node.parsed(key, "a whole number") { UInt64($0) })
            case "enable-events": policy.enableEvents = try node.flag(key)
            default: policy.crossZones = try node.flag(key)
            }
            try checkPolicy(after: key, in: node.line)
        }
    }

    private func checkPolicy(after key: String, in line: Int) throws(Problem) {
        _ = try policy.applied(to: FailoverPolicy()) { (value, _, range, unit) throws(Problem) in
            guard range.contains(value) else {
                throw Problem(line, "\(key) must be from \(range.lowerBound) to \(range.upperBound)\(unit)")
            }
            return value
        }
    }

    private static func readRowPolicy(_ node: YAMLNode) throws(Problem) -> RowRecord.Policy {
        let words: [String: UInt64] = ["on": RowRecord.Policy.defaultPercent, "off": 0]
        var policy = RowRecord.Policy()
        for (key, value) in try node.settings(["share", "skip"], short: "share") {
            if key == "share" {
                policy.percent = try value.parsed(value == node ? "compare-rows" : key, "on, off, or a share from 1% to 100%") { text in
                    let percent = text.hasSuffix("%") ? UInt64(text.dropLast()) : nil
                    return words[text.lowercased()] ?? percent.flatMap { (1...100).contains($0) ? $0 : nil }
                }
                continue
            }
            let example = "[shop.cache, scratch.*]"
            for item in try value.items(key, example: example) {
                policy.skip.append(try item.parsed(key, "a list such as \(example)") { $0 })
                if let problem = policy.problem { throw Problem(item.line, problem) }
            }
        }
        return policy
    }

    /// The options are those of a URL. `replicas` has those that differ at the MySQL servers.
    private static func readTLS(_ node: YAMLNode) throws(Problem) -> TLSSettings {
        let names = ["ssl-mode", "ssl-ca", "ssl-cert", "ssl-key"]
        func link(_ entries: [(String, YAMLNode)], line: Int) throws(Problem) -> LinkTLS? {
            var options: [String: String] = [:]
            for (key, node) in entries where names.contains(key) {
                let isMode = key == "ssl-mode"
                options[key] = try node.parsed(key, isMode ? "required, verify-ca or verify-identity" : "an absolute path") {
                    (isMode ? ["required", "verify-ca", "verify-identity"].contains($0) : $0.hasPrefix("/")) ? $0 : nil
                }
            }
            guard !options.isEmpty else { return nil }
            let mode = options["ssl-mode"].flatMap(MySQLURL.SSLMode.init) ?? (options["ssl-ca"] == nil ? .required : .verifyCA)
            let link = LinkTLS(mode: mode, authority: options["ssl-ca"], certificate: options["ssl-cert"], key: options["ssl-key"])
            guard (link.certificate == nil) == (link.key == nil) else { throw Problem(line, "ssl-cert and ssl-key must be set together") }
            guard link.isVerified == (link.authority != nil) else {
                throw Problem(
                    line, link.isVerified ? "ssl-mode \(mode.rawValue) requires ssl-ca" : "ssl-ca cannot be used with ssl-mode required")
            }
            return link
        }
        let entries = try node.settings(names + ["replicas", "readers"])
        var tls = TLSSettings(servers: try link(entries, line: node.line))
        tls.replicas = tls.servers
        for (key, node) in entries {
            if key == "replicas" { tls.replicas = try link(entries + node.settings(names), line: node.line) }
            if key == "readers" {
                tls.isRequired = try node.parsed(key, "required or optional") { ["required": true, "optional": false][$0.lowercased()] }
                tls.isOptional = !tls.isRequired
            }
        }
        return tls
    }

    /// The keys are the options of `archive set`.
    private mutating func readArchive(_ node: YAMLNode) throws(Problem) {
        guard let parseArchive else { return }
        let keys = [
            "url", "key-file", "credentials-file", "interval", "retain-bytes", "retain-age", "when-full", "check-rate", "insecure",
            "no-encryption",
        ]
        var arguments: [String] = []
        for (key, node) in try node.settings(keys, short: "url") {
            switch key {
            case "url":
                arguments.append(try node.parsed(key, "s3://BUCKET/PREFIX or file:///DIRECTORY") { $0.contains("://") ? $0 : nil })
            case "insecure", "no-encryption": if try node.flag(key) { arguments.append("--\(key)") }
            case "key-file", "credentials-file": arguments.append("--\(key)=\(try resolved(node, key))")
            case "retain-bytes" where try node.limit(key, Self.size).amount == nil: arguments.append("--\(key)=none")
            default: arguments.append("--\(key)=\(try node.parsed(key, "a value") { $0 })")
            }
            do { archive = try parseArchive(arguments) } catch {
                throw Problem(node.line, error.message.replacing("--", with: ""))
            }
        }
        guard archive?.url != nil else { throw Problem(node.line, "the archive has no url") }
    }

    private func readUsers(_ node: YAMLNode) throws(Problem) -> [User] {
        let entries = try node.named("users", example: "cdc: {password-file: cdc.password}")
        guard entries.count <= ClusterSettings.maxUsers else {
            throw Problem(node.line, "a cluster can have at most \(ClusterSettings.maxUsers) users")
        }
        return try entries.map { (name, node) throws(Problem) in
            var user = User(name: name)
            for (key, node) in try node.settings(["password-file", "definitions"]) {
                if key == "definitions" { user.definitions = try node.flag(key) } else { user.passwordFile = try resolved(node, key) }
            }
            return user
        }
    }
}

/// Reads values, with errors that say what is wanted.
extension YAMLNode {
    fileprivate typealias Kind<Value> = (wanted: String, parse: @Sendable (String) -> Value?)

    fileprivate func named(_ key: String, example: String) throws(Problem) -> [(String, YAMLNode)] {
        if case .mapping(let entries) = content { return entries.map { ($0.key, $0.value) } }
        guard content == .text("") else { throw Problem(line, "\(key) must have entries such as \(example)") }
        return []
    }

    /// - Parameter short: the key whose value may stand in place of the mapping.
    fileprivate func settings(_ keys: [String], short: String? = nil) throws(Problem) -> [(String, YAMLNode)] {
        if let short, case .text = content { return [(short, self)] }
        let entries = try named("this section", example: "\(keys[0]): …")
        for (key, node) in entries where !keys.contains(key) {
            let name = key.wholeMatch(of: /[\w-]{1,40}/) == nil ? "the key" : key
            throw Problem(
                node.line,
                "\(name) is not a valid setting here\(Similarity.question(key.lowercased(), among: keys)); "
                    + "valid settings: \(keys.joined(separator: ", "))"
            )
        }
        return entries
    }

    /// A list, or values with commas between them.
    fileprivate func items(_ key: String, example: String) throws(Problem) -> [YAMLNode] {
        if case .list(let items) = content { return items }
        return try parsed(key, "a list such as \(example)") {
            $0.split { $0 == "," || $0 == " " }.map { YAMLNode(.text(String($0)), line: line) }
        }
    }

    fileprivate func parsed<Value>(_ key: String, _ wanted: String, _ parse: (String) -> Value?) throws(Problem) -> Value {
        guard case .text(let text) = content, !text.isEmpty, let value = parse(text) else {
            throw Problem(line, "\(key) must be \(wanted)")
        }
        return value
    }

    fileprivate func limit<Amount>(_ key: String, _ kind: Kind<Amount>) throws(Problem) -> Limit<Amount> {
        try parsed(key, "\(kind.wanted), or none") { ["none", "never"].contains($0) ? .unlimited : kind.parse($0).map(Limit.at) }
    }

    fileprivate func flag(_ key: String) throws(Problem) -> Bool {
        try parsed(key, "true or false") {
            ["true": true, "yes": true, "on": true, "false": false, "no": false, "off": false][$0.lowercased()]
        }
    }
}
