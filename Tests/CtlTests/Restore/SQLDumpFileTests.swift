import ArgumentParser
import ClusterAPI
import Common
import Glibc
import MySQLClient
import TestSupport
import Testing

@testable import DataRecovery
@testable import Job
@testable import kingbus_ctl

@Suite struct SQLDumpFileTests {
    private static let source = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
    private static let other = "4e11fa47-71ca-11e1-9e33-c80aa9429562"
    private static let purged = "SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ '\(source):1-5,\n\(other):1';"
    private static let position = "-- CHANGE MASTER TO MASTER_LOG_FILE='binlog.000001', MASTER_LOG_POS=157;"

    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private static func dump(head: String = "\(purged)\n\(position)", end: String = "-- Dump completed on 2026-11-15  2:00:00") -> String {
        """
        -- MySQL dump 10.13  Distrib 8.0.33, for Linux (x86_64)
        --
        -- Host: db1    Database: shop
        -- Server version\t8.0.33

        /*!50503 SET NAMES utf8mb4 */;
        \(head)

        -- Table structure for table `t`
        CREATE TABLE `t` (
          `a` text
        ) ENGINE=InnoDB;
        \(end)

        """
    }

    private func open(_ text: String, database: String? = nil) throws -> SQLDumpFile {
        try SQLDumpFile(try folder.write(Array(text.utf8)), database: database, ignoresLetterCase: false)
    }

    private func survey(_ text: String, database: String? = nil) throws -> BackupContents {
        try open(text, database: database).survey(keeping: nil, in: try ScratchFolder(in: folder.path))
    }

    private func statements(_ text: String) throws -> [String] {
        let reader = try SQLDumpReader(try PackedFile.open(try folder.write(Array(text.utf8))), ignoresLetterCase: false)
        var found: [String] = []
        while let piece = try reader.next() { if case .statement = piece { found.append(reader.head(.max)) } }
        return found
    }

    @Test(
        "the GTIDs are read from a dump as people save it",
        arguments: [
            dump(), "\u{FEFF}" + dump(), dump().replacing("\n", with: "\r\n"),
            "mysqldump: [Warning] Using a password on the command line interface can be insecure.\nWarning: A partial dump\n" + dump(),
            "WARNING: --master-data is deprecated and will be removed in a future version.\n" + dump(),
            "/*M!999999\\- enable the sandbox mode */ \n" + dump().replacing("MySQL dump", with: "MariaDB dump"),
            dump(head: "\(purged)\nCREATE USER `app`@`%` IDENTIFIED WITH 'x';\nGRANT USAGE ON *.* TO `app`@`%`;\n\(position)"),
            dump(head: "/* SET @@GLOBAL.GTID_PURGED='+\(source):1-5,\n\(other):1'; */\n\(position)"),
            dump(head: "SET @@GLOBAL.GTID_PURGED='\(source):1-5,\(other):1';\n\(position.dropFirst(3))"),
        ])
    func gtids(text: String) throws {
        let dump = try open(text)
        #expect(dump.place.gtids == (try GTIDSet(parsing: "\(Self.source):1-5,\(Self.other):1")))
        #expect(try dump.place.inconsistency == nil && dump.place.position?.offset == 157 && survey(text).undefinedDatabase == "shop")
    }

    @Test("a dump without a binlog position may not fit its GTIDs")
    func withoutPosition() throws {
        #expect(try open(Self.dump(head: Self.purged)).place.inconsistency?.reason.contains("--source-data") == true)
    }

    @Test(
        "a file that is not a whole dump is refused before anything is loaded",
        arguments: [
            ("", "is empty"), ("CREATE TABLE t (a INT);\n", "does not start with a mysqldump header"),
            (dump(end: "INSERT INTO `t` VALUES ('a"), "is truncated"),
            (dump(end: "DO 1;"), "is truncated"),
            (dump(head: position) + dump(head: position.replacing("157", with: "900")), "a different GTID set or binlog position"),
            ("XBSTCK01", "XtraBackup stream"),
            (dump(end: "mysqldump: Error 2013: Lost connection"), "Error 2013"),
            (dump(head: "SET @@GLOBAL.GTID_PURGED='x';"), "invalid GTID set"),
        ])
    func refusals(text: String, reason: String) {
        #expect(#expect(throws: ToolError.self) { try survey(text) }?.message.contains(reason) == true)
    }

