import BinlogInput
import ClusterAPI
import Common
import MySQLClient
import Testing

@testable import DataRecovery
@testable import Job
@testable import kingbus_ctl

/// What `pitr` finds out before it changes a server. The backup has the transactions 1 to 10, and the cut is before 20.
@Suite struct PitrForecastTests {
    private static let source = SampleStatus.source
    private static let own = "4e11fa47-71ca-11e1-9e33-c80aa9429562"
    private static let other = "5e11fa47-71ca-11e1-9e33-c80aa9429562"
    private static let shop = ReplayFilter(databases: ["shop"])

    private func set(_ ranges: String) throws -> GTIDSet { try GTIDSet(parsing: "\(Self.source):\(ranges)") }

    private func plan(
        _ executed: String = "1-10", version: String = "8.4.3", note: String = "", filter: ReplayFilter? = nil
    ) throws -> PitrPlan {
        var facts = ObservedServer()
        (facts.version, facts.serverUUID, facts.executed) = (version, Self.own, try set(executed))
        let server = RestoredServer(replica: ReplicaServer(facts: facts), values: ["replica_parallel_workers": "0"], noteText: note)
        return PitrPlan(server: server, before: try GTID(parsing: "\(Self.source):20"), goal: try set("1-19"), filter: filter)
    }

    private func beginning(_ plan: PitrPlan) -> [String] {
        plan.beginning(from: HostPort(host: "kb1", port: 3307), user: "repl", password: nil)
    }

    /// The message with its hint.
    private func refusal(_ check: () throws -> Void) -> String {
        do { try check() } catch { return "\(error)" }
        return "accepted"
    }

    private func refusal(_ plan: PitrPlan, purged: String = "1-5") -> String {
        refusal { try plan.check(log: set("1-23"), purged: set(purged)) }
    }

    private static func table(_ text: String) -> TableName {
        let names = text.split(separator: ".").map(String.init)
        return TableName(database: names[0], table: names.count > 1 ? names[1] : "")
    }

    /// - Parameter log: statements, or `rows shop.orders`. The first one is transaction 11, committed at 11 hours after 1970.
    private func forecast(
        _ log: [String], in database: String = "shop", has tables: [String] = ["shop.orders"], filter: ReplayFilter? = nil,
        ignoresLetterCase: Bool = false
    ) throws -> PitrForecast {
        let names = tables.map(Self.table)
        var server = try plan().server
        server.ignoresLetterCase = ignoresLetterCase
        return PitrForecast(
            plan: PitrPlan(server: server, before: try plan().before, goal: try plan().goal, filter: filter),
            analysis: try visit(log, in: database, with: LogAnalysis(ignoresLetterCase: ignoresLetterCase)),
            contents: ServerContents(databases: Set(names.map(\.database)), tables: Set(names)))
    }

