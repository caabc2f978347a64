import Common
import Foundation
import MySQLClient
import MySQLWire
import TestSupport
import Testing

extension IntegrationTests {
    /// What helps the clients that find the primary by DNS, or through a proxy of another project.
    @Suite("Following the primary", .serialized) struct Following {
        @Test("a client that tries to write at a replica is disconnected; readers and administrators stay")
        func misplacedWriter() async throws {
            let site = try await Site.forFailover(layout: .loopback, options: ["--secure-file-priv=NULL"])
            try await site.insist("failover", "auto", "off")
            let primary = site[try await site.settleServers()]
            let replica = try #require(site.servers.first { $0 !== primary })
            try await primary.execute(
                """
                CREATE USER exporter, operator; CREATE ROLE boss; GRANT ALL ON safe.* TO exporter, operator; GRANT FILE ON *.* TO exporter;
                GRANT CONNECTION_ADMIN ON *.* TO boss; GRANT boss TO operator; SET DEFAULT ROLE boss TO operator
                """)
            try await replica.waitToApply(try await primary.executedGTIDSet())
            let insert = "INSERT INTO safe.t VALUES (1, 0)"
            // The writer comes last, so the search that finds it has seen the others, too.
            let others = [
                try await IdleClient.open("app", at: replica, after: "SELECT * FROM safe.t", isRefused: false),
                try await IdleClient.open("operator", at: replica, after: insert, isRefused: true),
                try await IdleClient.open("exporter", at: replica, after: "SELECT 1 INTO OUTFILE 'rows'", isRefused: true),
            ]
            let writer = try await IdleClient.open("app", at: replica, after: insert, isRefused: true)
            try await eventually("the writer to be disconnected") { try await !writer.isConnected }
            for other in others { #expect(try await other.isConnected, "\(other.user)") }
        }

        @Test("export --haproxy names the present nodes and servers, and primary --repeat repeats its line")
        func commands() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            try await site.insist("failover", "auto", "off")
            let primary = site[try await site.settleServers()]
            let configuration = try await site.insist("export", "--haproxy")
            for node in site.cluster.nodes { #expect(configuration.contains(" 127.0.0.1:\(node.adminPort) check\n")) }
            for server in site.servers {
                #expect(configuration.contains("server \(server.name) 127.0.0.1:\(server.port) track is_primary/\(server.name)\n"))
            }

            let (executable, arguments) = try site.cluster.controlCommand(["primary", "--follow", "--repeat", "250ms"])
            let folder = site.folder
            let follower = try ChildProcess(
                executable, arguments, standardOutput: folder.path("lines"), standardError: folder.path("errors"))
            try await eventually("three lines for the primary") {
                folder.text("lines").split(separator: "\n").count { $0.hasPrefix("\(primary.name) 127.0.0.1:\(primary.port) ") } >= 3
            }
            await follower.kill()
        }

        @Test("the manual's script brings ProxySQL back to the primary, and keeps the server's settings")
        func proxySQL() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            try await site.insist("failover", "auto", "off")
            let proxy = try await ProxySQLStandIn(following: site)
            func waitFor(_ name: String) async throws {
                try await eventually("ProxySQL to use and save \(name)") {
                    try await proxy.run("SELECT * FROM runtime_mysql_servers UNION ALL SELECT * FROM saved")
                        == String(repeating: "10 127.0.0.1 \(site[name].port) ONLINE 1\n", count: 2)
                }
            }
            try await waitFor("db1")

            try proxy.setDown(true)
            try await site.change(to: "db2")
            try await eventually("the script to fail for db2") { proxy.log.contains("\(site["db2"].port)") }
            try proxy.setDown(false)
            try await waitFor("db2")

            // It restarts with an old copy of its database.
            try await proxy.run("UPDATE mysql_servers SET port = 1; SAVE MYSQL SERVERS TO DISK; LOAD MYSQL SERVERS TO RUNTIME")
            try await waitFor("db2")
        }
    }
}

/// A connection of a pool, which stays open after one statement.
private final class IdleClient: @unchecked Sendable {  // Nothing uses the connection after the initialiser.
    let user: String
    private let server: MySQLServer
    private let connection: MySQLConnection

    /// - Parameter isRefused: whether the statement must end with the error 1290.
    static func open(_ user: String, at server: MySQLServer, after statement: String, isRefused: Bool) async throws -> IdleClient {
        try await onThread { try IdleClient(user, server, statement, isRefused) }
    }

    private init(_ user: String, _ server: MySQLServer, _ statement: String, _ isRefused: Bool) throws {
        var options = MySQLConnection.Options()
        (options.connectTimeoutMilliseconds, options.answerTimeoutMilliseconds) = (120_000, 120_000)
        let url = try MySQLURL(parsing: "mysql://\(user)@127.0.0.1:\(server.port)?ssl-mode=disabled")
        (self.user, self.server) = (user, server)
        connection = try MySQLConnection(to: url, password: SecretBytes([]), options: options)
        do throws(ClientError) { try connection.query(statement) } catch {
            guard isRefused, error.code == .server(.optionPreventsStatement) else { throw error }
            return
        }
        if isRefused { throw CommandFailed(description: "the replica has accepted \(statement)") }
    }

    /// It asks in another session, because a statement in this one would push the first out of the server's history.
    var isConnected: Bool {
        get async throws {
            try await server.value(
                "SELECT COUNT(*) FROM information_schema.processlist WHERE id = \(connection.connectionID) AND command <> 'Killed'") == "1"
        }
    }
}
