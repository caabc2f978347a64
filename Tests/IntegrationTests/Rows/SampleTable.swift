/// A table of one kind, with a change of its rows that the comparison must find.
struct SampleTable {
    let name: String
    /// The statements that create and fill it.
    let creation: String
    let damage: String
    let repair: String
    /// The number of rows that differ after the damage; 0 for a table without a usable key.
    let damagedRows: Int

    /// One for each column type and each kind of key that the release has.
    static func all(for release: MySQLRelease) -> [SampleTable] {
        let vectors = release.hasVectors ? [value("vector", "VECTOR(2)", "TO_VECTOR('[1, 2.5]')", "TO_VECTOR('[1, 2.5000002]')")] : []
        return numbers + times + strings + vectors + layouts + keys
    }

    // MARK: - Column types

    /// The damage replaces one value with a similar one.
    ///
    /// - Parameter others: values that only have to be equal.
    private static func value(_ name: String, _ type: String, _ right: String, _ wrong: String, _ others: String...) -> SampleTable {
        let rows = ([right, wrong, "NULL"] + others).enumerated().map { "(\($0.offset), \($0.element))" }.joined(separator: ", ")
        return SampleTable(
            name: "v_\(name)", creation: "CREATE TABLE v_\(name) (id INT PRIMARY KEY, v \(type)); INSERT INTO v_\(name) VALUES \(rows)",
            damage: "UPDATE v_\(name) SET v = \(wrong) WHERE id = 0", repair: "UPDATE v_\(name) SET v = \(right) WHERE id = 0",
            damagedRows: 1)
    }

    private static let numbers = [
        value("tinyint", "TINYINT", "0", "NULL", "-128", "127"), value("smallint", "SMALLINT UNSIGNED", "65535", "65534"),
        value("mediumint", "MEDIUMINT", "-8388607", "8388607"), value("zerofill", "INT(8) ZEROFILL", "10", "100"),
        value("bigint", "BIGINT UNSIGNED", "18446744073709551615", "18446744073709551614"),
        value("decimal", "DECIMAL(65, 30)", "7.000000000000000000000000000001", "7", "-99999999999999999999999999999999999"),
        value("float", "FLOAT", "2.71828", "2.71829", "3.4e38", "1.2e-38", "1 / 7"),
        value("double", "DOUBLE", "0.30000000000000004e0", "0.3e0", "1.7976931348623157e308", "4.9e-324", "SQRT(2)"),
        value("bit", "BIT(64)", "0x8000000000000001", "0x8000000000000000", "0"), value("flag", "BIT(1)", "0", "1"),
    ]

    private static let times = [
        value("date", "DATE", "'2024-02-29'", "'2024-02-28'", "'0000-00-00'", "'9999-12-31'"),
        value("time", "TIME(6)", "'-00:00:00.000001'", "'00:00:00.000001'", "'-838:59:59'"),
        value("datetime", "DATETIME(6)", "'2031-07-04 09:10:11.000001'", "'2031-07-04 09:10:11'", "'0000-00-00'"),
        value("timestamp", "TIMESTAMP(3) NULL", "'2026-10-25 00:30:00.001'", "'2026-10-25 01:30:00.001'", "'1970-01-01 00:00:01'"),
        value("year", "YEAR", "0", "2000", "2155"),
    ]

