import Common
import Foundation
import MySQLClient
import MySQLWire
import TestSupport
import Testing

@testable import NodeRows

extension IntegrationTests {
    /// Changes that are placed between the reads of one round, at a primary and its direct replica. The primary's binlog is the log.
    @Suite("RowRaces", .serialized) struct RowRaces {
        private struct Race {
            var name: String
            var table: String
            var key: RowKey
            /// Before the round; between the primary's first read and the replica's; and between that and the primary's second read.
            var before: [String] = [], there: [String], back: [String] = []
            /// Nil for equal.
            var verdict: Verdict?
            /// Whether the three reads alone look like a difference.
            var foolsReads = true
        }

        private static let toggle = "UPDATE switches SET is_on = NOT is_on WHERE id = 1"
        private static let xaToggle = ["XA START 'r'", toggle, "XA END 'r'"]
        private static let swap = "RENAME TABLE switches TO spare, standby TO switches, spare TO standby"
        private static let schema = """
            CREATE DATABASE race; USE race;
            CREATE TABLE switches (id SMALLINT PRIMARY KEY, is_on BOOL, note INT); INSERT INTO switches VALUES (1, 0, 0), (2, 0, 0);
            CREATE TABLE standby LIKE switches; INSERT INTO standby VALUES (1, 9, 9);
            CREATE TABLE tags (name CHAR(8) PRIMARY KEY); INSERT INTO tags VALUES ('red');
            CREATE TABLE days (day DATE PRIMARY KEY, n INT); INSERT INTO days VALUES ('2030-01-01', 0);
            CREATE TABLE links (a INT, b INT); INSERT INTO links VALUES (1, 1);
            CREATE TABLE teams (id INT PRIMARY KEY); INSERT INTO teams VALUES (10), (20), (30);
            CREATE TABLE players (id INT PRIMARY KEY, team INT, FOREIGN KEY (team) REFERENCES teams (id) ON UPDATE CASCADE ON DELETE CASCADE);
            INSERT INTO players VALUES (1, 10), (2, 20), (3, 30)
            """

        private static let races = [
            Race(name: "a value changes back", table: "switches", key: ["1"], there: [toggle], back: [toggle]),
            Race(
                name: "a row comes and goes", table: "switches", key: ["-7"], there: ["INSERT INTO switches VALUES (-7, 0, 0)"],
                back: ["DELETE FROM switches WHERE id = -7"]),
            Race(
                name: "a key changes only its case", table: "tags", key: ["726564"], there: ["UPDATE tags SET name = 'RED'"],
                back: ["UPDATE tags SET name = 'red'"]),
            Race(
                name: "a cascade changes a value back", table: "players", key: ["1"], there: ["UPDATE teams SET id = 11 WHERE id = 10"],
                back: ["UPDATE teams SET id = 10 WHERE id = 11"], verdict: .undecided),
            Race(name: "a cascade deletes", table: "players", key: ["2"], there: ["DELETE FROM teams WHERE id = 20"], foolsReads: false),
            Race(name: "two tables swap twice", table: "switches", key: ["1"], there: [swap], back: [swap], verdict: .undecided),
            Race(
                name: "an XA transaction was prepared earlier", table: "switches", key: ["1"],
                before: xaToggle + ["XA PREPARE 'r'"], there: ["XA COMMIT 'r'"], foolsReads: false),
            Race(
                name: "XA transactions change a value back", table: "switches", key: ["1"],
                there: xaToggle + ["XA PREPARE 'r'", "XA COMMIT 'r'"], back: xaToggle + ["XA PREPARE 'r'", "XA COMMIT 'r'"]),
            Race(
                name: "they commit in one phase", table: "switches", key: ["1"], there: xaToggle + ["XA COMMIT 'r' ONE PHASE"],
                back: xaToggle + ["XA COMMIT 'r' ONE PHASE"]),
            Race(
                name: "the key is a date", table: "days", key: ["2030-01-01"], there: ["UPDATE days SET n = 1"],
                back: ["UPDATE days SET n = 0"], verdict: .undecided),
            Race(
                name: "there is no key", table: "links", key: TablePair.wholeTable, there: ["UPDATE links SET b = 2"],
                back: ["UPDATE links SET b = 1"], verdict: .undecided),
            Race(
                name: "the images are minimal", table: "switches", key: ["1"], before: ["SET binlog_row_image = MINIMAL"], there: [toggle],
                back: [toggle], verdict: .undecided),
            Race(
                name: "statements are logged", table: "switches", key: ["1"], before: ["SET binlog_format = STATEMENT"], there: [toggle],
                back: [toggle], verdict: .undecided),
        ]

