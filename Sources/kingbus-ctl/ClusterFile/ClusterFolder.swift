import ClusterAPI
import ClusterSetup
import Common
import Glibc
import MySQLClient
import NodeBase
import Terminal

/// The folder that `init` makes for a cluster.
///
/// Each file is written as a whole, the secrets first and the cluster's file last, and none is replaced. So a run that was killed can be repeated.
struct ClusterFolder {
    struct Node: Hashable {
        var name: String
        var admin: HostPort

        var peer: HostPort { HostPort(host: admin.host, port: admin.port - ClusterFolder.peerDistance) }
        var mysql: HostPort { HostPort(host: admin.host, port: admin.port - ClusterFolder.mysqlDistance) }
    }

    /// How far the other ports are below the admin port.
    private static let (peerDistance, mysqlDistance): (UInt16, UInt16) = (8707 - 7707, 8707 - 3307)

    let name: String
    let nodes: [Node]
    /// The folder's path.
    var path: String

    var file: String { "\(path)/\(name).yaml" }
    /// The name of the bundle for the application's machines.
    var clientBundle: String { nodes.contains { $0.name == "client" } ? "client.proxy.bundle" : "client.bundle" }

    /// - Parameter nodes: each as `host` or `host:port`.
    init(name: String, nodes: [String], port: UInt16) throws(ToolError) {
        let addresses = try nodes.map { (text) throws(ToolError) in
            guard let address = HostPort(parsing: text, defaultPort: port), !address.isWildcard,
                address.host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.:".contains($0)) })
            else { throw ToolError(.usage, "'\(text.onOneLine)' is not a machine", hint: "write --nodes kb1,kb2,kb3") }
            guard address.port > Self.mysqlDistance + 1023 else {
                throw ToolError(
                    .usage, "the admin port must be at least \(Self.mysqlDistance + 1024), because the other ports are below it")
            }
            return address
        }
        guard !addresses.isEmpty, Set(addresses).count == addresses.count else {
            throw ToolError(.usage, "name each node once, as in --nodes kb1,kb2,kb3")
        }
        let isShared = Set(addresses.map(\.host)).count < addresses.count
        self.nodes = addresses.map { Node(name: $0.host.replacing(":", with: "-") + (isShared ? "-\($0.port)" : ""), admin: $0) }
        (self.name, path) = (name, name)
    }

    /// - Parameter renews: whether to replace the bundles.
    func write(renews: Bool) throws(ToolError) {
        if !renews, access(file, F_OK) == 0, try ClusterFile(reading: file).access.endpoints != nodes.map({ "https://\($0.admin)" }) {
            throw ToolError(
                .failure, "\(file) has other nodes",
                hint: "if that cluster was never started, remove the folder; to add a node, see members add")
        }
        do { try writeFiles(renews: renews) } catch let error as ToolError { throw error } catch {
            throw ToolError(.failure, "\(error)")
        }
    }

    private func writeFiles(renews: Bool) throws {
        try TextFile.makeFolder(path, mode: 0o700)
        // A checkout of the folder has no secrets. New ones would not fit the nodes that run.
        let isComplete = access(file, F_OK) == 0 || access("\(path)/ca.pem", F_OK) == 0
        func secret(_ name: String, _ make: () throws -> String) throws -> String {
            guard !isComplete || access("\(path)/\(name)", F_OK) == 0 else {
                throw ToolError(
                    .failure, "\(path)/\(name) is missing, and a new one would not fit the cluster",
                    hint: "copy it from the folder that init has made")
            }
            return try keep(name, make)
        }
        try keep(".gitignore", mode: 0o644) { "*\n!.gitignore\n!\(name).yaml\n!ca.pem\n" }
        var files: [NodeBundle.File: String] = [:]
        for file in [NodeBundle.File.secret, .token] { files[file] = try secret(file.rawValue) { try Sealer.randomText(bytes: 32) + "\n" } }
        // A replica takes at most 32 characters, and MySQL's validate_password wants all kinds of them.
        func password() throws -> String { "Kb0-\(try Sealer.randomText(bytes: 14))\n" }
        files[.replicaPassword] = try secret(NodeBundle.File.replicaPassword.rawValue, password)
        let login = try secret("kingbus.password", password)
        if !isComplete {
            let made = try Certificate(name: "Kingbus \(name)", extensions: Certificate.authorityExtensions)
            try TextFile.write(made.key, to: "\(path)/ca.key", mode: 0o600)
            try TextFile.write(made.pem, to: "\(path)/ca.pem", mode: 0o644)
        }
        let authority = Certificate(pem: try secret("ca.pem") { "" }, key: try secret("ca.key") { "" })
        files[.authority] = authority.pem
        let replacesBundles = renews || access(file, F_OK) != 0
        func write(_ name: String, _ make: () throws -> NodeBundle) throws {
            guard replacesBundles || access("\(path)/\(name)", F_OK) != 0 else { return }
            try TextFile.write(String(decoding: try JSON.encode(try make()), as: UTF8.self) + "\n", to: "\(path)/\(name)", mode: 0o600)
        }
        // A folder of release 0.6.0 has no read token. It is of use only if the nodes get it, too.
        if case let tokenFile = NodeBundle.File.readToken.rawValue, replacesBundles || access("\(path)/\(tokenFile)", F_OK) == 0 {
            files[.readToken] = try keep(tokenFile) { try Sealer.randomText(bytes: 32) + "\n" }
            let own = files.filter { [.authority, .readToken].contains($0.key) }
            try write(clientBundle) { NodeBundle(cluster: name, options: [:], admin: nodes.map { "https://\($0.admin)" }, files: own) }
        }
        for node in nodes { try write("\(node.name).bundle") { try bundle(for: node, files, authority) } }
        try keep("user.sql") { Self.userScript(password: String(login.prefix { !$0.isNewline })) }
        try keep("\(name).yaml", mode: 0o644) { template }
    }