    private static let strings = [
        value("char", "CHAR(10)", "'Tea'", "'tea'", "''", "' x'"), value("varchar", "VARCHAR(20)", "'tea'", "'tea '", "'a\\0b'"),
        value("accent", "VARCHAR(20)", "'crème'", "'creme'"), value("emoji", "VARCHAR(9) COLLATE utf8mb4_general_ci", "'🫖'", "'🍵'"),
        value("empty", "VARCHAR(20)", "NULL", "''"), value("word", "VARCHAR(20)", "NULL", "'NULL'"),
        value("latin1", "VARCHAR(20) CHARACTER SET latin1", "'Maß'", "'Mas'", "_latin1 x'818D'"),
        value("utf16", "VARCHAR(20) CHARACTER SET utf16", "'茶🫖'", "'茶🍵'"),
        value("sjis", "TEXT CHARACTER SET sjis", "_sjis x'8740'", "_sjis x'8741'", "'お茶'"),
        value("binary", "BINARY(4)", "x'FF00'", "x'FE00'"), value("varbinary", "VARBINARY(9)", "x'80'", "x'8000'"),
        value("tinyblob", "TINYBLOB", "x'C3'", "x'C4'", "''"),
        value("text", "MEDIUMTEXT", "CONCAT(REPEAT('é', 40000), 'a')", "CONCAT(REPEAT('é', 40000), 'A')"),
        // The values are larger than the max_allowed_packet of the replica with odd settings, so no function there can build them.
        SampleTable(
            name: "v_large",
            creation: """
                CREATE TABLE v_large (id INT PRIMARY KEY, v LONGBLOB);
                INSERT INTO v_large SELECT i, CONCAT(REPEAT(x'A7', 2500000), i % 2) FROM safe.numbers WHERE i < 3
                """,
            damage: "UPDATE v_large a, v_large b SET a.v = b.v WHERE a.id = 0 AND b.id = 1",
            repair: "UPDATE v_large a, v_large b SET a.v = b.v WHERE a.id = 0 AND b.id = 2", damagedRows: 1),
        value("enum", "ENUM('', 'green', 'black')", "'green'", "'black'", "''"),
        value("set", "SET('milk', 'sugar')", "'milk,sugar'", "'milk'", "''"),
        value(
            "json", "JSON", #"'{"cups": [1, {"hot": true}]}'"#, #"'{"cups": [1, {"hot": "true"}]}'"#, "JSON_ARRAY(EXP(1), 1e-300, 1.50)",
            "JSON_OBJECT('at', TIMESTAMP '2030-01-02 03:04:05', 'raw', x'00FF')"),
        value("json_null", "JSON", "'null'", "NULL"), value("json_integer", "JSON", "'[9007199254740993]'", "'[9007199254740992]'"),
        value("json_fraction", "JSON", "'[0.125]'", "'[0.1250000001]'"),
        value("point", "POINT", "POINT(1, 2)", "ST_SRID(POINT(1, 2), 4326)"),
        value("geometry", "GEOMETRY", "ST_GeomFromText('LINESTRING(0 0, 1 1)')", "ST_GeomFromText('LINESTRING(1 1, 0 0)')"),
    ]

    // MARK: - Several columns and rows

    private static func layout(
        _ name: String, _ columns: String, rows: String, damage: String, repair: String, damagedRows: Int = 1
    ) -> SampleTable {
        SampleTable(
            name: name, creation: "CREATE TABLE `\(name)` (id INT PRIMARY KEY, \(columns)); INSERT INTO `\(name)` \(rows)",
            damage: "UPDATE `\(name)` SET \(damage)", repair: "UPDATE `\(name)` SET \(repair)", damagedRows: damagedRows)
    }

    private static let layouts = [
        layout("moved_text", "a TEXT, b TEXT", rows: "VALUES (1, 'x,', 'y')", damage: "a = 'x', b = ',y'", repair: "a = 'x,', b = 'y'"),
        layout("moved_null", "a INT, b INT", rows: "VALUES (1, NULL, 4)", damage: "a = 4, b = NULL", repair: "a = NULL, b = 4"),
        layout("swapped", "a INT", rows: "VALUES (1, 3), (2, 6)", damage: "a = 9 - a", repair: "a = 9 - a", damagedRows: 2),
        layout("invisible", "a INT INVISIBLE", rows: "(id, a) VALUES (1, 1)", damage: "a = 2", repair: "a = 1"),
        layout(
            "generated", "a INT, b INT AS (a * 2), c DOUBLE AS (SQRT(a)) STORED, KEY (b)", rows: "(id, a) VALUES (1, 5)", damage: "a = 6",
            repair: "a = 5"),
        layout("thé vert", "`a ``b``'?` INT, `select` INT", rows: "VALUES (1, 1, 1)", damage: "`select` = 2", repair: "`select` = 1"),
        layout(
            "wide", (1...400).map { "c\($0) INT DEFAULT \($0)" }.joined(separator: ", "), rows: "(id) VALUES (1)", damage: "c400 = 0",
            repair: "c400 = 400"),
    ]

    // MARK: - Keys

    /// The table needs several chunks. The damage changes a row, deletes one, and adds one at each end of the numbers.
    ///
    /// - Parameters:
    ///   - definition: all but the column `n`, which has the row's number.
    ///   - values: by column, computed from the row's number `i`.
    private static func key(
        _ name: String, _ definition: String, _ values: KeyValuePairs<String, String>, options: String = "", isUsable: Bool = true,
        generatesKey: Bool = false
    ) -> SampleTable {
        let (table, last) = ("k_\(name)", Site.lastNumber)
        let insert = """
            INSERT INTO \(table) (n, \(values.map(\.key).joined(separator: ", ")))
            SELECT i, \(values.map(\.value).joined(separator: ", ")) FROM safe.numbers WHERE i
            """
        return SampleTable(
            name: table,
            creation: """
                SET sql_generate_invisible_primary_key = \(generatesKey); CREATE TABLE \(table) (n INT, \(definition)) \(options);
                \(insert) BETWEEN 1 AND \(last - 1)
                """,
            damage: "UPDATE \(table) SET n = -n WHERE n = 1234; DELETE FROM \(table) WHERE n = 2222; \(insert) IN (0, \(last))",
            repair: "UPDATE \(table) SET n = -n WHERE n < 0; DELETE FROM \(table) WHERE n IN (0, \(last)); \(insert) = 2222",
            damagedRows: isUsable ? 4 : 0)
    }