    @Test(.enabled(if: runsAllTests), arguments: ["gzip", "zstd --long=30", "xz", "bzip2", "lz4", "tar -cO -T /dev/null dump.sql | gzip"])
    func `a packed dump is read, and a part of one is refused`(packer: String) throws {
        _ = try folder.write(Self.dump(), to: "dump.sql")
        let script = "cd \(folder.path); cat dump.sql | \(packer) >whole; head -c -9 whole >part"
        let process = try BoundProcess("/bin/sh", ["-c", script], environment: ["PATH": "/usr/bin:/bin"], output: folder.path("log"))
        try #require(process.wait {} == 0)
        func tables(_ name: String) throws -> [String] {
            let dump = try SQLDumpFile(folder.path(name), database: nil, ignoresLetterCase: false)
            return try dump.survey(keeping: nil, in: try ScratchFolder(in: folder.path)).tables.keys.map(\.plain)
        }
        #expect(try tables("whole") == ["shop.t"])
        #expect(#expect(throws: ToolError.self) { try tables("part") }?.message.contains("is truncated or corrupt") == true)
    }

    @Test func `a survey finds the parents, the zone and the tables that lack rows`() throws {
        let rest = """
            -- Dumping data for table `t`
            CREATE TABLE `child` (
              `at` timestamp NULL COMMENT 'ENGINE=MEMORY',
              CONSTRAINT `a` FOREIGN KEY (`i`) REFERENCES `t` (`i`) ON DELETE RESTRICT ON UPDATE SET NULL,
              CONSTRAINT `b` FOREIGN KEY (`i`, `j`) REFERENCES `crm`.`people` (`i`, `j`)
            ) ENGINE=MyISAM /*!80016 ENCRYPTION='Y' */;
            -- Dumping data for table `child`
            -- WHERE:  id > 5
            INSERT INTO `child` VALUES (1);
            /*!50001 CREATE TABLE `v` (`a` tinyint) ENGINE=MyISAM */;
            /*!50001 CREATE ALGORITHM=UNDEFINED */
            /*!50013 DEFINER=`app`@`%` SQL SECURITY DEFINER */
            /*!50001 VIEW `v` AS select 1 */;
            -- Dumping routines for database 'shop'
            -- Dump completed on 1970-01-02  2:00:00
            """
        let contents = try survey(Self.dump(end: rest))
        let child = try #require(contents.tables[TableName(database: "shop", table: "child")])
        #expect(contents.tables.filter(\.value.hasAllRows).keys.map(\.plain) == ["shop.t"] && contents.views.map(\.plain) == ["shop.v"])
        #expect(child.parents.map { "\($0.key.plain) \($0.value)" }.sorted() == ["crm.people false", "shop.t true"])
        #expect(child.engine == "MyISAM" && child.hasTimestamp && child.isEncrypted && contents.tables.count == 2)
        #expect(!contents.hasZone && contents.omitted == [.event] && contents.localEndTime == 93_600)
    }

    @Test func `a dump without comments needs its last statement, and the name of its database`() throws {
        let text =
            "/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;\nCREATE TABLE `t` (`a` text);\nLOCK TABLES `t` WRITE;\n"
        let end = "/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;\n"
        #expect(try survey(text + end, database: "shop").tables.mapValues(\.hasAllRows) == [TableName(database: "shop", table: "t"): true])
        #expect(#expect(throws: ToolError.self) { try survey(text, database: "shop") }?.message.contains("is truncated") == true)
        #expect(#expect(throws: ToolError.self) { try survey(text + end) }?.hint?.contains("--backup-database") == true)
    }

