import Archive
import ClusterAPI
import Common
import Foundation
import LogFormat
import LogStore
import NodeConsensus
import NodeServing
import TestSupport
import Testing

@testable import NodeOperations

@Suite struct LocateListingTests {
    /// The transactions with an entry in their middle that names a table of `shop`.
    private static func chunkedTransactions(in sample: UnorderedLog, changing table: String) throws -> [String] {
        let log = try Log.open(directory: sample.directory.path, options: LogOptions(name: "n1"))
        defer { withExtendedLifetime(sample) { log.stop() } }
        var (found, open): ([String], GTID?) = ([], nil)
        for segment in log.catalog.segments() {
            var reader = SegmentReader(segment: segment)
            while let entry = try reader.nextEntry(through: log.recovered.lastIndex) {
                guard entry.kind == .events else { continue }
                let count = try reader.fillPayload(atLeast: Int(entry.payloadLength))
                let bytes = reader.payload(count).array
                if entry.chunk == .begin {
                    let event = Array(bytes.prefix(Int(try EventHeader(decoding: bytes.span.bytes).eventLength)))
                    open = try GTIDEvent(decoding: event.span.bytes, checksum: .crc32).gtid
                }
                if entry.chunk == .middle, let open, bytes.contains(Array("shop\0\u{2}\(table)".utf8)) { found.append("\(open)") }
            }
        }
        return found
    }

    @Test(.enabled(if: runsAllTests), arguments: [0, 2, 3])
    func `the transactions around a cut are those of the log, across marks, segments and the archive's end`(kept: Int) throws {
        let opened = try OpenedLog(seed: 7)
        if kept > 0 { try opened.archive(from: 0, keepingFrom: kept) }
        let all = opened.sample.transactions.map(\.gtid)
        for (number, count) in stride(from: 0, to: all.count, by: 9).map({ ($0, 7) }) + [(1, 200)] {
            let answer = try opened.locate(.gtid(all[number]), listing: .around(count))
            #expect(answer.earlier?.map(\.gtid) == all[..<number].suffix(count).map(\.description))
            #expect(answer.later?.map(\.gtid) == all[number...].prefix(count).map(\.description))
        }
        let end = try opened.locate(.end, listing: .around(2))
        #expect(end.earlier?.map(\.gtid) == all.suffix(2).map(\.description) && end.later == [])
    }

    @Test(.enabled(if: runsAllTests), arguments: ["t1", "t2"])
    func `searches that go on where the last one ended find each change once, also compressed and archived ones`(table: String) throws {
        let opened = try OpenedLog(seed: 7, .sound)
        let all = try opened.sample.transactions.compactMap { try opened.locate(.gtid($0.gtid)).transaction }
        let expected = all.filter { $0.summary.contains("shop.\(table)") }.map(\.gtid)
        try opened.archive(from: 0, keepingFrom: 2)
        var (found, target): ([String], LocateTarget?) = ([], .end)
        while let cut = target {
            let answer = try opened.locate(cut, listing: .table(database: "SHOP", table: table), isOver: true)
            // An answer leaves out earlier changes of rows, so only its last change is taken.
            let change = try #require(answer.earlier).last
            if let change { found.insert(change.gtid, at: 0) }
            target = try (change ?? answer.searchedFrom).map { .gtid(try GTID(parsing: $0.gtid)) }
        }
        // A summary shows only the first entry of a transaction. The search also reads the others.
        let chunked = try Self.chunkedTransactions(in: UnorderedLog(seed: 7), changing: table)
        #expect(found == all.map(\.gtid).filter { expected.contains($0) || chunked.contains($0) } && found != expected)
    }

