import Common
import LogFormat
import LogStore
import TestSupport
import Testing

@testable import NodeRows

/// What a round finds in a real log about the rows 1 and -2 of `shop.notes (id INT PRIMARY KEY, text LONGBLOB)`.
@Suite final class ClusterLogTests {
    private let fixture: LogFixture
    private var file = SourceFile("b.000001")
    private var number: UInt64 = 0

    init() throws {
        fixture = try LogFixture()
        try fixture.append([file.format()])
    }

    private var log: ClusterLog { ClusterLog(committed: fixture.committed, catalog: fixture.log.catalog) }

    private func traces(after mark: LogMark) throws -> [LogEvidence.Trace] {
        let id = ComparedColumn(["id", "int", "int", "", "", "0", "NO", ""], place: 0)
        let text = ComparedColumn(["text", "longblob", "longblob", "", "", "0", "YES", "4294967295"], place: 1)
        let table = ComparedTable(
            name: TableName(database: "shop", table: "notes"), columns: [id, text],
            keys: [TableKey(index: "PRIMARY", parts: [TableKey.Part(column: id, isDescending: false)])])
        var evidence = LogEvidence(about: [["1"], ["-2"]], of: table, ancestors: [:])
        var next: LogMark? = mark
        while let start = next { next = try log.read(from: start, to: log.end, into: &evidence) }
        return [evidence.trace(of: ["1"]), evidence.trace(of: ["-2"])]
    }

    private func insertion(_ id: Int32, into table: String = "notes", bytes: Int = 3, checksum: ChecksumAlgorithm = .crc32) -> [[UInt8]] {
        let envelope = EventEnvelope(serverID: 1, checksum: checksum)
        var body: [UInt8] = [7, 0, 0, 0, 0, 0, 1, 0, 2, 0, 2, 0xff, 0]
        body.append(littleEndian: id)
        body.append(littleEndian: UInt32(bytes))
        return [
            envelope.query("BEGIN"), envelope.table(7, "shop", table, types: [3, 252], metadata: [4]),
            envelope.event(.writeRows, body + [UInt8](repeating: 5, count: bytes)), envelope.commit,
        ]
    }

    private func transaction(_ events: [[UInt8]]) -> [SourceEvent] {
        number += 1
        return [file.gtid(number)] + events.map { file.place($0) }
    }

    @Test func `only the events after the mark count, also in later segments`() throws {
        try fixture.append(transaction(insertion(1)))
        let mark = log.end
        #expect(try mark.executed == SourceFile.set("1") && traces(after: mark) == [.untouched, .untouched])
        try fixture.append(transaction(insertion(1, into: "other")))
        try fixture.roll()
        try fixture.change { $0.retainAge = 60 }
        try fixture.append(transaction(insertion(-2)))
        #expect(try traces(after: mark) == [.untouched, .rewritten])
    }

    @Test func `a transaction that is still arriving at the mark comes after it`() throws {
        let events = transaction(insertion(1))
        try fixture.append(Array(events.dropLast()), chunk: .begin)
        let mark = log.end
        try fixture.append(Array(events.suffix(1)), chunk: .end)
        #expect(try mark.executed.isEmpty && traces(after: mark) == [.rewritten, .untouched])
    }

    @Test(arguments: [3, 700_000, 5 << 20]) func `large and compressed rows are read`(bytes: Int) throws {
        let mark = log.end
        try fixture.append(file.compressedTransaction(9, of: insertion(-2, bytes: bytes, checksum: .none).flatMap(\.self)))
        #expect(try traces(after: mark) == [.untouched, .rewritten])
        try fixture.append(transaction(insertion(1, bytes: bytes)))
        #expect(try traces(after: mark) == [.rewritten, .rewritten])
    }

    @Test(.enabled(if: runsAllTests)) func `a row that is too large to read leaves only its own table undecided`() throws {
        let mark = log.end
        try fixture.append(transaction(insertion(7, into: "other", bytes: LogEvidence.maxEventBytes)))
        #expect(try traces(after: mark) == [.untouched, .untouched])
        try fixture.append(transaction(insertion(7, bytes: LogEvidence.maxEventBytes)))
        #expect(try traces(after: mark) == [.touched, .touched])
    }

    @Test(arguments: [
        ("TRUNCATE Notes", true), ("RENAME TABLE a TO `notes`", true), ("DROP DATABASE shop", true), ("UPDATE other SET n = 1", true),
        ("ALTER TABLE other ADD n INT", false), ("CREATE USER u", false), ("ANALYZE TABLE notes", false),
    ]) func `a statement counts if it may have changed the table`(statement: String, counts: Bool) throws {
        let mark = log.end
        try fixture.append(transaction([EventEnvelope.sample.query(statement)]))
        #expect(try traces(after: mark) == (counts ? [.touched, .touched] : [.untouched, .untouched]))
    }

    @Test func `a purged or aborted part proves nothing`() throws {
        let first = log.end
        try fixture.roll()
        fixture.purgeAllButLastSegment()
        #expect(throws: LogError.self) { try traces(after: first) }
        let second = log.end
        try fixture.append(Array(transaction(insertion(1)).dropLast()), chunk: .begin)
        try fixture.abort()
        #expect(try traces(after: second) == [.touched, .touched])
    }
}
