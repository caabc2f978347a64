import Archive
import ClusterAPI
import ClusterSetup
import Common
import FoundationEssentials
import Glibc
import LogFormat
import MySQLClient
import NodeBase
import Terminal
import YAML

/// The folder that `init` makes for a cluster.
///
/// Each file is written as a whole, the secrets first and the cluster's file last, and none is replaced. So a run that was killed can be repeated.
struct ClusterFolder {
    /// What `init --renew` can replace.
    enum Secret: String, CaseIterable {
        case token, authority, secret
        case readToken = "read-token"
    }

    let name: String
    let nodes: [NodeAddress]
    /// The folder's path.
    var path: String

    var file: String { "\(path)/\(name).yaml" }
    /// The name of the bundle for the application's machines.
    var clientBundle: String { nodes.contains { $0.name == "client" } ? "client.proxy.bundle" : "client.bundle" }
    /// The same for the machines of MySQL servers that have no node.
    var databaseBundle: String { nodes.contains { $0.name == "database" } ? "database.server.bundle" : "database.bundle" }
    var endpoints: [String] { nodes.map { "https://\($0.admin)" } }
    var authorityChange: AuthorityChange { AuthorityChange(folder: path) }

    /// - Parameter nodes: each as `host` or `host:port`.
    init(name: String, nodes: [String], port: UInt16) throws(ToolError) {
        let addresses = try nodes.map { (text) throws(ToolError) in
            guard let address = HostPort(parsing: text, defaultPort: port), !address.isWildcard,
                address.host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.:".contains($0)) })
            else { throw ToolError(.usage, "'\(text.onOneLine)' is not a valid host", hint: "example: --nodes kb1,kb2,kb3") }
            guard address.port >= NodeAddress.lowestPort else {
                throw ToolError(
                    .usage,
                    "the admin port must be at least \(NodeAddress.lowestPort), "
                        + "because the node's peer and MySQL ports are derived from it")
            }
            return address
        }
        guard !addresses.isEmpty, Set(addresses).count == addresses.count else {
            throw ToolError(.usage, "list each node once, as in --nodes kb1,kb2,kb3")
        }
        guard addresses.count <= Membership.maxMembers else {
            throw ToolError(.usage, "a cluster can have at most \(Membership.maxMembers) nodes", hint: "three or five are usual")
        }
        self.nodes = addresses.compactMap { NodeAddress(admin: $0, among: addresses) }
        (self.name, path) = (name, name)
    }

    /// What a run replaces, besides all bundles.
    struct Renewal {
        var replaced: [Secret] = []
        /// See ``AuthorityChange/prepareRound(isLast:)``.
        var endsAuthorityChange = false
    }

    /// - Parameter renewal: nil to replace nothing.
    func write(renewal: Renewal? = nil) throws(ToolError) {
        if renewal == nil, access(file, F_OK) == 0, try ClusterFile(reading: file).access.endpoints != endpoints {
            throw ToolError(
                .failure, "\(file) already exists and lists different nodes",
                hint: "if that cluster was never started, remove the directory; to change its nodes, edit the file and use --renew")
        }
        do { try writeFiles(renewal) } catch let error as ToolError { throw error } catch {
            throw ToolError(.failure, "\(error)")
        }
    }