    @Test func `a search ends before a missing object, and the next one reports it`() throws {
        let opened = try OpenedLog(seed: 7)
        let objects = try opened.archive(from: 0, keepingFrom: 3)
        try FileManager.default.removeItem(atPath: objects[1])
        let listing = LocateListing.table(database: "shop", table: "other")
        let oldest = try GTID(parsing: try #require(try opened.locate(.end, listing: listing).searchedFrom).gtid)
        #expect(#expect(throws: ArchiveError.self) { try opened.locate(.gtid(oldest), listing: listing) }?.code == .missing)
    }

    @Test func `a search for a table reads only some segments, and the next one goes on from there`() throws {
        let disk = SimulatedFileSystem()
        let fixture = try LogFixture(fileSystem: disk)
        let envelope = EventEnvelope.sample
        for number in UInt64(1)...12 {
            let events = envelope.gtid(number) + envelope.query(number == 2 ? "DROP TABLE shop.coupons" : "DROP TABLE shop.other")
            try fixture.append([SourceEvent(bytes: events, file: Array("b.1".utf8), position: 4)])
            try fixture.roll()
        }
        let indexes = SegmentIndexCache(files: nil, catalog: fixture.log.catalog)
        let search = RecoveryPointSearch(fixture.log.catalog, fixture.committed.snapshot, indexes)
        let listing = LocateListing.table(database: "shop", table: "coupons")
        disk.resetReadBytes()
        let first = try LocateAnswer(.end, after: nil, listing: listing, search)
        #expect(first.earlier == [] && first.searchedSegments == LocateListing.maxSegments)
        #expect(fixture.log.catalog.segments().prefix(3).allSatisfy { disk.readBytes(of: $0.path) == 0 })
        let oldest = try GTID(parsing: try #require(first.searchedFrom).gtid)
        let second = try LocateAnswer(.gtid(oldest), after: nil, listing: listing, search)
        #expect(oldest.number == 5 && second.earlier?.map(\.summary) == ["DROP TABLE shop.coupons"] && second.searchedFrom == nil)
    }

    @Test func `DML that was logged as a statement is listed, and so is a change of an index`() throws {
        let fixture = try LogFixture()
        let envelope = EventEnvelope(timestamp: 1, serverID: 1, checksum: .crc32)
        let transactions =
            [
                "DELETE FROM coupons WHERE code = 'secret'", "INSERT INTO other SELECT * FROM coupons", "DELETE FROM old.coupons",
                "UPDATE other JOIN shop.coupons USING (id) SET code = 1",
            ].map { envelope.query("BEGIN") + envelope.query($0, database: "shop") + envelope.commit }
            + [envelope.query("DROP INDEX code ON shop.coupons")]
        for (number, events) in transactions.enumerated() {
            try fixture.append([SourceEvent(bytes: envelope.gtid(UInt64(number + 1)) + events, file: Array("b.1".utf8), position: 4)])
        }
        let indexes = SegmentIndexCache(files: fixture.log.indexFiles, catalog: fixture.log.catalog)
        let search = RecoveryPointSearch(fixture.log.catalog, fixture.committed.snapshot, indexes)
        let answer = try LocateAnswer(.end, after: nil, listing: .table(database: "shop", table: "coupons"), search)
        let expected = ["DELETE", "UPDATE"].map { "\($0) shop.coupons (logged as a statement)" } + ["DROP INDEX shop.coupons"]
        #expect(answer.earlier?.map(\.summary) == expected && answer.earlier?.map(\.effect) == [.rows, .rows, .statement])
    }

    @Test func `later rows do not hide a statement, and a statement is found by each of its tables and by its database`() throws {
        let fixture = try LogFixture()
        let envelope = EventEnvelope(timestamp: 1, serverID: 1, checksum: .crc32)
        let others = (1...6).map { "shop.o\($0)" }.joined(separator: ", ")
        let statements = [
            "DROP DATABASE shop", "RENAME TABLE shop.fresh TO shop.coupons", "DROP TABLE \(others), shop.coupons",
            "DROP TABLE shop.coupons2",
            "ALTER TABLE shop.coupons DROP PARTITION p1", "TRUNCATE shop.Coupons", "DROP TABLE old.coupons",
        ]
        let maps = (1...7).map { envelope.table($0, "shop", $0 < 7 ? "o\($0)" : "coupons", types: [3]) }
        let rows = envelope.query("BEGIN") + maps.joined() + envelope.commit
        for (number, events) in (statements.map { envelope.query($0) } + Array(repeating: rows, count: 20)).enumerated() {
            try fixture.append([SourceEvent(bytes: envelope.gtid(UInt64(number + 1)) + events, file: Array("b.1".utf8), position: 4)])
        }
        let indexes = SegmentIndexCache(files: fixture.log.indexFiles, catalog: fixture.log.catalog)
        let search = RecoveryPointSearch(fixture.log.catalog, fixture.committed.snapshot, indexes)
        let answer = try LocateAnswer(.end, after: nil, listing: .table(database: "shop", table: "coupons"), search)
        let expected = [
            "DROP DATABASE shop", "RENAME TABLE shop.fresh, shop.coupons", "DROP TABLE shop.coupons, …", "ALTER TABLE shop.coupons",
            "TRUNCATE shop.Coupons",
        ]
        #expect(answer.earlier?.map(\.summary) == expected + Array(repeating: "rows of shop.coupons", count: 5))
        let effects: [LocatedTransaction.Effect] = (answer.earlier ?? []).prefix(6).compactMap(\.effect)
        #expect(effects == [.removal, .statement, .removal, .statement, .removal, .rows])
        #expect(answer.earlier?.last?.gtid == answer.previous?.gtid && answer.searchedFrom == nil)
    }
}