        private struct Binlog: ComparisonLog {
            let path: String
            let connection: MySQLConnection
            /// Hides all events, as if there were no log.
            var isBlind = false

            private var executed: GTIDSet { try! GTIDSet(parsing: connection.query("SELECT @@gtid_executed").text(row: 0, column: 0)!) }
            private var bytes: [UInt8] { Array(FileManager.default.contents(atPath: path)!.dropFirst(4)) }

            var end: LogMark { LogMark(executed: executed, segment: 0, index: 0, offset: UInt64(bytes.count)) }

            func contains(_ gtids: GTIDSet) -> Bool { gtids.isSubset(of: executed) }

            func read(from mark: LogMark, to end: LogMark, into evidence: inout LogEvidence) throws -> LogMark? {
                let bytes = bytes
                var cursor = EventCursor(bytes.span.bytes)
                while !isBlind, let header = try cursor.next() {
                    if cursor.start == 0 || cursor.start >= mark.offset { try evidence.add(cursor.event, header: header, checksum: .crc32) }
                }
                return nil
            }
        }

        private struct Pair {
            let primary: MySQLServer, replica: MySQLServer

            init() async throws {
                async let second = MySQLServer.start("replica")
                (primary, replica) = (try await MySQLServer.start("primary"), try await second)
                try await primary.create()
                try await replica.replicate(fromPort: primary.port)
                try await primary.execute(schema)
                try await replica.waitToApply(primary.executedGTIDSet())
            }

            func connect(to server: MySQLServer) throws -> MySQLConnection {
                let connection = try MySQLConnection(to: MySQLURL(parsing: "mysql://root@127.0.0.1:\(server.port)"), password: nil)
                try connection.query("USE race")
                return connection
            }

            func parties(isBlind: Bool = false) throws -> Round.Parties {
                let servers = try [primary, replica].map { server in
                    let connection = try connect(to: server)
                    let uuid = try connection.query("SELECT @@server_uuid").text(row: 0, column: 0)!
                    return ComparedServer(name: "\(server.port)", serverUUID: uuid, percent: 100, stopper: Stopper()) { _ in connection }
                }
                let log = Binlog(path: try primary.binlogFiles.last!, connection: try connect(to: primary), isBlind: isBlind)
                return Round.Parties(primary: servers[0], replica: servers[1], isStrict: true, log: log)
            }

            func round(about key: RowKey, of table: String, isBlind: Bool = false) throws -> Round {
                let (parties, name) = (try parties(isBlind: isBlind), TableName(database: "race", table: table))
                try until { try parties.replica.has(parties.log.end.executed) }
                let pair = try TablePair(
                    primary: ComparedTable(name, at: parties.primary), replica: ComparedTable(name, at: parties.replica))
                return Round(about: [key], of: .rows(pair), parties)
            }

            func until(_ condition: () throws -> Bool) throws {
                let deadline = ContinuousClock.now + .seconds(60)
                while try !condition() {
                    try #require(.now < deadline, "the condition does not come true")
                    usleep(1000)
                }
            }

            /// Advances a round until it waits for a stage, or to its end. It returns the verdicts if the round has ended.
            func advance(_ round: inout Round, to stage: Round.Stage? = nil) throws -> [Verdict]? {
                var judged: [Round.Judged]?
                try until {
                    judged = try round.advance()
                    return judged != nil || round.stage == stage
                }
                return judged?.map(\.verdict)
            }
        }

