import Testing

@testable import Common

/// Schema files that alter their tables.
@Suite struct MigrationFileTests {
    private static let table = "CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a','b')) CHARSET=latin1;\n"

    private static func tables(_ text: String) throws -> [TableSchema] { try TableSchema.tables(parsing: Array(text.utf8)) }

    /// Each table with its columns. A star marks the primary key.
    private static func shown(_ text: String) throws -> String {
        try tables(text).map { table in
            let columns = table.columns.map { column in
                (table.primaryKey.contains { $0.column == column.name } ? "*" : "") + column.name + column.labels.map { ":\($0)" }.joined()
            }
            return "\(table.name)(\(columns.joined(separator: " ")))"
        }.joined(separator: " ")
    }

    @Test(
        "statements are applied in their order",
        arguments: [
            ("ALTER TABLE t MODIFY e ENUM('c','a','b');", "t(*id e:c:a:b)"),
            ("ALTER TABLE T CHANGE id number INT AFTER e, ADD v INT FIRST", "t(v e:a:b *number)"),
            ("ALTER TABLE t DROP PRIMARY KEY; ALTER TABLE t ADD PRIMARY KEY (E), DROP id;", "t(*e:a:b)"),
            ("ALTER TABLE t DROP PRIMARY KEY, ADD k INT PRIMARY KEY;", "t(id e:a:b *k)"),
            ("RENAME TABLE t TO u; ALTER TABLE u DROP e, RENAME TO v;", "v(*id)"),
            ("CREATE TABLE u LIKE t; ALTER TABLE u DROP e; RENAME TABLE t TO old, u TO t; DROP TABLE old;", "t(*id)"),
            ("CREATE TABLE u (LIKE t); DROP TABLE IF EXISTS t, x;", "u(*id e:a:b)"),
            ("CREATE TABLE IF NOT EXISTS t (x INT);", "t(*id e:a:b)"),
            ("CREATE OR REPLACE TABLE t AS SELECT 1;", ""),
            ("DROP TABLE IF EXISTS T; CREATE TABLE T (x INT) ENGINE=InnoDB\nALTER TABLE T ADD y INT", "t(*id e:a:b) T(x y)"),
            ("USE x; CREATE TABLE u (a INT); DROP DATABASE x;", "t(*id e:a:b)"),
            ("/*!40000 ALTER TABLE `t` DISABLE KEYS */; ALTER TABLE elsewhere DROP e; GRANT ALTER, DROP ON t TO x;", "t(*id e:a:b)"),
            ("DELIMITER $$\nCREATE PROCEDURE p() BEGIN DO 1; DROP TABLE t; END$$\nDELIMITER ;\nALTER TABLE t DROP e;", "t(*id)"),
            ("DELIMITER $$\nDROP PROCEDURE IF EXISTS p$$\nDELIMITER ;\nCREATE PROCEDURE p() DO 1;\nALTER TABLE t DROP e;", "t(*id)"),
            ("DELIMITER $$\nALTER TABLE t DROP e$$\nRENAME TABLE t TO u$$", "u(*id)"),
            ("CREATE PROCEDURE p() BEGIN IF 1 THEN DO 1; END IF; DROP TABLE t; END; CALL p(); ALTER TABLE t DROP e;", "t(*id)"),
        ])
    func applied(statements: String, expected: String) throws { #expect(try Self.shown(Self.table + statements) == expected) }

    @Test(
        "a statement with an unknown effect is refused with its line",
        arguments: [
            ("ALTER TABLE t FROBNICATE e;", "(`FROBNICATE` cannot be parsed): ALTER TABLE t FROBNICATE e"),
            ("ALTER TABLE t DROP x;", "(the statement refers to an unknown column `x`): ALTER TABLE t DROP x"),
            ("CREATE PROCEDURE p() ALTER TABLE t DROP e; CALL p;", "(it calls a procedure that alters tables): CALL p"),
            ("PREPARE s FROM 'ALTER TABLE t DROP e'; EXECUTE s;", "(it executes dynamic SQL): EXECUTE s"),
        ])
    func refused(statements: String, reason: String) throws {
        let error = try #require(throws: CodecError.self) { try Self.tables(Self.table + "\n" + statements) }
        #expect(error.reason == "cannot apply the statement at line 3 \(reason)")
    }

    @Test func `A delimiter ends the statement before a CALL`() {
        let statements = "DELIMITER $$\nCREATE PROCEDURE p() ALTER TABLE t DROP e$$\nSET @x=1$$ CALL p()$$"
        #expect(throws: CodecError.self) { try Self.tables(Self.table + statements) }
    }

    @Test func `An ALTER that only copies the rows in a named zone is not a change of the table`() throws {
        let change = "ALTER TABLE t MODIFY e ENUM('c','a','b')"
        var log = try SchemaLog(today: Self.table + change)
        log.add(change)
        var session = TableStatement.Session(database: "d")
        session.clock.timeZone = "Europe/Berlin"
        let read = TableStatement("ALTER TABLE t FORCE, ALGORITHM=COPY", session)
        let rebuild = try #require(read)
        #expect(rebuild.isOnlyRebuild && rebuild.tables.isEmpty)
        log.history.add(rebuild, at: 2, place: "#2")
        #expect(!log.history.hasChanged(database: "d", table: "t", since: 1))
        #expect(log.history.wasRebuilt(database: "d", table: "t", since: 1))
        #expect(!log.history.wasRebuilt(database: "d", table: "t", since: 2))
        let map = try TableMapEvent.mapping("t", "id INT, e ENUM('a','b')")
        #expect(log.columns(of: map, at: 0) == "id, e(a|b)")
    }

    @Test func `Charsets, NOT NULL, triggers and foreign keys follow the statements`() throws {
        let tables = try Self.tables(
            Self.table + """
                CREATE TABLE c (p INT, q INT, CONSTRAINT one FOREIGN KEY (p) REFERENCES t (id), CONSTRAINT two FOREIGN KEY (q) REFERENCES t (id));
                CREATE TRIGGER kept AFTER INSERT ON t FOR EACH ROW SET @a = 1;
                CREATE TRIGGER gone AFTER DELETE ON t FOR EACH ROW SET @a = 1;
                ALTER TABLE c DROP FOREIGN KEY two, CHANGE p parent INT;
                RENAME TABLE t TO u;
                DROP TRIGGER IF EXISTS gone;
                ALTER TABLE u RENAME COLUMN id TO number, ADD s VARCHAR(5) NOT NULL;
                """)
        #expect(tables[0].triggers == ["kept"] && tables[0].mandatoryColumns == ["number", "s"] && tables[0].columns[2].charset == .latin1)
        #expect(tables[1].foreignKeys == [ForeignKey(name: "one", columns: ["parent"], parentTable: "u", parentColumns: ["number"])])
    }

    @Test func `A file shows the definition before an ALTER that the log has, too`() throws {
        let changes = ["ALTER TABLE t MODIFY e ENUM('c','a','b')", "ALTER TABLE t DROP id"]
        let map = try TableMapEvent.mapping("t", "id INT, e ENUM('a','b')")
        var log = try SchemaLog(today: Self.table + changes.joined(separator: ";"))
        log.add(all: changes)
        #expect(log.columns(of: map, at: 0) == "id, e(a|b)")
        #expect(log.columns(of: map, at: 1) == "id, e(c|a|b)")
        var other = try SchemaLog(today: Self.table + changes[0])
        other.add("ALTER TABLE t MODIFY e ENUM('c','a','b') NOT NULL")
        #expect(other.columns(of: map, at: 0) == "id, e")
    }
}
