import Testing

@testable import Common

@Suite struct ColumnChangeTests {
    /// Whether each value can be written by SQL, and by a row event.
    private static func fits(_ then: String, _ now: String) throws -> (text: Bool, row: Bool) {
        func column(_ text: String) throws -> ColumnSchema {
            try TableSchema.tables(parsing: Array("CREATE TABLE t (a \(text)) CHARSET=utf8mb4".utf8))[0].columns[0]
        }
        let change = ColumnChange(from: TableMapEvent.Column(try column(then), isFull: true), to: try column(now))
        #expect((then == now) == change.aspects.isEmpty)
        return (change.obstacleToText == nil, change.obstacleToRow == nil)
    }

    @Test(
        "A column that is the same takes everything back",
        arguments: [
            "INT", "BIGINT UNSIGNED", "DECIMAL(10,2)", "FLOAT", "BIT(3)", "YEAR", "TIME(3)", "DATETIME", "CHAR(10)", "VARCHAR(300)", "TEXT",
            "BINARY(4)", "VARBINARY(9)", "BLOB", "ENUM('a','b')", "SET('a','b')", "JSON", "POINT", "VARCHAR(3) CHARACTER SET latin1",
        ])
    func same(type: String) throws { #expect(try Self.fits(type, type) == (true, true)) }

    @Test(
        "A column that holds more takes values back by SQL, and by row events only if their bytes are the same",
        arguments: [
            ("INT", "BIGINT", false), ("INT UNSIGNED", "BIGINT", false), ("DECIMAL(5,2)", "DECIMAL(7,3)", false),
            ("BIT(3)", "BIT(5)", true),
            ("BIT(3)", "BIT(9)", false), ("DATETIME(1)", "DATETIME(3)", false), ("VARCHAR(10)", "VARCHAR(20)", true),
            ("VARCHAR(10)", "VARCHAR(100)", false), ("VARCHAR(10)", "TEXT", false), ("CHAR(5)", "VARCHAR(5)", false),
            ("TEXT", "MEDIUMTEXT", false),
            ("VARBINARY(9)", "VARBINARY(10)", true), ("BINARY(4)", "VARBINARY(4)", false), ("BLOB", "LONGBLOB", false),
            ("VARCHAR(9) CHARACTER SET latin1", "VARCHAR(9)", false), ("VARCHAR(9) CHARACTER SET utf8mb3", "VARCHAR(9)", true),
            ("TEXT CHARACTER SET ascii", "TEXT", true), ("ENUM('a','b')", "ENUM('a','b','c')", true),
            ("ENUM('a','b')", "ENUM('a','c','b')", false), ("SET('a','b')", "SET('a','b','c')", true), ("POINT", "GEOMETRY", false),
        ])
    func wider(then: String, now: String, byRow: Bool) throws { #expect(try Self.fits(then, now) == (true, byRow)) }

    @Test(
        "A column that holds less, or something else, takes nothing back",
        arguments: [
            ("INT", "TINYINT"), ("INT", "INT UNSIGNED"), ("INT UNSIGNED", "INT"), ("INT", "BIGINT UNSIGNED"),
            ("DECIMAL(5,2)", "DECIMAL(6,4)"),
            ("DECIMAL(5,2)", "DECIMAL(5,2) UNSIGNED"), ("DATETIME(3)", "DATETIME"), ("DATETIME", "DATE"), ("VARCHAR(10)", "VARCHAR(3)"),
            ("VARCHAR(10)", "CHAR(10)"), ("VARCHAR(100)", "TINYTEXT"), ("TEXT", "TINYTEXT"), ("TEXT", "BLOB"),
            ("VARBINARY(9)", "VARCHAR(9)"),
            ("BINARY(4)", "BINARY(5)"), ("VARCHAR(9)", "VARCHAR(9) CHARACTER SET latin1"), ("TEXT CHARACTER SET latin1", "TEXT"),
            ("VARCHAR(9) CHARACTER SET latin1", "VARCHAR(9) CHARACTER SET ascii"), ("ENUM('a','b')", "ENUM('a')"),
            ("ENUM('a')", "SET('a')"),
            ("SET('a','b')", "SET('b')"), ("INT", "INT AS (1)"), ("INT", "VARCHAR(20)"), ("GEOMETRY", "POINT"),
        ])
    func narrower(then: String, now: String) throws { #expect(try Self.fits(then, now) == (false, false)) }

    @Test func `What the event does not tell is an obstacle`() throws {
        var column = TableMapEvent.Column(type: .enumeration, metadata: 1, isNullable: true)
        var today = ColumnSchema(name: "a", type: "enum")
        today.labels = ["x"]
        #expect(ColumnChange(from: column, to: today).obstacleToText == "its former list of values is unknown")
        column = TableMapEvent.Column(type: .long, metadata: 0, isNullable: true)
        #expect(
            ColumnChange(from: column, to: ColumnSchema(name: "a", type: "int")).obstacleToRow == "its former signedness is unknown")
    }

    @Test func `A value whose bytes are not text is the one that MySQL shows up to there`() {
        var column = TableMapEvent.Column(type: .enumeration, metadata: 1, isNullable: true)
        (column.collation, column.labels) = (45, [[0x61, 0xe9, 0x62], [0x62]])
        var today = ColumnSchema(name: "a", type: "enum")
        today.labels = ["a", "b"]
        #expect(!today.contradicts(column))
        today.labels = ["é", "b"]
        #expect(today.contradicts(column))
    }

    @Test func `FLOAT with digits rounds, unless it did so before`() throws {
        let column = TableMapEvent.Column(ColumnSchema(name: "a", type: "float"))
        var today = ColumnSchema(name: "a", type: "float")
        today.numbers = [8, 2]
        #expect(ColumnChange(from: column, to: today).obstacleToText == "not every float value fits in float(8,2)")
        #expect(ColumnChange(from: column, definition: today, to: today).obstacleToText == nil)
    }
}
