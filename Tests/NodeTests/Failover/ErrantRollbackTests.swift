import Common
import MySQLClient
import TestSupport
import Testing

@testable import NodeFailover

@Suite struct ErrantRollbackTests {
    private static let envelope = EventEnvelope(serverID: 1, checksum: .crc32)

    /// A file with one transaction for each list of statements. `rows` stands for a large row event.
    private static func file(_ transactions: [[String]]) -> [UInt8] {
        var bytes = BinlogMagic.plain + envelope.format("8.4.2", checksum: .crc32)
        for (index, statements) in transactions.enumerated() {
            bytes += EventEnvelope(serverID: 1, position: .startingAt(UInt64(bytes.count)), checksum: .crc32).gtid(UInt64(index + 1))
            for text in statements {
                bytes += text == "rows" ? envelope.event(.writeRows, [UInt8](repeating: 0, count: 600_000)) : envelope.query(text)
            }
        }
        return bytes
    }

    private static func outline(_ bytes: [UInt8]) throws -> ErrantOutline {
        var rest = bytes[...]
        let reader = OutlineReader { buffer in
            let piece = rest.prefix(min(buffer.count, 1000))
            buffer.copyBytes(from: piece)
            rest = rest.dropFirst(piece.count)
            return piece.count
        }
        var outline = ErrantOutline()
        try reader.forEach { transaction in
            outline.add(transaction, in: "binlog.000007")
            return true
        }
        return outline
    }

    @Test(
        "empty transactions, FLUSH and ANALYZE need no undoing, and all others do",
        arguments: [["BEGIN", "rows", "COMMIT"], ["DROP TABLE t"]])
    func firstChange(change: [String]) throws {
        let harmless = [["BEGIN", "COMMIT"], ["flush privileges"], ["ANALYZE TABLE t"]]
        #expect(try Self.outline(Self.file(harmless)).firstChange == nil)
        let place = BinlogPosition(file: "binlog.000007", offset: UInt64(Self.file(harmless).count))
        #expect(try Self.outline(Self.file(harmless + [change, change])).firstChange == place)
    }

    @Test("an XA PREPARE is needed only for a transaction that the surplus ends and does not begin")
    func endedXIDs() throws {
        func prepared(_ xid: String) -> [String] { ["XA START X'\(xid)',X'',1", "rows", "XA END X'\(xid)',X'',1"] }
        let outline = try Self.outline(
            Self.file([
                prepared("01"), prepared("02"), ["XA COMMIT X'02',X'',1"], ["XA COMMIT X'03',X'',1"], prepared("03"),
                ["XA ROLLBACK X'04',X'',1"],
            ]))
        #expect(outline.hasXA)
        #expect(outline.endedXIDs == [Array("X'03',X'',1".utf8), Array("X'04',X'',1".utf8)])
    }

    @Test("a file that ends inside an event is an error")
    func truncated() {
        #expect(throws: CodecError.self) { try Self.outline(Self.file([["BEGIN", "rows"]]).dropLast()) }
    }

    @Test("the note of the former values is found only at the beginning of init_connect")
    func note() {
        let note = ExclusiveWrites.SavedValues(eventScheduler: "DISABLED", isTransactionReadOnly: true)
        #expect(ExclusiveWrites.SavedValues.find(in: note.text + "SET NAMES utf8mb4") == note)
        #expect(ExclusiveWrites.SavedValues.find(in: "SET NAMES utf8mb4 " + note.text) == nil)
    }

    @Test("a refusal of flashback holds the server with its whole reason and with what to do", arguments: RewindRefusal.Kind.allCases)
    func refusals(kind: RewindRefusal.Kind) throws {
        let reason = String(repeating: "long ", count: 100) + "end"
        let refusal = try #require(RewindRefusal(lines: [RewindRefusal(kind, reason).record[...], "flashback: any wording"]))
        let error = HoldReason(server: "db1").refused(refusal, savedAt: "here")
        #expect(error.needsOperator && error.reason.contains(reason) && error.reason.contains("kingbus-ctl servers rejoin db1"))
        #expect(error.reason.contains("Re-clone db1 from another server") == (kind != .privilege))
        #expect(error.reason.contains("servers trim") == (kind == .transaction))
        #expect(RewindRefusal(lines: ["flashback: \(reason)"]) == nil)
    }

    @Test("a node and a flashback of neighbouring releases understand each other's refusals")
    func neighbouringReleases() {
        let refusal = RewindRefusal(.data, "the row is gone")
        #expect(refusal.record == "rewind-refusal\tdata\tthe row is gone")
        #expect(RewindRefusal(lines: ["rewind-refusal\tnewer\twhy"]) == RewindRefusal(.other, "why"))
    }
}
