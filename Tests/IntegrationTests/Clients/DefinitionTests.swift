import Common
import Foundation
import MySQLWire
import TestSupport
import Testing

extension IntegrationTests {
    /// What canal (1.1.9-SNAPSHOT) and go-mysql ask, in the order of their sources, at a follower and at the primary.
    @Suite("Definitions", .serialized) struct Definitions {
        @Test(
            "change-data tools get the primary's answers at a follower, and nothing else reaches the primary",
            arguments: isLongRun ? MySQLRelease.allCases : [.default])
        func conversations(with release: MySQLRelease) async throws {
            try await release.require()
            let scene = try await DefinitionScene(release)
            try await scene.expectRefusalsWithoutGrants()
            try await scene.grant("REFERENCES")
            let warning = try await scene.checkGrants()
            #expect(warning.contains("GRANT SELECT ON *.* TO ") && !warning.contains("GRANT REFERENCES"), "\(warning)")
            try await scene.followCanal()
            try scene.compareCatalog()

            try await scene.grant("SELECT")
            #expect(try await scene.checkGrants() == "queries of table definitions are on for canal\n")
            try scene.compareAllDefinitions(except: nil)
            try await scene.followGoMySQL()
            try scene.compareOtherForms()
            try await scene.expectNothingElseReachesThePrimary()
            try await scene.expectOnlyThisUser()
            try await scene.expectWaitWithoutPrimary()
            if isLongRun, release == .default { try await scene.expectEndOfWait() }
        }
    }
}

/// A primary, two nodes, and the user `canal`. The primary has a twin of the nodes' user, with the same privileges and no password.
private struct DefinitionScene {
    private static let password = "canal's password"
    /// As they are written in a statement.
    private static let tables = ["orders", "Orders", "`a``b; c`", "`a``\u{301}'\\`", "`商品`", "`2026_log`"]

    private let primary: MySQLServer
    private let cluster: NodeCluster
    private let follower: NodeProcess

    init(_ release: MySQLRelease) async throws {
        primary = try await MySQLServer.start("primary", release: release)
        try await primary.create()
        let columns = """
            (id INT UNSIGNED PRIMARY KEY, note VARCHAR(40) CHARACTER SET utf8mb4 DEFAULT 'ü' COMMENT '注', kind ENUM('a', 'b''c'),
            raw VARBINARY(2) DEFAULT X'FF01', UNIQUE KEY two (note, kind)) STATS_PERSISTENT = 1 STATS_AUTO_RECALC = 0
            """
        try await primary.execute(
            """
            CREATE USER twin@'127.0.0.1'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO twin@'127.0.0.1';
            CREATE DATABASE shop; CREATE DATABASE nothing; USE shop;
            \(Self.tables.map { "CREATE TABLE \($0) \(columns);" }.joined())
            CREATE VIEW recent AS SELECT id FROM orders;
            CREATE TABLE secrets (note TEXT); INSERT INTO secrets VALUES ('a value of a row');
            """)
        cluster = try NodeCluster(count: 2, upstreamPort: primary.port)
        try await cluster.startAll()
        follower = cluster.others(than: try await cluster.waitForLeader().name)[0]
    }

    /// What the command prints, with its warnings.
    func control(_ arguments: String...) async throws -> String {
        let result = try await Repetition.run(Control.name(arguments)) {
            try await Control.succeed(arguments + ["--admin", follower.adminURL]) {
                try await Command.run(Repository.program("kingbus-ctl"), $0)
            }
        }
        return result.text + result.errors
    }

    func grant(_ privilege: String) async throws {
        try await primary.execute("GRANT \(privilege) ON *.* TO repl@'127.0.0.1', twin@'127.0.0.1'")
        // After this error, the node uses none of its older sessions.
        let code = try atNode().ask("show tables from missing").code
        #expect(code == 1049 || code == 1044)
    }

    /// What `users definitions` prints once the primary has answered in time.
    func checkGrants() async throws -> String {
        var text = ""
        try await eventually("the privileges to be checked") {
            text = try await control("users", "definitions", "canal", "on")
            return !text.contains("cannot be checked")
        }
        return text
    }

    private func atNode() throws -> RecordingClient {
        try RecordingClient(port: follower.mysqlPort, user: "canal", password: Self.password)
    }

