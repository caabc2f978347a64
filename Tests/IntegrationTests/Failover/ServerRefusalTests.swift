import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Which servers and changes the nodes refuse.
    @Suite("Refused servers", .serialized) struct RefusedServers {
        /// The codes of the manual for which no request is made here, and why. `ServerAdmissionTests` tests the first one.
        private static let notTried = [
            "too_many_servers": "it needs 33 servers",
            "members_too_old": "it needs a node of an older release",
            "lacks_transactions": "the suite about joining and leaving tries it",
            "unknown_issuer": "the suite about issuers tries it",
            "not_replicating": "the suite about joining and leaving tries it",
        ]

        /// Servers that cannot be registered.
        private struct Unsuitable {
            /// It has transactions of its own, and accounts that cannot log in.
            let foreign: MySQLServer
            let withoutBinlog: MySQLServer
            let mariaDB: MariaDBServer
            /// It shows the version of an old MySQL server, and not its own.
            let old: MariaDBServer

            static func start() async throws -> Unsuitable {
                async let withoutBinlog = MySQLServer.start(
                    "without-binlog", options: ["--disable-log-bin", "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF"])
                async let mariaDB = MariaDBServer.start("mariadb")
                async let old = MariaDBServer.start("old", options: ["--version=8.0.25"])
                let foreign = try await MySQLServer.start("foreign", options: ["--plugin-load-add=semisync_source.so"])
                try await foreign.execute("CREATE USER locked IDENTIFIED BY '' ACCOUNT LOCK; CREATE USER weak IDENTIFIED BY ''")
                let servers = try await Unsuitable(foreign: foreign, withoutBinlog: withoutBinlog, mariaDB: mariaDB, old: old)
                for server in [servers.mariaDB, servers.old] { try await server.query("CREATE USER weak") }
                return servers
            }
        }

        /// Sends requests, and notes the codes of the refusals.
        private struct Requests {
            let node: NodeProcess
            var codes: Set<String> = []

            mutating func expect(
                _ code: String, _ message: String, _ method: String, _ path: String, _ body: String = "{}",
                sourceLocation: SourceLocation = #_sourceLocation
            ) async throws {
                var refusal = try await node.refusal(method, path, body)
                // A node gives a server a few seconds for its answers, and on a busy machine they may take longer.
                for _ in 0..<10 where refusal.code == "server_unreachable" && code != refusal.code {
                    refusal = try await node.refusal(method, path, body)
                }
                #expect(refusal.code == code, "\(refusal)", sourceLocation: sourceLocation)
                #expect(refusal.message.contains(message), "\(refusal)", sourceLocation: sourceLocation)
                codes.insert(refusal.code)
            }

            mutating func expect(
                _ code: String, _ message: String, adding name: String = "db3", at port: Int, as user: String = "root",
                password: String = "",
                sourceLocation: SourceLocation = #_sourceLocation
            ) async throws {
                try await expect(
                    code, message, "POST", "/v1/servers", RefusedServers.addition(name, port, user, password),
                    sourceLocation: sourceLocation)
            }
        }

        private static func addition(_ name: String, _ port: Int, _ user: String, _ password: String, priority: Int = 100) -> String {
            #"{"name":"\#(name)","url":"mysql://\#(user)@127.0.0.1:\#(port)","password":"\#(password)","priority":\#(priority)}"#
        }

        @Test("each refusal has the code that the manual explains, and a message with the reason")
        func refusals() async throws {
            async let starting = Unsuitable.start()
            let servers = try await Site.forFailover(isRegistered: false)
            let account = Site.failoverAccount
            let (first, second) = (servers.link(to: "db1").port, servers.link(to: "db2").port)
            var requests = Requests(node: try await servers.cluster.waitForLeader())

            try await requests.expect("no_servers", "no MySQL server is registered", "POST", "/v1/failover")
            try await requests.expect(
                "not_upstream", "must be the cluster's current upstream", adding: "db2", at: second, as: account.name,
                password: account.password)
            try await servers.register()
            try await servers.cluster.control("failover", "auto", "off")

            // Servers
            try await requests.expect("server_unreachable", "connection refused", at: FreePort.next())
            try await requests.expect(
                "server_exists", "it is already registered as 'db2'", at: second, as: account.name, password: account.password)
            let others = try await starting
            let foreign = others.foreign
            try await requests.expect("access_denied", "rejected the login of 'weak'", at: foreign.port, as: "weak", password: "wrong")
            try await requests.expect("server_refuses", "locked", at: foreign.port, as: "locked")
            try await requests.expect(
                "server_settings", "the Kingbus account is missing REPLICATION SLAVE", at: foreign.port, as: "weak")
            for setting in ["gtid_mode is OFF", "log_bin is OFF", "log_replica_updates is OFF", "the semi-sync plugin is not installed"] {
                try await requests.expect("server_settings", setting, at: others.withoutBinlog.port)
            }
            try await requests.expect("mariadb", "it is a MariaDB server", at: others.mariaDB.port, as: "weak")
            try await requests.expect("server_version", "it runs MySQL 8.0.25", at: others.old.port, as: "weak")
            try await requests.expect("own_transactions", "it has transactions that are not in the cluster log", at: foreign.port)
            try await foreign.replicate(fromPort: first, as: account)
            try await eventually("the server to replicate from db1") {
                try await foreign.value("SELECT source_uuid FROM performance_schema.replication_connection_status") != ""
            }
            try await requests.expect("other_source", "it replicates from 127.0.0.1:\(first)", at: foreign.port)
            try await foreign.replicate(fromPort: first, as: account, channel: "reports", starts: false)
            try await requests.expect("other_channel", "it also has the stopped channel 'reports'", at: foreign.port)

            // Changes
            try await requests.expect("is_primary", "'db1' is the primary", "DELETE", "/v1/servers/db1")
            try await requests.expect("unknown_server", "no server 'db9' is registered", "POST", "/v1/failover", #"{"to":"db9"}"#)
            try await requests.expect(
                "version_mismatch", "the request was refused: it expects primary epoch 7, but the current epoch is 1", "POST",
                "/v1/failover", #"{"epoch":7}"#)
            let upstream = #"{"urls":["mysql://\#(account.name)@127.0.0.1:\#(second)"]}"#
            try await requests.expect("servers_registered", "the upstream is always the primary", "PUT", "/v1/upstream", upstream)
            let content = #"{"gtid_set":"","earlier_gtid_set":""}"#
            try await requests.expect("not_trimmed", "it is the primary", "POST", "/v1/servers/db1/trim", content)
            try await requests.node.change(
                "POST", "/v1/servers", Self.addition("db2", second, account.name, account.password, priority: 0))
            try await requests.expect("no_candidate", "db2: its priority is 0", "POST", "/v1/failover")
            try await requests.node.change("POST", "/v1/servers", Self.addition("db2", second, account.name, account.password))

            // Unlike the requests of this test, kingbus-ctl names its user.
            try await servers.insist("maintenance", "on", "db2", "--for", "2h", "--reason", "new disks")
            let shorter = #"{"server":"db2","duration":"1m","reason":"a restart"}"#
            try await requests.expect("maintenance_exists", "new disks", "PUT", "/v1/maintenance", shorter)
            try await servers.insist("maintenance", "off", "db2")

            // The lock keeps db1 from becoming read-only, so the change takes some seconds.
            try await servers["db1"].withSession("LOCK TABLES safe.t WRITE") {
                try await requests.node.change("POST", "/v1/failover")
                try await requests.expect("change_in_progress", "a primary change is in progress", "POST", "/v1/upstream/stop")
            }

            let known = requests.codes.union(Self.notTried.keys)
            #expect(requests.codes.isDisjoint(with: Self.notTried.keys))
            #expect(try Self.documented().symmetricDifference(known) == [])
        }

        /// The codes of the manual's table.
        private static func documented() throws -> Set<String> {
            let page = try String(contentsOfFile: Repository.root + "/docs/reference/failover-rules.md", encoding: .utf8)
            let section = page.components(separatedBy: "\n## ").first { $0.hasPrefix("When a command is refused\n") } ?? ""
            let cells = section.split(separator: "\n").filter { $0.hasPrefix("| `") }.map { $0.split(separator: "|")[0] }
            return Set(cells.flatMap { $0.split(separator: "`").map(String.init).filter { $0.contains { $0.isLetter } } })
        }
    }
}