    @Test func `of a folder, the dumps of the database count, and the one with the most transactions comes first`() throws {
        for (name, database, last) in [("a.sql", "shop", 9), ("b.sql", "shop", 5), ("c.sql", "crm", 12)] {
            _ = try folder.write(Self.dump().replacing(":1-5,", with: ":1-\(last),").replacing("shop", with: database), to: name)
        }
        _ = try folder.write("done", to: "backup.log")
        let found = try BackupFolder.backups(in: folder.path, with: ["shop"], BackupClaims(), ignoresLetterCase: false)
        #expect(found.map(\.path) == ["a.sql", "b.sql"].map { folder.path($0) })
    }

    @Test func `the files of mydumper get the names that their definitions have`() throws {
        let files = [
            "metadata": "Finished dump at: 2026-11-15", "mydumper_0-schema-create.sql": "CREATE DATABASE `my.shop`;\n",
            "mydumper_0.mydumper_1-schema.sql": "CREATE TABLE `a.b` (`i` int);\n",
            "mydumper_0.empty-schema.sql": "CREATE TABLE `empty` (`i` int);\n",
            "mydumper_0.empty.00000.sql": "", "mydumper_0.mydumper_1.00000.00001.sql": "INSERT INTO `a.b` VALUES\n(1),\n(2",
        ]
        for (name, text) in files { _ = try folder.write(text, to: name) }
        _ = try folder.write(
            "/*!40103 SET TIME_ZONE='+00:00' */;\nINSERT INTO `a.b` VALUES (0);\n", to: "mydumper_0.mydumper_1.00000.00000.sql")
        let dump = try DumperFolder(folder.path, ignoresLetterCase: false)
        let contents = try dump.survey(keeping: nil, in: try ScratchFolder(in: folder.path))
        let tables = contents.tables.keys.sorted()
        #expect(
            tables.map(\.quoted) == ["`my.shop`.`a.b`", "`my.shop`.`empty`"] && contents.omitted.contains(.trigger) && contents.hasZone)
        try dump.check(BackupPart(tables: [tables[1]], wholeDatabases: []))
        let error = #expect(throws: ToolError.self) { try dump.check(BackupPart(tables: [tables[0]], wholeDatabases: [])) }
        #expect(error?.message.contains("is truncated") == true)
    }

    @Test(arguments: ["[`my.shop`.`mydumper_1`]", "[`mydumper_0`.`mydumper_1`]", #"["my.shop"."mydumper_1"]"#])
    func `the counts of mydumper belong to the real names, and show a table whose files are all lost`(section: String) throws {
        let files = [
            "metadata": "[config]\n\(section)\nreal_table_name=a.b\nrows = 7\n[`crm`.`lost`]\nrows = 1\n# Finished dump at: 2026-11-15",
            "mydumper_0-schema-create.sql": "CREATE DATABASE `my.shop`;\n",
            "mydumper_0.mydumper_1-schema.sql": "CREATE TABLE `a.b` (`i` int);\n",
        ]
        for (name, text) in files { _ = try folder.write(text, to: name) }
        let contents = try DumperFolder(folder.path, ignoresLetterCase: false).survey(keeping: nil, in: try ScratchFolder(in: folder.path))
        #expect(contents.tables[TableName(database: "my.shop", table: "a.b")]?.rowCount == 7)
        #expect(contents.tables.filter { $0.value.damage != nil }.keys.map(\.plain) == ["crm.lost"])
    }

    @Test func `a dump of MySQL Shell with an unknown feature, or without the file of its routines, is refused`() throws {
        let files = [
            "@.json":
                #"{"schemas": ["shop"], "basenames": {"shop": "shop"}, "capabilities": [{"id": "partition_awareness"}, {"id": "later"}]}"#,
            "@.done.json": "{}", "shop.json": #"{"tables": [], "functions": ["tax"], "basenames": {}}"#,
        ]
        for (name, text) in files { _ = try folder.write(text, to: name) }
        var contents = try ShellDump(folder.path, ignoresLetterCase: false).survey(keeping: nil, in: try ScratchFolder(in: folder.path))
        contents.databases = ["shop"]
        func plan(trusting doubts: Set<BackupDoubt>) throws -> ReplayPlan {
            let choices = BackupReplay.Choices(claims: BackupClaims(trusted: doubts), databases: [], workers: 1)
            return try ReplayPlan(
                of: "dump", contents, isSQL: true, TableSelection(names: []), LogAnalysis(ignoresLetterCase: false), harmed: [], choices)
        }
        #expect(#expect(throws: ToolError.self) { try plan(trusting: []) }?.message.hasSuffix("cannot read: later") == true)
        #expect(#expect(throws: ToolError.self) { try plan(trusting: [.format]) }?.message.hasSuffix("views: shop.sql") == true)
        let accepted = try plan(trusting: [.format, .objects]).acceptedFaults
        #expect(accepted.count == 2 && accepted.last?.hasSuffix("is missing shop.sql.") == true)
    }

    @Test func `each doubt about a backup needs its own consent`() throws {
        #expect(try BackupOptions.parse(["--trust", "rows", "--trust", "values"]).claims.trusted == [.rows, .values])
    }

    @Test(
        "a statement fills the columns of its list and of its SET",
        arguments: [
            ("INSERT INTO `t` VALUES (1, 'a')", nil), ("REPLACE INTO `t` (`A`,`values`) VALUES\n(1,2),(3,4)", ["a", "values"]),
            (#"INSERT IGNORE INTO "t" ("a") VALUES(1)"#, ["a"]), (#" INTO TABLE `t` CHARACTER SET binary FIELDS ENCLOSED BY '('"#, nil),
            (
                #" REPLACE INTO TABLE `t` PARTITION (p) FIELDS ESCAPED BY '\\' (`a`,@b,@c)SET b=IF(@b, `d`, 1), `c` = UNHEX(@c)"#,
                ["a", "b", "c"]
            ),
        ] as [(String, Set<String>?)])
    func filledColumns(statement: String, columns: Set<String>?) {
        let head = RowsHead(Array(statement.utf8), in: "shop")
        #expect(head.table?.plain == "shop.t" && head.columns == columns)
    }

    @Test("a statement ends only with its delimiter at the end of a line")
    func delimiters() throws {
        let body = "CREATE PROCEDURE p() BEGIN\n-- it's a comment;\n\nDO 1;\nEND "
        let long = "INSERT INTO t VALUES ('\(String(repeating: ";", count: 3 << 20))')"
        #expect(try statements("DELIMITER ;;\n\(body);;\nDELIMITER ;\n\(long);\nDO 2;") == [body, long, "DO 2"])
        let error = #expect(throws: ToolError.self) { try statements("DO 1;\nDO ';'") }
        #expect(error?.reason == "unexpected end of file in the statement on line 2")
    }

    @Test(.enabled(if: runsAllTests))
    func `a long statement is passed on whole without being held, and one above 1 GiB is refused`() throws {
        let long = Array("INSERT INTO t VALUES ('\(String(repeating: "0123456;89", count: 2 << 20))'),\n('b')".utf8)
        let path = try folder.write(long + Array(";\nINSERT INTO t VALUES ('".utf8))
        try #require(truncate(path, 1100 << 20) == 0)
        let reader = try SQLDumpReader(try PackedFile.open(path), ignoresLetterCase: false)
        var passed: [UInt8] = []
        reader.takePart = { part in part.withUnsafeBytes { passed += $0 } }
        _ = try reader.next()
        let isWhole = passed + Array(reader.rest) == long
        #expect(isWhole && reader.statement.count + reader.skippedCount == long.count)
        reader.takePart = nil
        #expect(#expect(throws: ToolError.self) { try reader.next() }?.reason == "the statement on line 3 exceeds 1 GiB")
        #expect(reader.statement.count < 20 << 20)
    }

    @Test("the GTIDs of mydumper are those of the dumped server, and not those of its source")
    func dumperGTIDs() throws {
        let own = "SHOW MASTER STATUS:\n\tLog: binlog.000001\n\tPos: 157\n\tGTID:\(Self.source):1-5,\n\(Self.other):1\n\n"
        let source = "SHOW SLAVE STATUS:\n\tHost: db1\n\tGTID:\(Self.source):1-9\n\nFinished dump at: 2026-11-15 02:00:00\n"
        #expect(DumperFolder.gtids(inMetadata: own + source)?.count == 6)
        #expect(DumperFolder.gtids(inMetadata: source) == nil)
    }
}
