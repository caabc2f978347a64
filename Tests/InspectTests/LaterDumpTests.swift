import BinlogInput
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// A schema dump with a copy of one binlog file, which has no column names.
@Suite struct LaterDumpTests {
    private static let source: SourceID = .sample
    private static let other: String = "11111111-1111-1111-1111-111111111111"

    /// Whether the row of transaction 5 gets its names. Its file was closed on 2 January 1970 at 00:00 UTC.
    private func isNamed(head: String = "", completed: String? = nil, isClosed: Bool = true, previous: String = "") throws -> Bool {
        let envelope = EventEnvelope(timestamp: 1, serverID: 1, checksum: .none)
        var bytes = BinlogMagic.plain + envelope.format("9.7.4", checksum: ChecksumAlgorithm.none)
        bytes += envelope.event(.previousGTIDs, try GTIDSet(parsing: previous).encoded()) + envelope.gtid(5)
        bytes += envelope.query("BEGIN") + envelope.table(1, "d", "t", types: [ColumnType.tiny.rawValue])
        bytes += envelope.event(.writeRows, [1, 0, 0, 0, 0, 0, 1, 0, 2, 0, 1, 1, 0, 7]) + envelope.commit
        if isClosed { bytes += EventEnvelope(timestamp: 86400, serverID: 1, checksum: .none).rotate(to: "binlog.000002") }
        let folder = try TemporaryFolder()
        let dump = "\(head)\nCREATE TABLE d.t (id TINYINT);\n" + (completed.map { "-- Dump completed on \($0)\n" } ?? "")
        var options = InspectOptions(print: PrintOptions(format: .json))
        options.print.schema = try SchemaStore(folder.write(dump, to: "dump.sql"), passwordFile: nil, tool: "test") { _ in }
        let text = try Inspected([folder.write(bytes)], options).lines.joined()
        let isNamed = text.contains(#"{"id":7}"#)
        #expect(isNamed != text.contains(#"{"@1":7}"#), "\(text)")
        return isNamed
    }

    private func purged(_ set: String) -> String { "SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ '\(set)';" }

    @Test("a dump gives no names if its GTIDs show transactions after the inputs", arguments: [true, false])
    func laterGTIDs(isClosed: Bool) throws {
        for set in ["\(Self.source):1-6", "\(Self.other):1,\n\(Self.source):1-6"] {
            #expect(try !isNamed(head: purged(set), isClosed: isClosed), "\(set)")
        }
        #expect(try !isNamed(head: "/* SET @@GLOBAL.GTID_PURGED='+\(Self.source):1-6'; */", isClosed: isClosed))
    }

    @Test("a dump gives names if it is not newer than the inputs, or from an unrelated server")
    func earlierGTIDs() throws {
        for set in ["\(Self.source):1-5", "\(Self.source):1-2", "\(Self.other):1,\n\(Self.source):1-2"] {
            #expect(try isNamed(head: purged(set), completed: "2027-01-09 18:00:00"), "\(set)")
        }
        #expect(try isNamed(head: purged("\(Self.other):1-9")))
    }

    @Test("only the time shows whether a source that the inputs do not name is a later primary")
    func otherSource() throws {
        let head = purged("\(Self.other):1,\n\(Self.source):1-5")
        #expect(try isNamed(head: head, completed: "1970-01-02  0:00:00"))
        #expect(try !isNamed(head: head, completed: "1970-01-03  0:00:00"))
    }

    @Test("the transactions from before a clone are not later ones")
    func clone() throws {
        #expect(try isNamed(head: purged("\(Self.other):1-20,\n\(Self.source):1-5"), previous: "\(Self.other):11-20"))
        #expect(try !isNamed(head: purged("\(Self.other):1-21,\n\(Self.source):1-5"), previous: "\(Self.other):11-20"))
    }

    @Test("without GTIDs, a dump gives no names if a file is missing, and its time is later in every zone")
    func time() throws {
        #expect(try !isNamed(completed: "1970-01-02 14:00:01"))
        #expect(try !isNamed(completed: "1970-01-03  2:00:00"))
        #expect(try isNamed(completed: "1970-01-02 14:00:00"))
        #expect(try isNamed(completed: "1970-01-03  2:00:00", isClosed: false))
        #expect(try isNamed(completed: "1970-13-03  2:00:00"))
        #expect(try isNamed())
    }
}