    private func writeFiles(_ renewal: Renewal?) throws {
        try TextFile.makeFolder(path, mode: 0o700)
        // A checkout of the folder has no secrets. New ones would not fit the nodes that run.
        let isComplete = access(file, F_OK) == 0 || access("\(path)/ca.pem", F_OK) == 0
        func secret(_ name: String, _ make: () throws -> String) throws -> String {
            guard !isComplete || access("\(path)/\(name)", F_OK) == 0 else {
                throw ToolError(
                    .failure, "\(path)/\(name) is missing, and a new one would not match the cluster",
                    hint: "copy it from the directory that kingbus-ctl init created")
            }
            return try keep(name, make)
        }
        try keep(".gitignore", mode: 0o644) { "*\n!.gitignore\n!\(name).yaml\n!ca.pem\n" }
        var files: [NodeBundle.File: String] = [:]
        for file in [NodeBundle.File.secret, .token] { files[file] = try secret(file.rawValue) { try Sealer.randomText(bytes: 32) + "\n" } }
        func password() throws -> String { try RotateJob.makePassword() + "\n" }
        // No bundle gets it, because it would still read the log after all that --replace knows has been replaced.
        _ = try secret(NodeBundle.File.replicaPassword.rawValue, password)
        let login = try secret("kingbus.password", password)
        if !isComplete {
            // Only for a new cluster. The archive of an existing one may have another key, which this one must not be mistaken for.
            if let key = ArchiveKeys.generated() {
                try keep(ClusterFile.archiveKeyName) { key.keyFile.withBytes { String(decoding: $0, as: UTF8.self) } }
            }
            let made = try Certificate(name: "Kingbus \(name)", extensions: Certificate.authorityExtensions)
            try TextFile.write(made.key, to: "\(path)/ca.key", mode: 0o600)
            try TextFile.write(made.pem, to: "\(path)/ca.pem", mode: 0o644)
        }
        var signer = AuthorityChange.Signer(authority: Certificate(pem: try secret("ca.pem") { "" }, key: try secret("ca.key") { "" }))
        let oldTrust = [NodeBundle.File.authority: signer.authority.pem]
        let earlier = try earlierBundles()
        try checkNodes(after: earlier)
        if renewal?.replaced.contains(.authority) == true { try authorityChange.begin(for: name, after: signer.authority) }
        signer = try authorityChange.prepareRound(isLast: renewal?.endsAuthorityChange == true) ?? signer
        files[.authority] = try secret("ca.pem") { "" }
        let replacesBundles = renewal != nil || access(file, F_OK) != 0
        // A folder of release 0.6.0 has no read token. It is of use only if the nodes get it, too.
        if case let tokenFile = NodeBundle.File.readToken.rawValue, replacesBundles || access("\(path)/\(tokenFile)", F_OK) == 0 {
            files[.readToken] = try keep(tokenFile) { try Sealer.randomText(bytes: 32) + "\n" }
        }
        // The machines have the present files also if their bundles were deleted here.
        let former = earlier + [NodeBundle(cluster: name, options: [:], admin: endpoints, files: files.merging(oldTrust) { $1 })]
        try replace(renewal?.replaced ?? [], in: &files)
        func write(_ name: String, _ make: () throws -> NodeBundle) throws {
            guard replacesBundles || access("\(path)/\(name)", F_OK) != 0 else { return }
            var bundle = try make()
            bundle.succeed(former)
            try TextFile.write(String(decoding: try JSON.encode(bundle), as: UTF8.self) + "\n", to: "\(path)/\(name)", mode: 0o600)
        }
        for (file, token) in [(clientBundle, NodeBundle.File.readToken), (databaseBundle, .token)] where files[token] != nil {
            let own = files.filter { [.authority, token].contains($0.key) }
            try write(file) { NodeBundle(cluster: name, options: [:], admin: endpoints, files: own) }
        }
        for node in nodes { try write("\(node.name).bundle") { try bundle(for: node, files, signer) } }
        try removeBundlesOfFormerNodes()
        try keep("user.sql") { Self.userScript(password: String(login.prefix { !$0.isNewline })) }
        try keep("\(name).yaml", mode: 0o644) { template }
    }

