import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

@Suite struct SegmentIndexTests {
    private func index(_ path: String, distance: UInt64 = UnorderedLog.markDistance, pieceBytes: Int = .max) throws -> SegmentIndex {
        try #require(try SampleDirectory.index(of: path, markDistance: distance, pieceBytes: pieceBytes))
    }

    @Test func `each mark has the times and the GTIDs of its transactions`() throws {
        let log = try UnorderedLog(seed: 1)
        var rest = log.transactions[...]
        for (number, path) in try log.directory.segments.enumerated() {
            let index = try index(path)
            #expect(index.marks.count > 5)
            for mark in index.marks {
                let own = rest.prefix(Int(mark.gtids.count))
                rest = rest.dropFirst(own.count)
                #expect(own.allSatisfy { mark.gtids.contains($0.gtid) })
                if number == 1, mark == index.marks.last {
                    // The aborted transaction has a time, and no GTID.
                    #expect(mark.times?.upperBound == UnorderedLog.firstTime + 100_000_000_000 && !mark.isOrdinary)
                } else {
                    #expect(mark.times?.lowerBound == own.map(\.time).min() && mark.times?.upperBound == own.map(\.time).max())
                }
            }
        }
        #expect(rest.isEmpty)
    }

    @Test(arguments: [1, 7, 19, 100, 4096])
    func `the index does not depend on the pieces in which the file arrives`(pieceBytes: Int) throws {
        let log = try UnorderedLog(seed: 2, entriesPerSegment: 12)
        for path in try log.directory.segments { #expect(try index(path, pieceBytes: pieceBytes) == index(path)) }
    }

    @Test func `a check of the file can begin at each mark, and ends with the state of the next segment`() throws {
        let log = try UnorderedLog(seed: 3)
        let paths = try log.directory.segments
        for (path, next) in zip(paths, paths.dropFirst()) {
            let (index, bytes) = (try index(path), [UInt8](try Data(contentsOf: URL(filePath: path))))
            let (start, end) = (try #require(StoredLog.startState(ofSegment: path)), try #require(StoredLog.startState(ofSegment: next)))
            #expect(index.belongs(toSegmentBefore: end) && !index.belongs(toSegmentBefore: start))
            for number in index.marks.indices {
                var verifier = SegmentVerifier(resumingAfter: index.state(atMark: number, after: start))
                while verifier.byteCount < bytes.count {
                    _ = try verifier.take(bytes.span.bytes.extracting(Int(verifier.byteCount)..<bytes.count))
                }
                let state = try #require(verifier.state)
                #expect(state.chain == end.chain && state.executed == end.executed && state.position == end.position)
            }
        }
    }

    @Test(arguments: [
        ("DROP TABLE t", false), ("/* x */ alter table t add c int", false), ("XA COMMIT X'61',X'',1", false), ("SAVEPOINT a", true),
        ("INSERT INTO t VALUES (1)", true),
    ])
    func `a statement that later transactions depend on gets a mark of its own`(statement: String, isOrdinary: Bool) throws {
        let directory = try SampleDirectory { log in
            for number in UInt64(1)...40 {
                try log.append(.events, number == 20 ? log.gtid(number) + log.query(statement) : log.transaction(number))
            }
        }
        try directory.write(commit: 41)
        let marks = try index(directory.segments[0], distance: 16 << 10).marks
        #expect(marks.map(\.isOrdinary) == (isOrdinary ? [true] : [true, false, true]))
        #expect(isOrdinary || marks[1].place.index == 21)
    }

    @Test(arguments: ["mysql-9.7.4-shapes.000001", "mysql-5.7-form-gtid.000001"])
    func `the transactions of a real server are all in the index`(name: String) throws {
        let events = try Corpus.events(name).dropFirst(2)
        var (gtids, times) = (GTIDSet(), [UInt64]())
        for event in events {
            let header = try EventHeader(decoding: event.span.bytes)
            guard header.type.opensGroup else { continue }
            let group = try GTIDEvent(decoding: event.span.bytes, checksum: .crc32)
            gtids.insert(try #require(group.gtid))
            times.append(group.originalCommitTimestamp ?? UInt64(header.timestamp) * 1_000_000)
        }
        let directory = try SampleDirectory { try $0.append(.events, events.flatMap(\.self)) }
        try directory.write(commit: 2)
        let index = try index(directory.segments[0], pieceBytes: 50)
        #expect(index.marks.map(\.gtids) == [gtids] && gtids.hasTags == name.contains("9.7"))
        #expect(index.times?.lowerBound == times.min() && index.times?.upperBound == times.max())
        #expect(try SegmentIndex(decoding: index.encoded().span.bytes) == index)
    }

    @Test func `a segment without transactions has no times`() throws {
        let directory = try SampleDirectory { _ in }
        try directory.write(commit: 1)
        let index = try index(directory.segments[0])
        #expect(index.firstIndex == 1 && index.marks.isEmpty && index.times == nil)
        #expect(try SegmentIndex(decoding: index.encoded().span.bytes) == index)
    }

    @Test func `an index with too many ranges of GTIDs keeps only its times`() throws {
        let log = try UnorderedLog(seed: 4, entriesPerSegment: 10)
        var index = try index(log.directory.segments[0])
        for number in stride(from: UInt64(1000), to: 530_000, by: 2) {
            index.marks[0].gtids.insert(source: .sample, range: number...number)
        }
        let decoded = try SegmentIndex(decoding: index.encoded().span.bytes)
        #expect(decoded.marks.map(\.isOrdinary) == [false] && decoded.times == index.times && decoded.end == index.end)
    }

    @Test func `an index with too many parts of files keeps its marks`() throws {
        let log = try UnorderedLog(seed: 4, entriesPerSegment: 10)
        var index = try index(log.directory.segments[0])
        index.parts = Array(repeating: try #require(index.parts?.first), count: 100_000)
        let decoded = try SegmentIndex(decoding: index.encoded().span.bytes)
        #expect(decoded.parts == nil && decoded.marks == index.marks)
    }

    @Test func `a file of release 0.5.0 is read, and an index without parts has the same bytes as then`() throws {
        let text = """
            S0JUMRkAAAAAAAAAAQAAABoAAAAAAAAAWBEAAAAAAACL6oJgRRLKQ+1WEPQsxatTQpkPAAAAAAANYmlubG9nLjAwMDAwMXtJBzBrD0cAAAB7
            AAAAfwAAAAAABAA5LjcuNC0yAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAEkHMGsTAA0ACAAAAAAEAAQAAABj
            AAQaCAAAAAAAAAIAAAAKCgoqKgASNAAKKAAAAQoaykIDJQjqnI1jBgBL0PGcjWMGADABAAAAAAAAACAZ/moBWhHyuSIC/AAAAAEBAAAAAAAA
            AAoAAAAAAAAADwAAAAAAAAABRwAAACcAAAAAAAAAV7gLAAAAAACx+zJJAKoBPfXaEvXbMtrE9rsaAAAAAAANYmlubG9nLjAwMDAwMQA5fhTA
            """
        let bytes = [UInt8](try #require(Data(base64Encoded: text, options: .ignoreUnknownCharacters)))
        var index = try SegmentIndex(decoding: bytes.span.bytes)
        #expect(index.firstIndex == 25 && index.end.index == 39 && index.end.offset == 768_087 && index.times != nil)
        #expect(index.parts == nil && index.encoded() == bytes)
        index.parts = []
        #expect(index.encoded().starts(with: "KBT2".utf8))
    }

    @Test func `changed bytes are refused, and with a right checksum they give an index that can be used`() throws {
        let log = try UnorderedLog(seed: 5, entriesPerSegment: 10)
        let path = try log.directory.segments[0]
        let (sound, start) = (try index(path).encoded(), try #require(StoredLog.startState(ofSegment: path)))
        var random = SeededGenerator(seed: 5)
        var accepted = 0
        for _ in 0..<(ProcessInfo.processInfo.environment["KINGBUS_LONG"] == nil ? 5000 : 1_000_000) {
            var bytes = Array(sound.dropLast(4))
            for _ in 0...random.below(3) {
                let place = random.below(bytes.count)
                switch random.below(8) {
                case 0: bytes.removeLast(bytes.count - place - 1)
                case 1: bytes.insert(contentsOf: random.bytes(random.below(9)), at: place)
                case 2, 3: for place in place..<min(bytes.count, place + 8) { bytes[place] = random.oneIn(2) ? 0 : 0xff }
                default: bytes[place] ^= 1 << random.below(8)
                }
            }
            let damaged = bytes + sound.suffix(4)
            #expect(damaged == sound || (try? SegmentIndex(decoding: damaged.span.bytes)) == nil)
            let checksum = CRC32C.checksum(of: bytes.span.bytes)
            bytes.append(littleEndian: checksum)
            guard let index = try? SegmentIndex(decoding: bytes.span.bytes) else { continue }
            accepted += 1
            #expect(try SegmentIndex(decoding: index.encoded().span.bytes) == index)
            for (number, mark) in index.marks.enumerated() {
                #expect(index.state(atMark: number, after: start).segment.byteCount < index.end(ofMark: number).offset)
                #expect(mark.place.index < index.end(ofMark: number).index)
            }
        }
        #expect(accepted > 100)
    }

    @Test(arguments: UnorderedLog.Indexes.allCases)
    func `only a sound file of the same log is read`(state: UnorderedLog.Indexes) throws {
        let log = try UnorderedLog(seed: 6, entriesPerSegment: 10)
        try log.setIndexes(state)
        let stored = try StoredLog(directory: log.directory.path)
        for (segment, next) in zip(stored.segments, stored.segments.dropFirst()) {
            let found = stored.indexFiles.index(ofSegmentBefore: try #require(StoredLog.startState(ofSegment: next.path)))
            var expected = state == .sound || state == .older ? try index(segment.path) : nil
            if state == .older { expected?.parts = nil }
            #expect(found == expected)
        }
    }
}