    /// A function that sends a query to the follower and to the primary, and expects the same answers.
    private func comparing() throws -> (String) throws -> [RecordingClient.Answer] {
        let (node, direct) = (try atNode(), try RecordingClient(port: primary.port, user: "twin"))
        return { sql in
            let (found, expected) = (try node.askAll(sql), try direct.askAll(sql))
            #expect(found.map(Self.comparable) == expected.map(Self.comparable), "\(sql.prefix(200))")
            return found
        }
    }

    /// Without the user's name in errors. Of columns, only the names and types: the rest depends on the collation of the session.
    private static func comparable(_ answer: RecordingClient.Answer) -> RecordingClient.Answer {
        switch answer {
        case .ok: return .ok
        case .error(var error):
            error.message = error.message.replacing("twin", with: "repl")
            return .error(error)
        case .rows(var result):
            result.columns = result.columns.map { ColumnDefinition(name: $0.name, type: $0.type, collation: 0, length: 0) }
            return .rows(result)
        }
    }

    func expectRefusalsWithoutGrants() async throws {
        let folder = try TemporaryFolder("definitions")
        let file = try folder.write(Self.password, to: "password")
        try await eventually("the upstream to be known") {
            try await control("users", "add", "canal", "--definitions", "--password-file", file).contains("GRANT REFERENCES ON *.* TO ")
        }
        #expect(try await control("users", "list").contains(/canal .* on\n/))
        // The primary would answer with a list that lacks the database.
        try await eventually("the follower to know the user") { (try? atNode().ask("show databases"))?.code == 1227 }
    }

    // MARK: - canal

    func followCanal() async throws {
        let (node, compare) = (try atNode(), try comparing())
        // preDump, and the constructor of TableMetaCache
        for sql in [
            "show variables like 'binlog_format'", "show variables like 'binlog_row_image'", #"show global variables  like 'rds\_%'"#,
            #"show global variables  like 'polarx\_%'"#,
        ] {
            #expect(try node.ask(sql).rows == RecordingClient(port: primary.port, user: "twin").ask(sql).rows, "\(sql)")
        }
        // findStartPosition
        #expect(try node.ask("show variables like 'server_id'").rows.count == 1)
        let executed = try await primary.executedGTIDSet()
        let status = primary.release.spelling(of: "SHOW BINARY LOG STATUS").lowercased()
        try await eventually("the node to have everything") { try node.ask(status).rows.first?.last == executed }
        #expect(try node.ask("show binlog events limit 1").rows.count == 1)

        try compareAllDefinitions(except: "performance_schema")

        // updateSettings, loadBinlogChecksum, loadVersionComment and the dump
        for sql in [
            "set wait_timeout=9999999", "set net_write_timeout=7200", "set net_read_timeout=7200", "set names 'binary'",
            "set @master_binlog_checksum= @@global.binlog_checksum", "set @slave_uuid=uuid()", "SET @mariadb_slave_capability='4'",
            "SET @master_heartbeat_period=15000000000", "select @@global.binlog_checksum", "select @@version_comment",
        ] {
            #expect(try node.ask(sql).code == nil, "\(sql)")
        }
        node.send(.binlogDumpGTID(BinlogDumpGTIDCommand(serverID: 1234, encodedGTIDSet: try GTIDSet(parsing: executed).encoded())))
        try await primary.execute("CREATE TABLE shop.later (id INT PRIMARY KEY); INSERT INTO shop.later VALUES (1)")
        while try node.nextPayload()[5] != EventType.tableMap.rawValue {}

        // getTableMeta for a table that canal does not know, and for one that is gone
        #expect(try compare("show create table `shop`.`later`")[0].rows.count == 1)
        #expect(try compare("show create table `shop`.`gone`")[0].code == 1146)
        _ = try compare("desc `shop`.`gone`")
    }

    /// canal's dumpTableMeta, which ends at the first error.
    func compareAllDefinitions(except blackList: String?) throws {
        let compare = try comparing()
        var defined: [String] = []
        for schema in try compare("show databases")[0].rows.map({ $0[0] }) where schema != blackList {
            let list = try compare("show full tables from `\(schema)` where Table_type = 'BASE TABLE'")[0]
            #expect(list.code == nil, "\(schema)")
            guard !list.rows.isEmpty else { continue }
            let quoted = list.rows.map { $0[0].replacingOccurrences(of: "`", with: "``", options: .literal) }
            let answers = try compare(quoted.map { "show create table `\(schema)`.`\($0)`;" }.joined())
            #expect(answers.count == quoted.count && answers.last?.code == nil, "\(schema): \(answers.suffix(1))")
            if schema == "shop" { defined = answers.compactMap(\.rows.first?.first) }
        }
        #expect(defined.count > Self.tables.count && defined.contains("商品"))
    }

