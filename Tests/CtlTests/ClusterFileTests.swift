import ArgumentParser
import ClusterAPI
import Common
import Foundation
import TestSupport
import Testing

@testable import ClusterSetup
@testable import Job
@testable import kingbus_ctl

/// The file of a cluster, and the folder that `init` makes.
@Suite struct ClusterFileTests {
    private static let text = """
        # The shop.
        cluster: shop
        nodes: [kb1, 'kb2:8717', "http://kb3:1"]   # three
        retain-bytes: 400GiB
        password-file: kingbus.password
        servers:
          db1: mysql://kingbus@db1

          db2: {url: 'mysql://kingbus@db2?ssl-mode=required', zone: east}
          db3:
            url: mysql://kingbus@db3
            priority: 50
        failover: {mode: auto,
          detect-after: 5s}
        archive: {url: 's3://binlogs/shop?region=eu-west-1', key-file: /archive.key, retain-age: 730d}
        users:
          cdc: {definitions: true}
        """

    private func problem(_ text: String) -> String? {
        do throws(ToolError) { _ = try ClusterFile(parsing: text, path: "f") } catch { return error.message }
        return nil
    }

    @Test(
        .enabled(if: runsAllTests),
        arguments: ["plain", "crlf", "bom", "utf16", "marker", "indented", "end", "capital", "next line", "anchor"])
    func `the file is read as people save it`(variant: String) throws {
        let text =
            switch variant {
            case "crlf": Self.text.replacing("\n", with: " \r\n")
            case "bom", "utf16": "\u{feff}" + Self.text
            case "marker": "---\n" + Self.text + "\n\n"
            case "indented": "    " + Self.text.replacing("\n", with: "\n    ")
            case "end": Self.text + "\n...\n"
            case "capital": Self.text.replacing("mode: auto", with: "mode: Auto")
            case "next line": Self.text.replacing("retain-bytes: ", with: "retain-bytes:\n  ")
            case "anchor":
                Self.text.replacing("cluster: ", with: "cluster: &name ").replacing("cdc: {", with: "cdc: {password-file: *name, ")
            default: Self.text
            }
        let folder = try TemporaryFolder()
        try text.data(using: variant == "utf16" ? .utf16LittleEndian : .utf8)!.write(to: URL(filePath: folder.path("shop.yaml")))
        let file = try ClusterFile(reading: folder.path("shop.yaml"))
        #expect(file.name == "shop" && file.access.endpoints == ["https://kb1:8707", "https://kb2:8717", "http://kb3:1"])
        #expect(file.access.passwordFile == folder.path("kingbus.password") && file.access.tokenFile == nil)
        #expect(file.retention == RetentionChange(retainBytes: .at(ByteAmount(count: 400 << 30))))
        #expect(
            file.servers?.map { "\($0.addition.url) \($0.addition.priority!.value) \($0.addition.zone!)" } == [
                "mysql://kingbus@db1:3306 100 ", "mysql://kingbus@db2:3306?ssl-mode=required 100 east", "mysql://kingbus@db3:3306 50 ",
            ])
        #expect(file.isAutomatic == true && file.policy.detectAfter?.seconds == 5 && file.users?.map(\.definitions) == [true])
        #expect(file.archive?.keyFile == "/archive.key" && file.archive?.settings.retainAge?.amount?.seconds == 730 * 86_400)
    }

    @Test func `a letter of Windows-1252 is named with its line, even if the file is found by its directory`() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Array("cluster: shop\nnodes: kb1 # Z".utf8) + [0xfc], "shop.yaml")
        #expect(ClusterFile.paths(in: folder.path("")).count == 1)
        let error = #expect(throws: ToolError.self) { try ClusterFile(reading: path) }
        #expect(error?.message.contains("line 2 has a character that is not UTF-8") == true)
    }

    @Test func `init refuses more nodes than a cluster can have`() {
        let error = #expect(throws: ToolError.self) { try ClusterFolder(name: "shop", nodes: (1...10).map { "kb\($0)" }, port: 8707) }
        #expect(error?.reason == "a cluster can have at most 9 nodes")
    }

    @Test(arguments: [
        ("retain-byte: 1GiB", "line 3: retain-byte is not a valid setting here (did you mean"),
        ("retain-bytes: 400", "line 3: retain-bytes must be a size"), ("cluster: blog", "line 3: cluster is specified twice"),
        ("users:\n" + (0...1000).map { "  u\($0): {}\n" }.joined(), "line 3: a cluster can have at most 1000 users"),
        ("servers:\n\tdb1: mysql://k@db1", "line 4: a tab is used as indentation"),
        ("servers:\n  db1: mysql://k:hidden@db1", "line 4: passwords are not allowed"),
        ("servers:\n  db1: mysql://k@db1\n   db2: mysql://k@db2", "line 5: unexpected colon"),
        ("servers:\n  db1: {priority: 1}", "line 4: db1 has no url"),
        ("servers:\n  - mysql://k@db1", "line 3: servers must have entries such as"),
        ("servers:\n  a: mysql://k@db1\n  b: mysql://k@db1:3306", "line 5: b has the same URL as a"),
        ("servers: {db1: mysql://k@db1", "line 3: a comma or the closing }"),
        ("failover: “auto”", "line 3: typographic quotes are not allowed"),
        ("failover: yes", "line 3: failover must be auto or manual"), ("failover:auto", "line 3: expected NAME: VALUE"),
        ("failover:\n  detect-after: 1s", "line 4: detect-after must be from 3"), ("tls-ca: 'ca.pem", "line 3: the quotes are not closed"),
        ("tls: {ssl-mode: verify-ca}", "line 3: ssl-mode verify-ca requires ssl-ca"),
        ("tls: {ssl-ca: ca.pem}", "line 3: ssl-ca must be an absolute"),
        ("tls:\n  replicas: {ssl-cert: /c}", "line 4: ssl-cert and ssl-key must be set together"),
        ("archive:\n  url: file:///a\n  interval: soon", "line 5: "),
        ("users: " + String(repeating: "[", count: 9999), "line 3: the value is nested"),
    ])
    func `a mistake is named with its line`(lines: String, wanted: String) {
        let found = problem("cluster: shop\nnodes: kb1, kb2\n" + lines) ?? ""
        #expect(found.hasPrefix("f, \(wanted)") && !found.contains("hidden"), "\(found)")
    }

    @Test(.enabled(if: runsAllTests))
    func `no beginning of a file causes a crash`() {
        #expect(Self.text.indices.count { problem(String(Self.text[..<$0])) != nil } > 100)
    }

    @Test func `init can be repeated after any file, and never makes a second secret`() throws {
        let parent = try TemporaryFolder()
        var folder = try ClusterFolder(name: "shop", nodes: ["kb1", "10.0.0.2", "kb3"], port: 8717)
        folder.path = parent.path("shop")
        func read(_ name: String) throws -> String { try String(contentsOfFile: "\(folder.path)/\(name)", encoding: .utf8) }
        let order = [
            "secret", "token", "repl.password", "kingbus.password", "ca.key", "ca.pem", "kb1.bundle", "kb3.bundle", "user.sql", "shop.yaml",
        ]
        try folder.write()
        for first in order.indices {
            let kept = try order[..<first].filter { $0 != "ca.key" && !$0.hasSuffix("bundle") }.map { ($0, try read($0)) }
            for name in order[first...] { try FileManager.default.removeItem(atPath: "\(folder.path)/\(name)") }
            try folder.write()
            for (name, text) in kept { #expect(try read(name) == text) }
            let bundle = try JSON.decode(NodeBundle.self, from: Array(try read("10.0.0.2.bundle").utf8))
            #expect(try bundle.files["secret"] == read("secret") && bundle.files["ca.pem"] == read("ca.pem"))
            #expect(bundle.files.keys.sorted() == ["ca.pem", "node.key", "node.pem", "read-token", "secret", "token"])
            #expect(bundle.options["replica-user"] == nil && bundle.options["mysql-require-user"] == "true")
            #expect(bundle.options["mysql-advertise"] == "10.0.0.2:3317" && bundle.options["peer-listen"] == "0.0.0.0:7717")
        }
        #expect(try ClusterFile(reading: folder.file).access.endpoints.first == "https://kb1:8717")
        try FileManager.default.removeItem(atPath: "\(folder.path)/secret")
        #expect(throws: ToolError.self) { try folder.write(renewal: .init()) }
    }

    @Test func `the bundle for clients has only the read token, and an older folder gets both with --renew`() throws {
        let parent = try TemporaryFolder()
        var folder = try ClusterFolder(name: "shop", nodes: ["kb1"], port: 8707)
        folder.path = parent.path("shop")
        func bundle(_ name: String) throws -> NodeBundle { try JSON.decode(NodeBundle.self, from: parent.bytes("shop/\(name).bundle")) }
        try folder.write()
        #expect(try bundle("client").files.keys.sorted() == ["ca.pem", "read-token"] && bundle("client").admin == ["https://kb1:8707"])
        for name in ["read-token", "client.bundle"] { try FileManager.default.removeItem(atPath: parent.path("shop/\(name)")) }
        try folder.write()
        #expect(parent.text("shop/client.bundle").isEmpty)
        try folder.write(renewal: .init())
        let token = try #require(try bundle("client").files["read-token"])
        #expect(try bundle("kb1").files["read-token"] == token && bundle("kb1").files["token"] != token)
    }

    @Test func `the primary is the only server that accepts writes and does not replicate`() throws {
        func server(_ name: String, writable: Bool, source: String? = nil, of uuid: Int = 1) -> (name: String, plan: HandoverAnswer) {
            var plan = HandoverAnswer()
            (plan.writable, plan.sourceUUID, plan.executedGTIDSet) = (writable, source, "00000000-0000-0000-0000-00000000000\(uuid):1")
            return (name, plan)
        }
        let (primary, replica) = (server("a", writable: true), server("b", writable: true, source: "u"))
        #expect(try ApplyPlan.indexOfPrimary([replica, primary]) == 1)
        for servers in [[replica], [primary, server("c", writable: true)]] {
            #expect(throws: ToolError.self) { try ApplyPlan.indexOfPrimary(servers) }
        }
        #expect(ApplyPlan.errantTransactions(of: replica.plan, besides: primary.plan).isEmpty)
        #expect(ApplyPlan.errantTransactions(of: server("c", writable: false, source: "v", of: 2).plan, besides: primary.plan).count == 1)
        var passive = server("c", writable: false, source: "v")
        passive.plan.serverUUID = "u"
        #expect(#expect(throws: ToolError.self) { try ApplyPlan.indexOfPrimary([replica, passive]) }?.message.hasSuffix("from c") == true)
    }

    @Test func `after a move, the first server with the highest priority is the primary`() {
        let servers: [(addition: ServerAddition, passwordFile: String?)] = [("a", 50), ("b", 100), ("c", 100)].map {
            (ServerAddition(name: $0.0, url: "", priority: UInt64($0.1)), nil)
        }
        #expect(ApplyPlan.orderOfMove(servers).map(\.addition.name) == ["b", "a", "c"])
    }

    @Test func `a rotation updates each password file of its account once, and none that another account needs`() throws {
        let text = """
            cluster: shop
            nodes: [kb1]
            password-file: all
            servers:
              db1: {url: 'mysql://kingbus@db1', password-file: one}
              db2: mysql://kingbus@db2
              db3: {url: 'mysql://kingbus@db3', password-file: both}
              db4: {url: 'mysql://other@db4', password-file: both}
              db5: {url: 'mysql://other@db5', password-file: five}
            """
        let listed = try ClusterFile(parsing: text, path: "shop/shop.yaml").passwordFiles
        let files = PasswordFiles(of: "kingbus", named: "shop/all", listed: listed)
        #expect(files.updated == ["shop/all", "shop/one"] && files.shared == ["shop/both"])
        #expect(PasswordFiles(of: "kingbus", named: nil, listed: listed).updated == ["shop/one", "shop/all"])
    }

    @Test func `a name leads to its own addresses, whatever the variables say`() throws {
        let folder = try TemporaryFolder()
        let environment = Environment(variables: ["XDG_CONFIG_HOME": folder.path("."), "KINGBUS_ADMIN": "http://other:1"])
        let known = KnownClusters(environment)
        #expect(known.add("shop", ClusterAccess(endpoints: ["https://kb1:8707"], tokenFile: "/t")) == nil)
        #expect(known.add("shop", ClusterAccess(endpoints: ["https://test1:8707"])) != nil)
        let access = try ClusterAccess(try ConnectionOptions.parse(["-c", "shop"]), environment: environment)
        #expect(access.endpoints == ["https://kb1:8707"] && access.tokenFile == "/t" && access.name == "shop")
    }

    @Test func `a command without a name does not go to a known cluster, but its error names them`() throws {
        let folder = try TemporaryFolder()
        let environment = Environment(variables: ["XDG_CONFIG_HOME": folder.path(".")])
        #expect(KnownClusters(environment).add("shop", ClusterAccess(endpoints: ["https://kb1:8707"])) == nil)
        let silence = AdminClient.noAnswer([])
        let unnamed = try ClusterAccess(try ConnectionOptions.parse([]), environment: environment)
        #expect(unnamed.endpoints == [AdminClient.defaultEndpoint] && unnamed.explained(silence).hint?.contains("-c shop") == true)
        let deadServer = ToolError(.unreachable, "db1 does not answer")
        #expect(unnamed.explained(deadServer) == deadServer)
        func explained(_ options: String...) throws -> ToolError {
            try ClusterAccess(try ConnectionOptions.parse(options), environment: environment).explained(silence)
        }
        #expect(try explained("--admin", "http://other:1") == silence)
        #expect(try explained("-c", "shop").hint?.hasSuffix("kingbus-ctl -c shop bypass unblocks them") == true)
    }

    @Test func `the password of repl in the cluster's file is found by the name, and is only for its nodes`() throws {
        let folder = try TemporaryFolder()
        let environment = Environment(variables: ["XDG_CONFIG_HOME": folder.path(".")])
        _ = try folder.writePrivate("made by init\n", to: "repl.password")
        let path = try folder.write("cluster: shop\nnodes: [kb1]\nusers:\n  repl: {password-file: repl.password}\n", to: "shop.yaml")
        #expect(KnownClusters(environment).add("shop", try ClusterFile(reading: path).access) == nil)
        let named = try ConnectionOptions.parse(["-c", "shop"])
        #expect(try ReplicaLoginOptions.parse([]).password(at: named, environment: environment) == "made by init")
        let given = try ReplicaLoginOptions.parse(["--replica-password-file", try folder.writePrivate("given", to: "given")])
        #expect(try given.password(at: named, environment: environment) == "given")
        let elsewhere = try ConnectionOptions.parse(["-c", "shop", "--admin", "http://other:1"])
        #expect(try ClusterAccess(elsewhere, environment: environment).replicaPasswordFile == nil)
    }

    @Test func `on a node's host, all tools find the password of repl where their hint has sent it`() throws {
        let folder = try TemporaryFolder()
        let (environment, installed) = (Environment(variables: ["XDG_CONFIG_HOME": folder.path("home")]), folder.path("etc"))
        try FileManager.default.createDirectory(atPath: folder.path("etc/shop"), withIntermediateDirectories: true)
        _ = try folder.write("admin: https://kb1:8707\n", to: "etc/shop/ctl.yaml")
        func found() throws -> [String?] {
            [
                try ClusterAccess(try ConnectionOptions.parse(["-c", "shop"]), environment: environment, installed: installed),
                try KnownClusters(environment, installed: installed).access(to: "shop"),
            ].map(\.replicaPasswordFile)
        }
        #expect(try found() == [nil, nil])
        #expect(NodeBundle.passwordHint(cluster: "shop").hasSuffix("to \(NodeBundle.folder)/shop/repl.password"))
        let path = try folder.writePrivate("copied\n", to: "etc/shop/repl.password")
        #expect(try found() == [path, path])
    }
}

extension ClusterFile {
    init(parsing text: String, path: String) throws(ToolError) { try self.init(parsing: text, path: path, parseArchive: Self.archiveSetup) }
}