    private func visit<Visitor: LogVisitor>(_ log: [String], in database: String = "shop", with visitor: Visitor) throws -> Visitor {
        var analysis = visitor
        for (number, text) in zip(UInt64(11)..., log) {
            let (gtid, time) = (try GTID(parsing: "\(Self.source):\(number)"), number * 3_600_000_000)
            if text.hasPrefix("rows ") {
                analysis.take(rowsOf: Self.table(String(text.dropFirst("rows ".count))), of: gtid, at: time)
                continue
            }
            var bytes: [UInt8] = []
            QueryEvent.encode(text.utf8, database: database.utf8, in: EventEnvelope(serverID: 1, checksum: .none), into: &bytes)
            analysis.take(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), of: gtid, at: time)
        }
        return analysis
    }

    private func refusal(_ forecast: PitrForecast) -> String { refusal { try forecast.check(systemTimeZone: nil) } }

    // MARK: - GTIDs

    @Test("only purged transactions before the cut are missed, and a server at the cut is accepted")
    func purged() throws {
        #expect(try refusal(plan(), purged: "1-5:21") == "accepted")
        #expect(try refusal(plan(), purged: "1-5:19").contains("has purged: \(Self.source):19"))
        #expect(try refusal(plan("1-19")) == "accepted" && plan("1-19").isAtRecoveryPoint)
    }

    @Test("errant transactions of the backup get other advice than the server's own, and can be accepted")
    func errant() throws {
        var copied = try plan("1-10,\(Self.other):1")
        #expect(refusal(copied).contains("they came with the backup") && refusal(copied).hasSuffix("--accept-errant \(Self.other):1"))
        #expect(try refusal(plan("1-10,\(Self.own):1")).contains("restore the backup again"))
        copied.acceptedErrant = try GTIDSet(parsing: "\(Self.other):1,\(Self.own):1,\(Self.source):20")
        #expect(refusal(copied) == "accepted")
        // Only what the server had at the beginning is accepted.
        #expect(try copied.errant(in: set("1-20,\(Self.other):1,\(Self.own):1")) == set("20,\(Self.own):1"))
    }

    // MARK: - The filter

    @Test("a filter has no wildcards, and comes back from the note with any names")
    func filterText() throws {
        let filter = ReplayFilter(databases: ["a_b%", "it's */ é,."], ignoredTables: [TableName(database: "a_b%", table: "x.`")])
        let plan = try plan(filter: filter)
        #expect(PitrNote(parsing: plan.note.text)?.filter == filter)
        #expect(
            beginning(plan).dropLast().last
                == #"CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (`a_b%`.`x.```), "#
                + #"REPLICATE_WILD_DO_TABLE = ('a\\_b\\%.%', 'it''s */ é,..%') FOR CHANNEL 'kingbus_pitr'"#)
    }

    @Test("after transactions were applied with a filter, it cannot be changed, also if that recovery has ended")
    func keptFilter() throws {
        let first = try plan(filter: Self.shop)
        let ended = String(try #require(first.ending.last).drop { $0 != "'" }.dropFirst().dropLast())
        #expect(try plan(note: ended).server.note == nil)
        for note in [first.note.text, ended] {
            #expect(try refusal(plan("1-12", note: note)).contains("recovered with --database shop"))
            #expect(try refusal(plan("1-12", note: note, filter: ReplayFilter(databases: ["shop", "crm"]))) != "accepted")
            #expect(try plan("1-12", note: note, filter: Self.shop).note.unfiltered == set("1-10"))
            #expect(try refusal(plan("1-12", note: note, filter: Self.shop)) == "accepted")
            #expect(try refusal(plan(note: note)) == "accepted")
        }
        #expect(try refusal(plan("1-12", note: plan().note.text, filter: Self.shop)) == "accepted")
    }

    @Test(
        "only routines and events of other databases are passed over",
        arguments: [
            ("", "CREATE DEFINER=`a b`@`%` PROCEDURE `crm`.`p`() DO 1", true), ("crm", "drop function if exists f", true),
            ("shop", "ALTER EVENT crm.e DISABLE", true), ("crm", "DROP PROCEDURE shop.p", false), ("shop", "DROP EVENT e", false),
            ("crm", "CREATE DEFINER=`a`@`%` FUNCTION `shop` . f() RETURNS INT RETURN crm.g()", false), ("crm", "DROP TABLE event", false),
        ])
    func routines(database: String, statement: String, isExcluded: Bool) {
        let message = "Error 'Unknown database 'crm'' on query. Default database: '\(database)'. Query: '\(statement)'"
        #expect(Self.shop.excludesStatement(ofError: message) == isExcluded)
    }

    @Test("a statement or a foreign key across the filter's border is refused with the wider filter")
    func border() throws {
        let both = ["shop.orders", "crm.log", "old.t"]
        #expect(try refusal(forecast(["rows crm.log", "DROP TABLE crm.log"], has: both, filter: Self.shop)) == "accepted")
        var renaming = try forecast(["RENAME TABLE crm.log TO shop.log"], has: both, filter: Self.shop)
        #expect(refusal(renaming).contains("RENAME TABLE") && refusal(renaming).hasSuffix("use --database crm --database shop"))
        var contents = renaming.contents
        contents.references = [ServerContents.Reference(child: Self.table("crm.log"), parent: Self.table("old.t"))]
        renaming = PitrForecast(plan: renaming.plan, analysis: renaming.analysis, contents: contents)
        #expect(refusal(renaming).hasSuffix("use --database crm --database old --database shop"))
        #expect(try refusal(forecast([], filter: ReplayFilter(databases: ["shp"]))).contains("no database shp"))
    }

    // MARK: - The backup

    @Test("missing tables name their cause: a dump of one database, or one that is not fully loaded")
    func missingTables() throws {
        #expect(try refusal(forecast(["CREATE TABLE t (a INT)", "rows shop.t", "rows shop.orders"])) == "accepted")
        #expect(try refusal(forecast(["rows crm.log"])).hasSuffix("recover only those databases, use --database shop"))
        #expect(try refusal(forecast(["CREATE TABLE crm.t (a INT)"])).hasSuffix("--database shop"))
        #expect(try refusal(forecast(["rows crm.log"], filter: Self.shop)) == "accepted")
        #expect(try refusal(forecast(["rows shop.stock"])).contains("not fully loaded"))
        let primary = Set(["shop", "shop.orders", "shop.t", "shop.stock", "crm"].map(Self.table))
        #expect(try forecast(["CREATE TABLE t (a INT)"]).lacking(of: primary) == Set(["shop.stock", "crm"].map(Self.table)))
    }

    private func tableRefusal(_ forecast: PitrForecast, primary: [String]? = nil, earlier: [String] = [], later: [String] = []) throws
        -> String
    {
        let ignoresCase = forecast.analysis.ignoresLetterCase
        let inventory = TableInventory(
            primary: primary.map { Set($0.map(Self.table)) },
            atBackup: Set(try visit(earlier, with: TableInventory.Census(ignoresLetterCase: ignoresCase)).tables.values),
            later: try visit(later, in: "crm", with: LogAnalysis(ignoresLetterCase: ignoresCase)))
        return refusal { try forecast.check(inventory, isPrimaryCaseSensitive: true) }
    }

    @Test("a table that only the primary, or the log outside the recovery, shows must be in the backup")
    func halfLoadedDump() throws {
        let replay = try forecast(["rows shop.orders"])
        for text in [
            try tableRefusal(replay, primary: ["shop.orders", "shop.zones"]), try tableRefusal(replay, earlier: ["rows shop.zones"]),
            try tableRefusal(replay, earlier: ["CREATE TABLE z (a INT)", "RENAME TABLE z TO zones"]),
            try tableRefusal(replay, later: ["rows shop.zones"]), try tableRefusal(replay, later: ["DROP TABLE shop.zones"]),
        ] {
            #expect(text.contains("has or had: shop.zones") && text.contains("not fully loaded"))
        }
        #expect(try tableRefusal(replay, primary: ["shop", "crm"]).contains("use --database shop;"))
        #expect(try tableRefusal(forecast([], filter: Self.shop), primary: ["shop", "crm"], earlier: ["rows crm.log"]) == "accepted")
    }

    @Test("tables, views and databases that did not exist at the time of the backup are not missed")
    func completeDump() throws {
        let creating = [
            "CREATE TABLE shop.t (a INT)", "rows shop.t", "CREATE VIEW shop.v AS SELECT 1", "CREATE DATABASE IF NOT EXISTS crm",
        ]
        let primary = ["shop", "shop.orders", "shop.t", "shop.v", "crm", "kingbus_flashback"]
        #expect(try tableRefusal(forecast(creating, in: "crm"), primary: primary) == "accepted")
        #expect(try tableRefusal(forecast([]), primary: primary, later: creating + ["DROP TABLE IF EXISTS u"]) == "accepted")
        let earlier = ["rows shop.t", "DROP TABLE t", "rows crm.log", "DROP DATABASE crm", "rows mysql.x", "ALTER TABLE tmp RENAME tmp2"]
        #expect(try tableRefusal(forecast([]), earlier: earlier) == "accepted")
    }

    @Test("a server that ignores letter case, unlike the primary, is refused only if a name has a capital")
    func letterCase() throws {
        let plain = try forecast(["rows shop.orders"], ignoresLetterCase: true)
        #expect(try tableRefusal(plain, primary: ["shop.orders"]) == "accepted")
        #expect(try tableRefusal(plain, primary: ["shop.orders", "shop.Orders"]).contains("confuse shop.Orders with shop.orders"))
        for change in ["rows shop.Orders", "DROP TABLE IF EXISTS Orders", "DROP DATABASE IF EXISTS Shop"] {
            #expect(try tableRefusal(forecast([change], ignoresLetterCase: true)).contains("lower_case_table_names=0"))
        }
    }

    @Test("a filter is refused with statement-based changes, unless no stored program can cross it")
    func statementsAndFilter() throws {
        func outcome(_ log: String, has tables: [String] = ["shop.orders", "crm.log"], _ programs: [(String, String)]?) -> String {
            refusal { try forecast([log], has: tables, filter: Self.shop).checkStatements { programs } }
        }
        let (statement, inward) = ("DELETE FROM crm.log", ("crm", "DELETE FROM `shop`.orders"))
        #expect(outcome(statement, [("shop", "DELETE FROM orders")]) == "accepted" && outcome("rows crm.log", [inward]) == "accepted")
        for text in [outcome(statement, [inward]), outcome(statement, nil), outcome(statement, has: ["shop.orders"], [])] {
            #expect(text.hasSuffix("omit --database"))
        }
    }

    @Test("the databases of an earlier repair or restore need not be in the backup, but one with a table that may be old must")
    func ensuredDatabase() throws {
        func outcome(_ database: String, _ creation: String) throws -> String {
            let log = ["CREATE DATABASE IF NOT EXISTS \(database)", "\(creation) \(database).t (a INT)", "rows \(database).t"]
            return refusal(try forecast(log, in: database))
        }
        #expect(try outcome("shop_restored", "CREATE TABLE") == "accepted")
        #expect(try outcome("kingbus_flashback", "CREATE TABLE IF NOT EXISTS") == "accepted")
        #expect(try outcome("crm", "CREATE TABLE IF NOT EXISTS").contains("it is missing tables that the cluster log changes: crm.t"))
    }

    @Test("a filter leaves out both halves of an XA transaction of other tables")
    func otherXA() throws {
        let log = ["XA START X'6a',X'',1", "rows crm.calls", "XA END X'6a',X'',1", "XA COMMIT X'6a',X'',1"]
        #expect(try Self.shop.otherXATransactions(in: forecast(log).analysis) == set("13-14"))
        #expect(
            try Self.shop.otherXATransactions(in: forecast(log.map { $0.replacing("crm.calls", with: "shop.orders") }).analysis).isEmpty)
    }

    @Test("the commit of an XA transaction that the backup lacks is never offered for --skip")
    func earlierXA() throws {
        let commit = try forecast(["XA COMMIT X'6a',X'',1"])
        #expect(refusal(commit).contains("restore another backup") && !refusal(commit).contains("--skip"))
        #expect(try refusal(forecast(["XA ROLLBACK X'6a',X'',1"])).hasSuffix("--skip \(Self.source):11"))
        #expect(
            refusal(PitrForecast(plan: commit.plan, analysis: commit.analysis, contents: .init(preparedXA: ["X'6A',X'',1"]))) == "accepted")
        #expect(try !ApplierFailure(gtid: GTID(parsing: "\(Self.source):11"), number: 1397, message: "").maySkip)
    }

    @Test("events that have run are refused only without a whole binlog")
    func events() throws {
        var server = try plan().server
        let events = ScheduledEvents(executed: ["shop.fee"])
        server.replica.facts.variables["log_bin"] = "ON"
        try events.check(on: server)
        server.replica.facts.binlogFilters = ["binlog_do_db": "crm"]
        #expect(refusal { try events.check(on: server) }.contains("shop.fee"))
        (server.replica.facts.binlogFilters, server.replica.facts.variables["log_bin"]) = ([:], "OFF")
        #expect(refusal { try events.check(on: server) }.contains("shop.fee"))
    }

    @Test("a delayed replica is refused with the steps that make it a spare server")
    func delayedReplica() throws {
        var (server, channel) = (try plan().server, ReplicationChannel())
        channel.delaySeconds = 3600
        server.replica.facts.channels = [channel]
        let text = refusal { try server.check(in: SampleStatus.status(SampleStatus.json()), registered: [], log: GTIDSet()) }
        #expect(text.contains("delayed replica") && text.contains("RESET REPLICA ALL") && text.contains("auto.cnf"))
    }

    // MARK: - Times

    @Test(
        "the names of a zone's seasons are one zone",
        arguments: [("CET", "CEST", true), ("EDT", "EST", true), ("BST", "GMT", true), ("UTC", "CET", false), ("EEST", "EST", false)])
    func zones(first: String, second: String, areSame: Bool) { #expect(SystemTimeZone.mayBeSame(first, second) == areSame) }

    @Test("another zone of the machine is refused only if a statement has used it")
    func systemZone() throws {
        let rows = try forecast(["rows shop.orders"])
        try rows.check(systemTimeZone: "CET")
        var (analysis, bytes) = (rows.analysis, [UInt8]())
        // The status variable 5 is the session's time_zone.
        let zone: [UInt8] = [5, 6] + "SYSTEM".utf8
        EventEnvelope(serverID: 1, checksum: .none).encode(.query, into: &bytes) { body in
            body += [UInt8](repeating: 0, count: 11) + [UInt8(zone.count), 0]
            body += zone + [0] + Array("ALTER TABLE shop.orders MODIFY paid DATETIME".utf8)
        }
        analysis.take(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), of: try GTID(parsing: "\(Self.source):12"), at: 0)
        let altering = PitrForecast(plan: rows.plan, analysis: analysis, contents: rows.contents)
        try altering.check(systemTimeZone: "UTC")
        #expect(refusal { try altering.check(systemTimeZone: "CET") }.contains("time zone is UTC but the primary's is CET"))
    }

    // MARK: - MySQL 5.7

    @Test("MySQL 5.7 gets its own words, saves nothing, and is refused for a newer primary")
    func oldRelease() throws {
        var plan = try plan(version: "5.7.44", filter: Self.shop)
        plan.skip = try set("15")
        let statements = beginning(plan) + plan.ending
        #expect(!statements.contains { $0.contains(/PERSIST|REPLICA |SOURCE|gtid_purged|kingbus_pitr'|GLOBAL (init_)?replica/) })
        #expect(statements.contains("SET gtid_next = '\(Self.source):15'") && statements.contains("SET GLOBAL slave_parallel_workers = 0"))
        #expect(plan.server.dialect.setting(["replica_parallel_type": "DATABASE"]) == ["SET GLOBAL slave_parallel_type = 'DATABASE'"])
        #expect(plan.ending.contains { $0.contains("REPLICATE_WILD_DO_TABLE = ()") })
        try plan.server.check(release: ServerVersion(5, 7, 20))
        #expect(throws: ToolError.self) { try plan.server.check(release: ServerVersion(8, 0, 33)) }
    }
}