    // MARK: - go-mysql

    func followGoMySQL() async throws {
        let (node, compare) = (try atNode(), try comparing())
        for sql in [
            "SHOW GLOBAL VARIABLES LIKE 'binlog_format';", "SHOW GLOBAL VARIABLES LIKE 'binlog_row_image'", "SELECT @@GLOBAL.GTID_EXECUTED",
            "SHOW GLOBAL VARIABLES LIKE 'BINLOG_CHECKSUM'", "SET @master_binlog_checksum='NONE', @source_binlog_checksum='NONE'",
            "SET @master_heartbeat_period = 1000000000, @source_heartbeat_period = 1000000000",
        ] {
            #expect(try node.ask(sql).code == nil, "\(sql)")
        }
        // NewTable, before and after DDL
        for table in Self.tables {
            #expect(try compare("show full columns from `shop`.\(table)")[0].rows.count == 4)
            #expect(try compare("show index from `shop`.\(table)")[0].rows.count == 3)
        }
        try await primary.execute("ALTER TABLE shop.Orders ADD added INT")
        #expect(try compare("show full columns from `shop`.`Orders`")[0].rows.last?.first == "added")
        // IsTableExist, after an error
        #expect(try compare("show full columns from `shop`.`gone`")[0].code == 1146)
        for (table, count) in [("gone", 0), ("商品", 1), ("ORDERS", 0)] {
            let sql = "SELECT * FROM INFORMATION_SCHEMA.TABLES WHERE TABLE_SCHEMA = 'shop' and TABLE_NAME = '\(table)' LIMIT 1"
            #expect(try compare(sql)[0].rows.count == count)
        }
    }

    // MARK: - Other statements

    /// Questions of the kinds that Debezium, tap-mysql and python-mysql-replication ask, and the rest of the grammar.
    func compareCatalog() throws {
        let compare = try comparing()
        for sql in [
            "SELECT schema_name, default_collation_name FROM information_schema.schemata ORDER BY 1",
            "SELECT table_name, table_type, table_rows FROM information_schema.tables WHERE table_schema IN ('shop') AND table_name = '商品'",
            "SELECT COLUMN_NAME FROM INFORMATION_SCHEMA.COLUMNS WHERE TABLE_SCHEMA = 'shop' AND TABLE_NAME = '商品' ORDER BY ORDINAL_POSITION",
            #"select 1, c.column_type t from information_schema.columns c where table_name like '2026\_%' order by t desc limit 1, 2"#,
            "use shop; select count(*) from information_schema.statistics where table_schema = database() and not seq_in_index > 1",
            "use information_schema; select distinct table_schema from key_column_usage where table_schema not in ('mysql') order by 1",
        ] {
            #expect(try compare(sql).last?.rows.isEmpty == false, "\(sql)")
        }
        #expect(try compare("select nothing from information_schema.tables")[0].code == 1054)
    }

    func compareOtherForms() throws {
        let compare = try comparing()
        for sql in [
            "show tables", "show databases like 'sh_p'", "show tables from shop like 'O%'", "show tables from missing",
            "show tables in nothing",
            "use shop; show full tables; desc orders; describe orders NOTE; show keys in orders where Seq_in_index = 2",
            "show columns from orders from shop like '%D'", "desc recent", "show create table recent",
            "set @a = 1; desc orders; desc gone; set @a = 2",
        ] {
            _ = try compare(sql)
        }
        #expect(try compare("do 1; do 2;; ") == [.ok, .ok])
        let node = try atNode()
        #expect(try node.askAll("set @a = 1; desc shop.gone; set @a = 2").map(\.code) == [nil, 1146])
        // More than the node answers in one turn.
        #expect(try node.askAll(String(repeating: "select @a;", count: 1100)).flatMap(\.rows) == Array(repeating: ["1"], count: 1100))
        node.send(.setOption(1))
        _ = try node.nextPayload()
        #expect(try node.ask("desc shop.orders; desc shop.orders").code == 1064)
    }