    private static let keys = [
        key("signed", "a INT PRIMARY KEY", ["a": "i - 1300"]),
        key("unsigned", "a BIGINT UNSIGNED PRIMARY KEY", ["a": "18446744073709549114 + i"]),
        key("decimal", "a DECIMAL(40, 20) PRIMARY KEY", ["a": "1000000 + i * 0.00000000000000000001"]),
        key("double", "a DOUBLE PRIMARY KEY", ["a": "SQRT(i)"], isUsable: false),
        key("float", "a FLOAT PRIMARY KEY", ["a": "1000 + i / 7000e0"], isUsable: false),
        key("bit", "a BIT(16) PRIMARY KEY", ["a": "i * 26"]),
        key("timestamp", "a TIMESTAMP(6) PRIMARY KEY", ["a": "TIMESTAMP '2026-10-25 00:00:00' + INTERVAL i * 4000001 MICROSECOND"]),
        key("time", "a TIME(1), b DATE, PRIMARY KEY (a, b)", ["a": "SEC_TO_TIME(i DIV 9 - 100.5)", "b": "FROM_DAYS(740000 + i % 9)"]),
        key("text", "a VARCHAR(20) PRIMARY KEY", ["a": "CONCAT(ELT(1 + i % 5, 'Ö', 'o', 'P''', '🫖', 'ß\\\\'), i)"]),
        key("latin1", "a CHAR(9) COLLATE latin1_german2_ci PRIMARY KEY", ["a": "CONCAT(ELT(1 + i % 3, 'ü', 'UF', 'ud'), i)"]),
        key("utf16", "a VARCHAR(9) CHARACTER SET utf16 PRIMARY KEY", ["a": "CONCAT(ELT(1 + i % 3, '茶', 'a', 'B'), i)"]),
        key("binary", "a BINARY(16) PRIMARY KEY", ["a": "UNHEX(LEFT(SHA2(i, 256), 32))"]),
        key("prefix", "a TEXT, PRIMARY KEY (a(6))", ["a": "CONCAT(LPAD(i, 6, '0'), REPEAT('tea ', 60))"], isUsable: false),
        key("enum", "a ENUM('oolong', 'assam', 'sencha'), b INT, PRIMARY KEY (a, b)", ["a": "1 + i % 3", "b": "i"]),
        key("set", "a SET('z', 'b', 'k'), b INT, PRIMARY KEY (a, b)", ["a": "i % 8", "b": "i"], isUsable: false),
        key("three", "a INT, b CHAR(3), c INT, PRIMARY KEY (c, a, b)", ["a": "i DIV 7 % 100", "b": "i % 7", "c": "i DIV 700"]),
        key("descending", "a INT, PRIMARY KEY (a DESC)", ["a": "i"]),
        key("both_ways", "a INT, b INT, PRIMARY KEY (a, b DESC)", ["a": "i DIV 300", "b": "i % 300"]),
        key("stored", "a INT, b INT AS (a * 3) STORED PRIMARY KEY", ["a": "i"]),
        key("unique", "a INT, b INT NOT NULL, UNIQUE (a), UNIQUE (b)", ["a": "NULL", "b": "i"]),
        key("invisible", "a INT", ["my_row_id": "i + 1", "a": "0"], generatesKey: true),
        key("hashed", "a INT PRIMARY KEY", ["a": "i"], options: "PARTITION BY HASH (a) PARTITIONS 5"),
        key(
            "ranges", "a INT, b INT, PRIMARY KEY (a, b)", ["a": "i", "b": "i % 10"],
            options: "PARTITION BY RANGE (b) (PARTITION low VALUES LESS THAN (4), PARTITION high VALUES LESS THAN MAXVALUE)"),
        key("nullable", "a INT, UNIQUE (a)", ["a": "IF(i % 2, i, NULL)"], isUsable: false),
        key("none", "a CHAR(3)", ["a": "'tea'"], isUsable: false),
        // A sum by XOR would not see two more equal rows.
        SampleTable(
            name: "k_twins", creation: "CREATE TABLE k_twins (a INT); INSERT INTO k_twins VALUES (1), (1), (3)",
            damage: "UPDATE k_twins SET a = 2 WHERE a = 1", repair: "UPDATE k_twins SET a = 1 WHERE a = 2", damagedRows: 0),
    ]
}