        @Test("no change between the reads of a round is taken for a difference, and most would be without the log")
        func placed() async throws {
            let pair = try await Pair()
            try await onThread {
                for race in Self.races {
                    let writer = try pair.connect(to: pair.primary)
                    for statement in race.before { try writer.query(statement) }
                    var rounds = try [false, true].map { try pair.round(about: race.key, of: race.table, isBlind: $0) }
                    for index in rounds.indices { #expect(try pair.advance(&rounds[index], to: .replica) == nil) }
                    for statement in race.there { try writer.query(statement) }
                    let parties = try pair.parties()
                    try pair.until { try parties.replica.has(parties.log.end.executed) }
                    for index in rounds.indices { #expect(try pair.advance(&rounds[index], to: .primaryAgain) == nil, "\(race.name)") }
                    for statement in race.back { try writer.query(statement) }
                    #expect(try pair.advance(&rounds[0]) == (race.verdict.map { [$0] } ?? []), "\(race.name)")
                    #expect(try pair.advance(&rounds[1])?.isEmpty == !race.foolsReads, "\(race.name), without the log")
                }

                // The cascade comes between the mark and the first read. Both reads of the primary agree, and the log need not name the row.
                let (writer, replica) = (try pair.connect(to: pair.primary), try pair.connect(to: pair.replica))
                var round = try pair.round(about: ["3"], of: "players", isBlind: true)
                try replica.query("STOP REPLICA SQL_THREAD")
                try writer.query("DELETE FROM teams WHERE id = 30")
                #expect(try pair.advance(&round, to: .replica) == nil)
                #expect(try round.advance() == nil && round.stage == .replica)
                try replica.query("START REPLICA SQL_THREAD")
                #expect(try pair.advance(&round) == [])

                // The log has a whole row that the replica lacks. That settles nothing while its applier may yet stop at it.
                for statement in ["SET sql_log_bin = 0", "DELETE FROM standby"] { try replica.query(statement) }
                round = try pair.round(about: ["1"], of: "standby")
                #expect(try pair.advance(&round, to: .primaryAgain) == nil)
                try replica.query("STOP REPLICA SQL_THREAD")
                try writer.query("UPDATE standby SET note = 10")
                #expect(try pair.advance(&round, to: .applier) == nil && round.advance() == nil)
                for statement in ["INSERT INTO standby VALUES (1, 9, 9)", "START REPLICA SQL_THREAD"] { try replica.query(statement) }
                #expect(try pair.advance(&round) == [])

                // A row that really differs is found, although its neighbour changes meanwhile.
                try replica.query("UPDATE switches SET note = 1 WHERE id = 2")
                round = try pair.round(about: ["2"], of: "switches")
                try writer.query(Self.toggle)
                #expect(try pair.advance(&round) == [.differs(.changed)])

                // An XA transaction that is only prepared or is rolled back does not rewrite it, whichever XIDs commit later.
                let prepare = ["XA START 'r'", "UPDATE switches SET is_on = 7 WHERE id = 2", "XA END 'r'", "XA PREPARE 'r'"]
                let reuse = ["XA ROLLBACK 'r'"] + Self.xaToggle + ["XA PREPARE 'r'", "XA COMMIT 'r'"]
                let other = try pair.connect(to: pair.primary)
                for statements in [prepare + reuse, prepare] {
                    round = try pair.round(about: ["2"], of: "switches")
                    for statement in statements { try writer.query(statement) }
                    for statement in ["XA START 's'", Self.toggle, "XA END 's'", "XA PREPARE 's'", "XA COMMIT 's'"] {
                        try other.query(statement)
                    }
                    #expect(try pair.advance(&round) == [.undecided])
                }
            }
        }

        @Test("the scan goes on while a round waits, and another comparison continues before the first doubt")
        func position() async throws {
            let pair = try await Pair()
            try await pair.primary.execute(
                """
                USE race; CREATE TABLE pages (id INT PRIMARY KEY, n INT); SET cte_max_recursion_depth = 30000;
                INSERT INTO pages WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 30000) SELECT i, 0 FROM s
                """)
            try await pair.replica.waitToApply(pair.primary.executedGTIDSet())
            try await pair.replica.execute("STOP REPLICA SQL_THREAD; SET sql_log_bin = 0; DELETE FROM race.pages WHERE id IN (3000, 29000)")
            try await pair.primary.execute("UPDATE race.pages SET n = 1 WHERE id BETWEEN 2000 AND 2200")
            try await onThread {
                let (parties, name) = (try pair.parties(), TableName(database: "race", table: "pages"))
                let first = TableComparison(of: name, .rows(after: nil), primary: parties.primary, replicas: [parties])
                try pair.until { try !first.advance() && first.rowCount == 30000 }
                let position = try #require(first.position)
                #expect(!first.isDone && first.doubtCount == 203 && (1..<2000).contains(Int(position.key[0]) ?? 0))

                try pair.connect(to: pair.replica).query("START REPLICA SQL_THREAD")
                let next = TableComparison(
                    of: name, .rows(after: position), primary: parties.primary, replicas: [parties])
                try pair.until { try !next.advance() && next.isDone }
                #expect(next.rowCount == 30000 - UInt64(position.key[0])!)
                #expect(next.findings.map(\.finding.firstKeys?.texts) == [["missing (id=3000)", "missing (id=29000)"]])
            }
        }
    }
}