    /// The primary's general log shows what it was sent. Its defaults for new sessions change how quotes and bytes are read.
    func expectNothingElseReachesThePrimary() async throws {
        try await primary.execute(
            """
            SET GLOBAL sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES', GLOBAL init_connect = 'SET NAMES gbk';
            SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON
            """)
        let node = try atNode()
        #expect(try node.ask("set sql_mode = ''") == .ok)
        try await eventually("a new session at the primary") {
            // After this error, the node asks again in a new session.
            _ = try node.ask("show tables from missing")
            return try node.ask("show create table shop.orders").rows.first?.last?.hasPrefix(#"CREATE TABLE "orders""#) == true
        }
        for sql in [
            "select * from shop.secrets", "desc select * from shop.secrets", "explain analyze select * from shop.secrets",
            "desc table shop.secrets", "show databases where (select note from shop.secrets) like 'a%'",
            "show tables from shop where exists (select 1 from shop.secrets)", "show tables from shop where load_file('secrets') is null",
            "show tables from shop /*! where (select 1 from shop.secrets) */", "show columns from shop.orders where sleep(100)",
            "select (select note from shop.secrets) from information_schema.tables",
            "select * from information_schema.tables, shop.secrets",
            "select * from information_schema.column_statistics",
            // In gbk, the last byte of this character and a backtick are one character.
            "show tables from `商`` where (select 1 from shop.orders) -- `", "show tables from `shop\\`` where 1 -- `",
            "show tables from `shop``\u{301} where 1 -- `", "desc shop.gone; drop table shop.secrets",
        ] {
            let answers = try node.askAll(sql)
            #expect(answers.count == 1 && answers[0].code != nil && answers[0].code != 1053, "\(sql): \(answers)")
        }
        let quoted = #"SELECT * FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'shop' AND TABLE_NAME = 'x\' OR \'1' LIMIT 1"#
        let entry = try node.ask(quoted)
        #expect(entry.code == nil && entry.rows.isEmpty)
        let pattern = #"select table_name from information_schema.tables where table_name like '2026\_%' or table_name = 'x\' OR \'1'"#
        #expect(try node.ask(pattern).rows == [["2026_log"]])

        let sent = try await primary.query(
            """
            SET GLOBAL general_log = OFF, GLOBAL init_connect = '', GLOBAL sql_mode = DEFAULT;
            SELECT argument FROM mysql.general_log WHERE user_host LIKE 'repl%' AND command_type = 'Query'
            """
        ).map { $0[0] }
        #expect(sent.contains("SHOW CREATE TABLE `shop`.`orders`"))
        for word in ["secrets", "sleep(", "'x"] { #expect(sent.filter { $0.contains(word) } == []) }
    }

    func expectOnlyThisUser() async throws {
        let account = MySQLServer.Account()
        let other = try RecordingClient(port: follower.mysqlPort, user: account.name, password: account.password)
        #expect(try ["show databases", "desc shop.orders", "use shop"].map { try other.ask($0).code } == [1227, 1235, 1049])
        #expect(try other.ask("select * from information_schema.columns").code == 1227)
        let node = try atNode()
        for (state, code) in [("off", 1235), ("on", nil)] as [(String, UInt16?)] {
            _ = try await control("users", "definitions", "canal", state)
            try await eventually("the open connection to follow") { try node.ask("desc shop.orders").code == code }
        }
    }

    func expectWaitWithoutPrimary() async throws {
        let node = try atNode()
        #expect(try node.ask("desc shop.orders").code == nil)
        await primary.kill()
        node.send(.query(Array("desc shop.orders; select count(*) from information_schema.schemata".utf8)))
        #expect(try await control("users", "definitions", "canal", "on").contains("cannot be checked"))
        try await follower.waitToReport("the failure") { $0.alerts.contains { $0.code == "definitions_unavailable" } }
        try await primary.start()
        #expect(try node.answers().map(\.rows.count) == [4, 1])
        try await follower.waitToReport("no failure") { !$0.alerts.contains { $0.code == "definitions_unavailable" } }
        // Waiting does not help against this.
        try await primary.execute("ALTER USER repl@'127.0.0.1' ACCOUNT LOCK")
        try await eventually("an error after a refused login") { try node.ask("show tables from missing").code == 1053 }
    }

    func expectEndOfWait() async throws {
        await primary.kill()
        let (node, start) = (try atNode(), ContinuousClock.now)
        node.send(.query(Array("show databases".utf8)))
        try await eventually("the connection to end without an error", within: .seconds(240)) { node.isClosed }
        #expect(start.duration(to: .now) > .seconds(100))
    }
}