    private var bundleNames: [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []).filter { $0.hasSuffix(".bundle") }
    }

    private func readBundle(_ name: String) throws -> NodeBundle? {
        try TextFile.read("\(path)/\(name)").flatMap { try? JSON.decode(NodeBundle.self, from: Array($0.utf8)) }
    }

    private func earlierBundles() throws -> [NodeBundle] { try bundleNames.compactMap(readBundle) }

    /// Empty nodes that are among themselves would found another cluster with this name.
    private func checkNodes(after earlier: [NodeBundle]) throws {
        guard access(file, F_OK) == 0, !earlier.isEmpty, Set(earlier.flatMap(\.admin)).isDisjoint(with: endpoints) else { return }
        throw ToolError(
            .failure, "\(file) lists none of the previous nodes",
            hint: "keep one previous node in the file, and replace it after the others; "
                + "if the cluster was never started, remove the *.bundle files")
    }

    /// They have secrets, and only the old ones.
    private func removeBundlesOfFormerNodes() throws {
        for file in bundleNames where !nodes.contains(where: { file == "\($0.name).bundle" }) {
            guard let bundle = try readBundle(file), bundle.cluster == name, file == "\(bundle.options["name"] ?? "").bundle" else {
                continue
            }
            unlink("\(path)/\(file)")
        }
    }

    private func replace(_ secrets: [Secret], in files: inout [NodeBundle.File: String]) throws {
        // Backups and the archive need the older secrets.
        guard !secrets.contains(.secret) || NodeBundle.parts(of: .secret, in: files[.secret] ?? "").count < KeyFile.maxKeys else {
            throw ToolError(
                .failure, "\(path)/secret has reached the limit of \(KeyFile.maxKeys) lines",
                hint: "move the last lines to a safe place; only old backups and an old archive need them")
        }
        for file in secrets.compactMap({ NodeBundle.File(rawValue: $0.rawValue) }) {
            let text = try Sealer.randomText(bytes: 32) + "\n" + (file == .secret ? files[file] ?? "" : "")
            try TextFile.write(text, to: "\(path)/\(file.rawValue)", mode: 0o600)
            files[file] = text
        }
    }

    /// The content of a file, which is made if it is missing.
    @discardableResult
    private func keep(_ name: String, mode: mode_t = 0o600, _ make: () throws -> String) throws -> String {
        if let text = try TextFile.read("\(path)/\(name)") { return text }
        let text = try make()
        try TextFile.write(text, to: "\(path)/\(name)", mode: mode)
        return text
    }

    private func bundle(for node: NodeAddress, _ shared: [NodeBundle.File: String], _ signer: AuthorityChange.Signer) throws -> NodeBundle {
        let host = node.admin.host
        let isAddress = host.contains(":") || host.allSatisfy { $0.isNumber || $0 == "." }
        let certificate = try Certificate(
            name: node.name,
            extensions: [
                "basicConstraints": "critical,CA:FALSE", "extendedKeyUsage": "serverAuth,clientAuth", "authorityKeyIdentifier": "keyid",
                "subjectAltName": "\(isAddress ? "IP" : "DNS"):\(host)",
            ], issuer: signer.authority)
        var options = [
            "name": node.name, "cluster-name": name, "mysql-require-user": "true",
            "initial-cluster": nodes.map { "\($0.name)=\($0.peer)" }.joined(separator: ","),
        ]
        for (port, address) in [("peer", node.peer), ("mysql", node.mysql), ("admin", node.admin)] {
            let listening = host == "127.0.0.1" || host == "localhost" ? host : host.contains(":") ? "::" : "0.0.0.0"
            options["\(port)-listen"] = "\(HostPort(host: listening, port: address.port))"
            options["\(port)-advertise"] = "\(address)"
        }
        return NodeBundle(
            cluster: name, options: options, admin: endpoints,
            files: shared.merging([.certificate: certificate.pem + signer.chain, .key: certificate.key]) { $1 })
    }

    private static func userScript(password: String) -> String {
        """
        -- Run this on the primary. The account replicates to the replicas.
        CREATE USER IF NOT EXISTS kingbus IDENTIFIED WITH caching_sha2_password BY \(SQLText.quoted(password)) REQUIRE SSL PASSWORD EXPIRE NEVER
          PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY;
        -- To read the binlog, and to perform failovers and switchovers.
        GRANT REPLICATION SLAVE, REPLICATION CLIENT, PROCESS, RELOAD, SYSTEM_VARIABLES_ADMIN, PERSIST_RO_VARIABLES_ADMIN, CONNECTION_ADMIN,
          REPLICATION_SLAVE_ADMIN, SYSTEM_USER ON *.* TO kingbus;
        -- To install plugins, to rotate this password, and to roll back errant transactions on a former primary. These grants allow
        -- access to all rows and accounts. If you install the plugins yourself and re-clone former primaries, the next two GRANT
        -- statements can be replaced with:
        -- GRANT SELECT ON performance_schema.* TO kingbus;
        GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, TRIGGER, EVENT ON *.* TO kingbus;
        GRANT REPLICATION_APPLIER /*!80300 , TRANSACTION_GTID_TAG */ ON *.* TO kingbus;
        -- To enable scheduled events on a new primary, with their definers. Before MySQL 8.2 this needs SUPER, because a grant of
        -- SET_USER_ID stops the replication to MySQL 8.4.
        SET @kingbus_grant = CONCAT('GRANT ', IF(0 /*!80200 + 1 */, 'SET_ANY_DEFINER', 'SUPER'), ' ON *.* TO kingbus');
        PREPARE kingbus_grant FROM @kingbus_grant;
        EXECUTE kingbus_grant;
        -- For servers add --clone.
        GRANT BACKUP_ADMIN, CLONE_ADMIN ON *.* TO kingbus;
        -- An empty role, needed to fence a former primary while a CREATE USER or GRANT is blocked on it.
        \(Requirement.defaultRole(for: "kingbus").joined(separator: ";\n"));

        """
    }

    private var template: String {
        let hosts = nodes.map {
            $0.admin.port == ClusterFile.defaultAdminPort && !$0.admin.host.contains(":") ? $0.admin.host : "\($0.admin)"
        }
        return """
            # Apply this file with kingbus-ctl apply \(name).yaml. Paths are relative to the directory of this file.
            cluster: \(name)
            nodes: [\(hosts.map(YAMLNode.quoted).joined(separator: ", "))]

            # Each node keeps this much binlog, and needs another 20 GiB of disk space. If the disks fill up, all commits block.
            retain-bytes: 100GiB

            # The primary and its replicas, in any order. A server with priority 0 is never promoted.
            password-file: kingbus.password
            servers:
            #  db1: mysql://kingbus@db1
            #  db2: mysql://kingbus@db2
            #  db3: {url: mysql://kingbus@db3, priority: 50, zone: west}

            # auto or manual. Clients must be able to find the new primary, for example through kingbus-ctl proxy.
            failover: auto

            # Flow control throttles writes so that a replica can apply its backlog within this time. While no replica keeps up, commits
            # take up to 100 ms longer. Set it to never to disable flow control.
            target-lag: 10s

            # Kingbus compares the replicas' rows with the primary's in the background. Skip tables that are written with sql_log_bin=0.
            # compare-rows: {share: 5%, skip: [scratch.*]}

            # Other replicas and CDC tools log in to the nodes as these users.
            users:
              repl: {password-file: repl.password}

            # Without ssl-ca here, the certificates of the MySQL servers are not verified. See secrets.md in the manual for the keys.
            # tls: {readers: required}

            # The archive is encrypted with archive.key. Keep a copy: without it, the archive is unreadable after the loss of all nodes.
            # archive: {url: 's3://binlogs/\(name)?region=eu-west-1', retain-age: 730d}

            """
    }
}
