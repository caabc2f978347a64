import Foundation
import TestSupport
import Testing

/// An outside primary, three empty servers and three nodes, at which a test runs the commands of `docs/guides/move-in.md`.
struct MoveSite: JudgedSite {
    let way: ShortWay
    /// Its accounts `admin` and `repl` have no SUPER, and cannot install plugins.
    let source: MySQLServer

    var servers: [MySQLServer] { [source] + way.servers }
    var clientSpace: NetworkNamespace? { nil }
    var ledgers: [String] { ["shop.t"] }

    private static let accounts = """
        CREATE USER repl IDENTIFIED BY 'Repl-pw-1'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO repl;
        CREATE USER app; GRANT ALL ON shop.* TO app;

        """

    init() async throws {
        async let starting = MySQLServer.start("source", options: Site.plainOptions)
        way = try await ShortWay(in: TemporaryFolder("move"), servers: 3, isEmpty: true)
        source = try await starting
        // The last two privileges stand for the parameters and procedures of a service. The copy needs GTIDs that the nodes never see.
        try await source.execute(
            """
            \(Self.accounts) CREATE USER admin;
            GRANT SELECT, RELOAD, PROCESS, LOCK TABLES, SHOW VIEW, EVENT, TRIGGER, REPLICATION SLAVE, REPLICATION CLIENT,
              SYSTEM_VARIABLES_ADMIN, REPLICATION_SLAVE_ADMIN ON *.* TO admin;
            CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY); FLUSH BINARY LOGS
            """)
        try await source.execute("PURGE BINARY LOGS TO '\(try await source.binlogEnd().file)'")
        _ = try way.folder.write(Self.accounts, to: "accounts.sql")
        _ = try way.folder.writePrivate("Repl-pw-1\n", to: "repl.txt")
        try await way.startNodes()
        let lines = way.folder.text("shop/shop.yaml").split(separator: "\n").prefix { $0 != "servers:" }
        _ = try way.folder.write(lines.joined(separator: "\n") + "\n", to: "shop/shop.yaml")
    }

    // MARK: - The guide

    /// Steps 1 to 3, and the change of the file in step 4.
    func prepare() async throws {
        for text in ["upstream set", "mysqldump", "INSTALL PLUGIN"] { try await follow(text) }
        try way.describe(nodes: way.hosts.prefix(3))
    }

    /// Runs the first code block of the guide that has this text, in a shell that stops at an error.
    ///
    /// - Returns: all that it has printed.
    @discardableResult
    func follow(_ text: String, expecting code: Int32 = 0) async throws -> String {
        let block = try ManualPage.block(with: text, in: "guides/move-in")
        let result = try await Command.run(
            "/usr/bin/env", ["-C", way.folder.path("."), "/bin/bash", "-e", "-o", "pipefail", "-c", try await functions() + block],
            environment: ["XDG_CONFIG_HOME": way.folder.path("ann"), "MYSQL_PWD": nil], within: .seconds(600))
        try #require(result.status == .code(code), "\(block)\(result.text)\(result.errors)")
        return result.text + result.errors
    }

    /// The programs of the guide. They replace its host names with the servers' ports, and leave out the prompt for a password.
    private func functions() async throws -> String {
        let home = try #require(try await RealServers.home(of: source.release))
        let ports = servers.map { "[\($0.name)]=\($0.port)" }.joined(separator: " ")
        return """
            declare -A ports=(\(ports))
            client() { "$1" -h 127.0.0.1 -P "${ports[$3]}" -u "$5" "${@:7}"; }
            mysql() { client '\(home)/bin/mysql' "$@"; }
            mysqldump() { client '\(home)/stock/mysqldump' "$@"; }
            kingbus-ctl() {
                local word words=()
                for word in "$@"; do
                    if [[ $word == mysql://* ]]; then word=${word%@*}@127.0.0.1:${ports[${word#*@}]}; fi
                    words+=("$word")
                done
                '\(try Repository.program("kingbus-ctl"))' "${words[@]}"
            }

            """
    }

    // MARK: - The application

    /// One client keeps trying the source, and one the proxy. So if both sides were writable at any time, both would get commits.
    var writers: [Writer] {
        [Writer.Target.server(source.name), .balancer(way.proxyPort)].map { target in
            Writer(
                target: target, user: "app", timeout: .seconds(60), pause: .milliseconds(50), expects: { _ in true },
                transaction: { "INSERT INTO shop.t VALUES (\($0))" })
        }
    }

    func address(of name: String) -> String { "127.0.0.1" }

    func currentPrimary() async throws -> String? { try await way.currentPrimary() }

    func contents(of server: MySQLServer) async throws -> [String: String] {
        try await server.tableChecksums("shop").merging(["GTIDs": try await server.executedGTIDSet()]) { $1 }
    }
}