    /// The content of a file, which is made if it is missing.
    @discardableResult
    private func keep(_ name: String, mode: mode_t = 0o600, _ make: () throws -> String) throws -> String {
        if let text = try TextFile.read("\(path)/\(name)") { return text }
        let text = try make()
        try TextFile.write(text, to: "\(path)/\(name)", mode: mode)
        return text
    }

    private func bundle(for node: Node, _ shared: [NodeBundle.File: String], _ authority: Certificate) throws -> NodeBundle {
        let host = node.admin.host
        let isAddress = host.contains(":") || host.allSatisfy { $0.isNumber || $0 == "." }
        let certificate = try Certificate(
            name: node.name,
            extensions: [
                "basicConstraints": "critical,CA:FALSE", "extendedKeyUsage": "serverAuth,clientAuth", "authorityKeyIdentifier": "keyid",
                "subjectAltName": "\(isAddress ? "IP" : "DNS"):\(host)",
            ], issuer: authority)
        var options = [
            "name": node.name, "cluster-name": name, "replica-user": "repl",
            "initial-cluster": nodes.map { "\($0.name)=\($0.peer)" }.joined(separator: ","),
        ]
        for (port, address) in [("peer", node.peer), ("mysql", node.mysql), ("admin", node.admin)] {
            let listening = host == "127.0.0.1" || host == "localhost" ? host : host.contains(":") ? "::" : "0.0.0.0"
            options["\(port)-listen"] = "\(HostPort(host: listening, port: address.port))"
            options["\(port)-advertise"] = "\(address)"
        }
        return NodeBundle(
            cluster: name, options: options, admin: nodes.map { "https://\($0.admin)" },
            files: shared.merging([.certificate: certificate.pem, .key: certificate.key]) { $1 })
    }

    private static func userScript(password: String) -> String {
        """
        -- Run this on the primary. The replicas get the user, too.
        CREATE USER IF NOT EXISTS kingbus IDENTIFIED BY \(SQLText.quoted(password)) PASSWORD EXPIRE NEVER;
        -- To read the binlog, and to change the primary.
        GRANT REPLICATION SLAVE, REPLICATION CLIENT, PROCESS, RELOAD, SYSTEM_VARIABLES_ADMIN, PERSIST_RO_VARIABLES_ADMIN, CONNECTION_ADMIN,
          REPLICATION_SLAVE_ADMIN, SYSTEM_USER ON *.* TO kingbus;
        -- To install plugins, and to bring back a former primary with changes of its own.
        GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, DROP, TRIGGER, EVENT ON *.* TO kingbus;
        GRANT REPLICATION_APPLIER /*!80300 , TRANSACTION_GTID_TAG */ ON *.* TO kingbus;
        -- For servers add --clone.
        GRANT BACKUP_ADMIN, CLONE_ADMIN ON *.* TO kingbus;
        -- An empty role, to close a former primary while a CREATE USER or GRANT waits there.
        \(Requirement.defaultRole(for: "kingbus").joined(separator: ";\n"));

        """
    }

    private var template: String {
        let hosts = nodes.map {
            $0.admin.port == ClusterFile.defaultAdminPort && !$0.admin.host.contains(":") ? $0.admin.host : "\($0.admin)"
        }
        return """
            # kingbus-ctl apply \(name).yaml makes the cluster as this file describes it. Paths begin in the folder of this file.
            cluster: \(name)
            nodes: [\(hosts.map(YAMLNode.quoted).joined(separator: ", "))]

            # Each node keeps this much of the binlog, and needs 20 GiB more on its disk. If the disks are full, all commits wait.
            retain-bytes: 100GiB

            # The primary and its replicas, in any order. A server with the priority 0 never becomes the primary.
            password-file: kingbus.password
            servers:
            #  db1: mysql://kingbus@db1
            #  db2: mysql://kingbus@db2
            #  db3: {url: mysql://kingbus@db3, priority: 50, zone: west}

            # auto or manual. Clients must find a new primary by themselves, for example through kingbus-ctl proxy.
            failover: auto

            # Other replicas and change-data tools log in at the nodes as these users.
            users:
              repl: {password-file: repl.password}

            # archive: {url: 's3://binlogs/\(name)?region=eu-west-1', key-file: archive.key, retain-age: 730d}

            """
    }
}
