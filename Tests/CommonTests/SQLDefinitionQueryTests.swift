import Common
import MySQLWire
import Testing

/// What reaches the upstream of a client's statement.
@Suite struct SQLDefinitionQueryTests {
    private func passed(_ text: String, mode: String = "", database: String? = "d") throws -> String? {
        try SQLDefinitionQuery(parsing: Array(text.utf8), version: 80400, sqlMode: mode, database: database)?.subject.statement
    }

    @Test(arguments: [
        ("show schemas like 'a%';", "SHOW DATABASES"), ("SHOW TABLES", "SHOW TABLES FROM `d`"),
        ("show full tables in 2026_a where sleep(9)", "SHOW FULL TABLES FROM `2026_a`"),
        ("/* a */ show /*!50000 create */ table a.`b``; DROP TABLE c` -- d", "SHOW CREATE TABLE `a`.`b``; DROP TABLE c`"),
        ("show create table `a``\u{301} b`", "SHOW CREATE TABLE `d`.`a``\u{301} b`"),
        ("show create table `a\\`.`*/`", "SHOW CREATE TABLE `a\\`.`*/`"),
        ("show full fields in a.t from b like 'c'", "SHOW FULL COLUMNS FROM `b`.`t`"),
        ("desc a.select id", "SHOW COLUMNS FROM `a`.`select`"),
        ("explain `analyze`", "SHOW COLUMNS FROM `d`.`analyze`"), ("show keys from t where Non_unique = 0", "SHOW INDEX FROM `d`.`t`"),
        (
            "SELECT * FROM INFORMATION_SCHEMA.TABLES WHERE TABLE_SCHEMA = '\\n' and TABLE_NAME = '\\'é' LIMIT 1",
            "SELECT * FROM information_schema.TABLES WHERE TABLE_SCHEMA = _utf8mb4 X'0a' AND TABLE_NAME = _utf8mb4 X'27c3a9' LIMIT 1"
        ),
    ]) func `only names are passed on`(text: String, expected: String) throws {
        #expect(try passed(text).map { Array($0.utf8) } == Array(expected.utf8))
    }

    @Test(arguments: [
        "desc select * from t", "explain analyze select 1", "desc table t", "explain analyze t", "explain format=json select 1",
        "desc for connection 1", "desc (select 1)", "desc delete from t", "show create user a", "show create view v", "show table status",
        "show create table t; select 1", "show create table t /*! , u */", "show create table 't'", "show index from t like 'a'", "desc",
        "select * from t", "select * from information_schema.tables", "show create table 1", "",
        "select * from information_schema.tables where table_schema = 'a' and table_name = 'b' or 1 limit 1",
        "select * from information_schema.tables where table_schema = 'a' and table_name = 'b' limit 1 into outfile 'f'",
    ]) func `other statements are not passed on`(text: String) throws { #expect(try passed(text) == nil) }

    @Test func `quotes are read as the client's sql_mode says`() throws {
        #expect(try passed(#"desc "a`b""#) == nil)
        #expect(try passed(#"desc "a`b""#, mode: "ansi_quotes") == "SHOW COLUMNS FROM `d`.`a``b`")
        #expect(try passed(#"show databases like 'a\'"#) == nil)
        #expect(try passed(#"show databases like 'a\'"#, mode: "STRICT_ALL_TABLES,NO_BACKSLASH_ESCAPES") == "SHOW DATABASES")
    }

    @Test func `a name that cannot be passed on is an error`() {
        for (text, number): (String, UInt16) in [
            ("desc t", 1046), ("desc d.`a\0`", 1059), ("desc d." + String(repeating: "a", count: 2000), 1059),
        ] {
            let error = #expect(throws: SQLError.self) { try passed(text, database: nil) }
            #expect(error?.number == number)
        }
        // In gbk, the backtick would be the second byte of a character.
        let gbk = Array("desc `a".utf8) + [0xbf, 0x60]
        let error = #expect(throws: SQLError.self) { try SQLDefinitionQuery(parsing: gbk, version: 80400, sqlMode: "", database: "d") }
        #expect(error?.number == 1300)
    }

    @Test(arguments: [
        ("", [""]), (";;", [";;"]), ("a; -- b", ["a; -- b"]), (";a;;b;", [";a;;", "b;"]),
        ("a ';' `;` /* ; */; b", ["a ';' `;` /* ; */;", " b"]),
        ("a; 'b; c", ["a;", " 'b; c"]), ("a /*!99999 ; b */", ["a /*!99999 ; b */"]),
    ]) func `a query is divided at its semicolons`(text: String, expected: [String]) {
        var list = SQLStatementList(Array(text.utf8), version: 80400)
        var found: [String] = []
        while !list.isEmpty { found.append(String(decoding: list.removeFirst(), as: UTF8.self)) }
        #expect(found == expected)
    }
}
