import ClusterAPI
import Common
import TestSupport
import Testing

@testable import DataRecovery
@testable import Job
@testable import kingbus_ctl

@Suite struct DumpFileTests {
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

    private func open(_ text: String) throws -> DumpFile { try DumpFile(try folder.write(Array(text.utf8)), ignoresLetterCase: false) }

    private func statements(_ text: String) throws -> [String] {
        let reader = try DumpReader(try folder.write(Array(text.utf8)))
        var found: [String] = []
        while let piece = try reader.next() { if piece == .statement { found.append(reader.head(.max)) } }
        return found
    }

    @Test(
        "the GTIDs are read from a dump as people save it",
        arguments: [
            dump(), "\u{FEFF}" + dump(), dump().replacing("\n", with: "\r\n"),
            "mysqldump: [Warning] Using a password on the command line interface can be insecure.\nWarning: A partial dump\n" + dump(),
            dump(head: "/* SET @@GLOBAL.GTID_PURGED='+\(source):1-5,\n\(other):1'; */\n\(position)"),
            dump(head: "SET @@GLOBAL.GTID_PURGED='\(source):1-5,\(other):1';\n\(position.dropFirst(3))"),
        ])
    func gtids(text: String) throws {
        let dump = try open(text)
        #expect(dump.gtids == (try GTIDSet(parsing: "\(Self.source):1-5,\(Self.other):1")))
        #expect(dump.inconsistency == nil && dump.undefinedDatabase == "shop")
    }

    @Test("a dump without a binlog position may not fit its GTIDs")
    func withoutPosition() throws {
        #expect(try open(Self.dump(head: Self.purged)).inconsistency?.reason.contains("--source-data") == true)
    }

    @Test(
        "a file that is not a whole dump with GTIDs is refused before anything is loaded",
        arguments: [
            ("", "is empty"), ("CREATE TABLE t (a INT);\n", "does not begin as"), (dump(end: "INSERT INTO `t` VALUES ('a"), "is cut off"),
            (dump(head: position), "has no GTIDs"), (dump(head: "SET @@GLOBAL.GTID_PURGED='x';"), "cannot be read"),
        ])
    func refusals(text: String, reason: String) {
        #expect(#expect(throws: ToolError.self) { try open(text) }?.message.contains(reason) == true)
    }

    @Test("a statement ends only with its delimiter at the end of a line")
    func delimiters() throws {
        let body = "CREATE PROCEDURE p() BEGIN\n-- it's a comment;\n\nDO 1;\nEND "
        let long = "INSERT INTO t VALUES ('\(String(repeating: ";", count: 3 << 20))')"
        #expect(try statements("DELIMITER ;;\n\(body);;\nDELIMITER ;\n\(long);\nDO 2;") == [body, long, "DO 2"])
        #expect(#expect(throws: ToolError.self) { try statements("DO 1;\nDO ';'") }?.reason == "it ends inside the statement of line 2")
    }

    @Test("the GTIDs of mydumper are those of the dumped server, and not those of its source")
    func dumperGTIDs() throws {
        let own = "SHOW MASTER STATUS:\n\tLog: binlog.000001\n\tPos: 157\n\tGTID:\(Self.source):1-5,\n\(Self.other):1\n\n"
        let source = "SHOW SLAVE STATUS:\n\tHost: db1\n\tGTID:\(Self.source):1-9\n\nFinished dump at: 2026-11-15 02:00:00\n"
        #expect(DumperFolder.gtids(inMetadata: own + source)?.count == 6)
        #expect(DumperFolder.gtids(inMetadata: source) == nil)
    }
}
