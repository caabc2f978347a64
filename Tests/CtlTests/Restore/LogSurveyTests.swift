import Common
import Testing

@testable import DataRecovery
@testable import kingbus_ctl

@Suite struct LogSurveyTests {
    /// Gives a visitor statements as the transactions 1, 2, and so on. `rows shop.t` stands for row events.
    private func visit<Visitor: LogVisitor>(_ visitor: Visitor, _ statements: [String]) throws -> Visitor {
        var visitor = visitor
        for (index, statement) in statements.enumerated() {
            let gtid = try GTID(parsing: "\(SampleStatus.source):\(index + 1)")
            if statement.hasPrefix("rows ") {
                visitor.take(
                    rowsOf: try #require(TableSelection.name(parsing: String(statement.dropFirst(5)))), of: gtid, at: UInt64(index))
                continue
            }
            var bytes: [UInt8] = []
            QueryEvent.encode(statement.utf8, database: "shop".utf8, in: EventEnvelope(serverID: 1, checksum: .none), into: &bytes)
            visitor.take(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), of: gtid, at: UInt64(index))
        }
        return visitor
    }

    private func survey(_ statements: String...) throws -> LogSurvey { try visit(LogSurvey(ignoresLetterCase: false), statements) }

    @Test(
        "the accident is the last statement that has removed rows of the named tables",
        arguments: [
            ("shop.a", ["TRUNCATE a", "DROP TABLE a", "DROP TABLE b", "DROP TABLE crm.a"], 2),
            ("shop.a", ["DROP TABLE a", "DROP TABLE IF EXISTS a", "CREATE TABLE a (i INT)"], 1),
            ("shop.a", ["DROP TABLE a", "CREATE TABLE a (i INT)", "ALTER TABLE a DROP PARTITION p1"], 3),
            ("shop.a", ["DROP DATABASE shop", "CREATE DATABASE shop", "DROP TABLE IF EXISTS a"], 1),
            ("shop.a", ["DROP TABLE a", "DROP DATABASE shop"], 1),
            ("shop.a shop.b", ["TRUNCATE b", "TRUNCATE a", "TRUNCATE b"], 2),
            ("shop.*", ["TRUNCATE a", "RENAME TABLE a TO _a_old, _a_new TO a", "DROP TABLE _a_old"], 1),
            ("shop.*", ["TRUNCATE a", "DROP DATABASE shop", "CREATE DATABASE shop", "DROP TABLE IF EXISTS b"], 2),
            ("shop.a", ["DROP TEMPORARY TABLE a", "ALTER TABLE a DROP COLUMN i", "TRUNCATE A"], 0),
        ])
    func accidents(names: String, statements: [String], number: UInt64) throws {
        let selection = TableSelection(names: names.split(separator: " ").compactMap { TableSelection.name(parsing: String($0)) })
        #expect(try visit(AccidentSearch(selection, ignoresLetterCase: false), statements).accident?.statement.gtid.number ?? 0 == number)
    }

    @Test("a backup needs the tables that the log changes before it creates them")
    func needed() throws {
        let survey = try survey(
            "rows shop.a", "CREATE TABLE b (i INT)", "rows shop.b", "RENAME TABLE c TO d", "rows shop.d", "DROP TABLE b")
        #expect(survey.needed.keys.map(\.plain).sorted() == ["shop.a", "shop.c"])
        #expect(survey.created.map(\.plain) == ["shop.d"] && survey.dropped.map(\.plain).sorted() == ["shop.b", "shop.c"])
        #expect(survey.removals.map(\.statement.text) == ["DROP TABLE b"])
    }

    @Test("a backup does not need the temporary tables of a session that logs statements")
    func temporary() throws {
        let survey = try survey(
            "CREATE TEMPORARY TABLE t (i INT)", "INSERT INTO t VALUES (1)", "TRUNCATE t", "INSERT INTO a SELECT * FROM t")
        #expect(survey.needed.keys.map(\.plain) == ["shop.a"])
    }

    @Test("databases are linked by the statements that change one of them, also through a third")
    func links() throws {
        let survey = try survey(
            "RENAME TABLE crm.a TO old.a", "RENAME TABLE old.a TO shop.a", "CREATE TABLE b LIKE models.b",
            "INSERT INTO stats.t SELECT * FROM shop.a", "GRANT SELECT ON other.* TO bob")
        #expect(survey.linked(to: ["shop"]).mapValues(\.gtid.number) == ["old": 2, "crm": 1, "models": 3])
        #expect(Array(survey.rowStatements.keys) == ["stats"])
    }

    @Test("the end of an XA transaction is noted if the log does not have its beginning")
    func earlierXA() throws {
        let survey = try survey("XA COMMIT X'61',X'',1", "XA START X'62',X'',1", "XA END X'62',X'',1", "XA COMMIT X'62',X'',1")
        #expect(survey.earlierXA.values.map(\.gtid.number) == [1])
    }

    @Test("only the rows of a dropped partition are offered for a merge")
    func partitions() {
        #expect(NextSteps.partitions(in: "alter table a drop partition p1, `p 2`") == "p1, `p 2`")
        #expect(NextSteps.partitions(in: "ALTER TABLE a TRUNCATE PARTITION ALL") == nil && NextSteps.partitions(in: "TRUNCATE a") == nil)
    }
}
