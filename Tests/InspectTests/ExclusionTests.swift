import ArgumentParser
import BinlogInput
import Common
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// `--exclude-table` and `--exclude-database`.
@Suite struct ExclusionTests {
    private static func filter(_ arguments: String...) throws -> RowFilter { try FilterOptions.parse(arguments).rows() }

    @Test("excluded tables are left out, whatever the other filters are")
    func tables() throws {
        let filter = try Self.filter("--database", "shop", "--exclude-table", "log*", "--exclude-table", "shop.audit")
        #expect(filter.wants(database: "shop", table: "orders"))
        #expect(!filter.wants(database: "shop", table: "logins"))
        #expect(!filter.wants(database: "shop", table: "audit"))
        #expect(!filter.wants(database: "other", table: "orders"))
        let others = try Self.filter("--exclude-database", "tmp*")
        #expect(others.wants(database: "shop", table: "orders"))
        #expect(!others.wants(database: "tmp1", table: "orders"))
        #expect(!others.isEmpty)
    }

    /// How much of a statement is excluded with `shop.audit` and the database `logs`.
    private static func exclusion(_ statement: String, in database: String = "shop") throws -> RowFilter.Exclusion {
        var bytes: [UInt8] = []
        QueryEvent.encode(statement.utf8, database: database.utf8, in: EventEnvelope(serverID: 1, checksum: .none), into: &bytes)
        let filter = try filter("--exclude-table", "shop.audit", "--exclude-database", "logs")
        return filter.exclusion(of: try QueryEvent(decoding: bytes.span.bytes, checksum: .none))
    }

    @Test(
        "a statement is left out if all its changes are", .enabled(if: runsAllTests),
        arguments: [
            "ALTER TABLE audit ADD v INT", "TRUNCATE audit", "TRUNCATE TABLE `shop`.`audit`", "DROP TABLE IF EXISTS `audit`,logs.x /* x */",
            "CREATE TABLE IF NOT EXISTS audit (id INT)", "CREATE UNIQUE INDEX i ON audit (id)", "RENAME TABLE audit TO logs.audit",
            "INSERT INTO audit SELECT * FROM orders", "/*!40000 ALTER TABLE audit DISABLE KEYS */", "DELETE FROM audit WHERE id = 1",
            "update audit set orders = 1", "DROP DATABASE logs", "ALTER TABLE audit RENAME COLUMN a TO b",
            "ALTER SEQUENCE IF EXISTS audit RESTART 1", "DROP INDEX i ON audit", "ANALYZE TABLE audit",
            "CREATE TEMPORARY TABLE audit (id INT)", "CREATE OR REPLACE DATABASE logs",
            "SET STATEMENT max_statement_time=1 FOR INSERT INTO audit VALUES (1)",
        ])
    func leftOut(statement: String) throws { #expect(try Self.exclusion(statement) == .everything) }

    @Test(
        "a statement stays if none of its changes is left out",
        arguments: [
            "ALTER TABLE orders ADD audit INT", "INSERT INTO orders SELECT * FROM audit", "CREATE VIEW v AS SELECT * FROM audit",
            "CREATE TABLE other.audit (id INT)", "GRANT SELECT ON shop.audit TO u", "DELETE FROM orders WHERE a = 'audit' -- audit",
            "UPDATE orders, items SET a = 1", "CREATE DATABASE x",
        ])
    func kept(statement: String) throws { #expect(try Self.exclusion(statement) == .nothing) }

    @Test(
        "a statement that may change both is recognised",
        arguments: [
            "DROP TABLE audit, orders", "RENAME TABLE orders TO audit", "ALTER TABLE audit RENAME orders", "UPDATE orders, audit SET a = 1",
            "DELETE a FROM orders a, logs.x", "DROP DATABASE shop", "ALTER TABLE orders EXCHANGE PARTITION p WITH TABLE audit",
        ])
    func mixed(statement: String) throws { #expect(try Self.exclusion(statement) == .some) }

    @Test("a statement in an excluded database may change another one")
    func otherDatabase() throws {
        #expect(try Self.exclusion("ALTER TABLE shop.orders ADD v INT", in: "logs") == .nothing)
        #expect(try Self.exclusion("ALTER SEQUENCE shop.s RESTART 1", in: "logs") == .nothing)
        #expect(try Self.exclusion("UPDATE a, b SET v = 1", in: "logs") == .everything)
        #expect(try Self.exclusion("UPDATE a, shop.orders SET v = 1", in: "logs") == .some)
        #expect(try Self.exclusion("CREATE VIEW v AS SELECT a.x FROM a", in: "logs") == .everything)
    }

    private static func inspect(_ format: PrintOptions.Format, _ statements: [String]) throws -> Inspected {
        var file = ScriptedFile()
        for statement in statements { file.query(statement) }
        file.query("BEGIN")
        file.table(7, name: "t")
        file.table(8, name: "audit")
        file.insert([[1]], table: 7, endsStatement: false)
        file.insert([[2]], table: 8)
        file.commit()
        let folder = try TemporaryFolder()
        let rows = try filter("--exclude-table", "audit")
        return try Inspected([try folder.write(file.bytes)], InspectOptions(print: PrintOptions(format: format, rows: rows)))
    }

    @Test("rows and statements of other tables are printed")
    func output() throws {
        let statements = ["CREATE TABLE audit (a LONGBLOB)", "CREATE TABLE t (a LONGBLOB)"]
        let text = try Self.inspect(.text, statements)
        #expect(text.rows.count == 1)
        #expect(text.lines.count { $0.contains("CREATE TABLE") } == 1)
        let sql = try Self.inspect(.sql, statements)
        #expect(sql.error == nil)
        #expect(sql.lines.filter { $0.hasPrefix("CREATE") || $0.hasPrefix("INSERT") }.count == 2)
        #expect(!sql.lines.contains { $0.contains("audit") })
    }

    @Test("sql refuses a statement that also changes excluded tables, and text prints it")
    func refused() throws {
        let statements = ["DROP TABLE audit, t"]
        #expect(try Self.inspect(.text, statements).lines.contains { $0.contains("DROP TABLE") })
        let sql = try Self.inspect(.sql, statements)
        #expect(sql.error?.code == .failure)
        #expect(!sql.lines.contains { $0.hasPrefix("DROP") })
    }
}
