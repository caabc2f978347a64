import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo

/// DDL on tables that are not selected.
@Suite struct OtherDefinitionTests {
    /// A DELETE from `shop`.`a`, and then so many statements about other tables that the following ones can be skipped.
    private static func script(_ statements: [String]) -> BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", [.tiny("id"), .tiny("price")], isFull: true)
        script.rows(.deleteRows, 1, columnCount: 2, [[1, 10]])
        script.commit()
        for statement in (0..<DefinitionSieve.unsiftedCount).map({ "CREATE DATABASE d\($0)" }) + statements {
            script.gtid()
            script.query(statement)
        }
        return script
    }

    private static func engine(_ arguments: [String] = []) throws -> UndoEngine {
        var undo = UndoEngine(output: .sql)
        undo.rows = try FilterOptions.parse(["--table", "shop.a", "--type", "delete"] + arguments).rows()
        return undo
    }

    private static func log(_ statements: [String]) throws -> DefinitionLog {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        var empty = DefinitionLog()
        empty.sieve = DefinitionSieve(selecting: try engine().rows)
        return DefinitionWalk.read([.file(try folder.write(script(statements).bytes))], into: empty, meter: nil).log
    }

    @Test(
        "a statement is isolated only if it certainly concerns one table or database",
        arguments: [
            ("CREATE TABLE b (id INT, a INT, table_name TEXT) TABLESPACE innodb_system", "shop.b"),
            ("create table if not exists `x-1`.`b`(id int)", "x-1.b"),
            ("ALTER\nTABLE x.b DROP COLUMN c", "x.b"),
            ("CREATE DATABASE x", "x."),
            ("ALTER TABLE x . a ADD c INT", nil),
            ("ALTER TABLE x /* */ .a ADD c INT", nil),
            ("ALTER TABLE `b``c` ADD c INT", nil),
            ("ALTER TABLE bé ADD c INT", nil),
            ("ALTER TABLE b /*!50100RENAME a*/", nil),
            ("ALTER TABLE b CONVERT PARTITION p TO TABLE a", nil),
            ("ALTER TABLE b DROP FOREIGN KEY f", nil),
            ("ALTER TABLE b DROP CONSTRAINT f", nil),
            ("CREATE TABLE b (id INT REFERENCES a (id))", nil),
            ("CREATE TABLE b (LIKE a)", nil),
            ("CREATE TABLE b SELECT f()", nil),
            ("CREATE OR REPLACE DATABASE x", nil),
            ("CREATE TEMPORARY TABLE b (id INT)", nil),
        ] as [(String, String?)])
    func isolation(statement: String, name: String?) throws {
        var script = BinlogScript()
        let start = script.bytes.count
        script.query(statement)
        let event = Array(script.bytes[start...])
        let found = try IsolatedDefinition(QueryEvent(decoding: event.span.bytes, checksum: .crc32), DatabaseRewrite())
        let text = found.map { "\($0.name.database).\($0.name.table)" }
        #expect(text == name)
    }

    @Test(
        "the history leaves out other tables, unless one of them is connected with a selected table",
        arguments: [
            "ALTER TABLE a ADD stock INT", "RENAME TABLE a TO old, b TO a",
            "CREATE TRIGGER t AFTER INSERT ON a FOR EACH ROW INSERT INTO b SET id=1",
        ],
        [[], ["--where", "id=1"]])
    func history(statement: String, arguments: [String]) throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Self.script(["CREATE TABLE b (price TINYINT, id TINYINT PRIMARY KEY)", statement]).bytes)
        let history = try #require(try Self.engine(arguments).examine([path]).plan.history)
        #expect(history.hasChanged(database: "shop", table: "a", since: 0) != statement.hasPrefix("CREATE"))
        #expect(history.hasChanged(database: "shop", table: "b", since: 0) != statement.hasPrefix("ALTER"))
    }

    @Test(
        "skipped statements are needed only after one that may connect a selected table with another table",
        arguments: [
            ("TRUNCATE a", false),
            ("ALTER TABLE a ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES b (id), COMMENT 'like a table'", false),
            ("RENAME TABLE b TO c", false),
            ("CREATE TRIGGER t AFTER INSERT ON b FOR EACH ROW INSERT INTO c SET id=1", false),
            ("CREATE TABLE a LIKE b", true),
            ("ALTER TABLE b EXCHANGE PARTITION p WITH TABLE a", true),
            ("CREATE TRIGGER t AFTER INSERT ON b FOR EACH ROW INSERT INTO a SET id=1", true),
        ])
    func connection(statement: String, isConnected: Bool) throws {
        #expect(try Self.log(["CREATE TABLE b (id INT)", statement]).lacksStatements == isConnected)
    }

    @Test("dropping a table whose CREATE TABLE was skipped loses no foreign key", arguments: ["b", "older"])
    func drop(table: String) throws {
        let log = try Self.log(["CREATE TABLE b (id INT)", "DROP TABLE \(table)"])
        #expect(!log.lacksStatements)
        #expect((log.foreignKeys.lostTable == nil) == (table == "b"))
    }
}
