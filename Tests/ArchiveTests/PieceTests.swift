import LogFormat
import LogStore
import TestSupport
import Testing

@testable import Archive

@Suite struct PieceTests {
    /// A log whose second segment is open, and has the entries 3 to 9.
    private func log(hasMarks: Bool = false, rowBytes: Int = 100) throws -> SampleHistory {
        var log = try SampleHistory(hasMarks: hasMarks)
        try log.add(segments: 1)
        for _ in 4...9 { try log.transaction(rowBytes: rowBytes) }
        return log
    }

    @Test(arguments: [false, true]) func `pieces give the file up to the index of the last one`(isEncrypted: Bool) throws {
        let (sample, log) = (try SampleArchive(isEncrypted: isEncrypted), try log())
        try sample.write(log)
        let writer = ObjectWriter(sample.archive, timeline: SampleArchive.id)
        #expect(try writer.writePiece(of: log.segment(1), from: 0, after: nil, through: 2) == nil)
        var last: LogState? = log.starts[1]
        var offset: UInt64 = 0
        for index in [3, 4, 8] as [UInt64] {
            let piece = try #require(try writer.writePiece(of: log.segment(1), from: offset, after: last, through: index))
            #expect(piece.end.index == index && piece.name.chain == ShortChain(piece.end.chain))
            (last, offset) = (piece.end, piece.name.bytes.upperBound)
        }
        #expect(try writer.writePiece(of: log.segment(1), from: offset, after: last, through: 8) == nil)
        #expect(failure { try writer.writePiece(of: log.segment(1), from: offset - 1, after: nil, through: 9) } == .local)
        let end = try sample.catalog.openEnd()
        #expect(end.lastSegment?.end == log.starts[1] && end.hole == nil)
        #expect(try end.tails.map { try $0.file.allBytes() } == [Array(log.files[1][..<Int(offset)])])
    }

    @Test func `pieces of two leaders that overlap give a sound file`() throws {
        let (sample, one, other) = (try SampleArchive(), try log(), try log(hasMarks: true))
        try sample.write(one)
        let first = try sample.writePiece(one, from: 0, through: 4)
        let second = try sample.writePiece(one, from: first.bytes.upperBound, through: 6)
        try sample.writePiece(other, from: first.bytes.upperBound, through: 5)
        let late = try sample.writePiece(other, from: 0, through: 5)
        let third = try sample.writePiece(other, from: second.bytes.upperBound)
        let file = try #require(try sample.catalog.openEnd().tails.first).file
        let bytes = try file.allBytes()
        #expect(file.pieces == [late, second, third] && bytes != one.files[1] && bytes != other.files[1])
        #expect(try verifiedEnd(of: bytes) == one.state)
    }

    @Test func `the end is before the first hole, which is reported`() throws {
        let (sample, log) = (try SampleArchive(), try log())
        let segment = try sample.write(log)[0]
        let first = try sample.writePiece(log, from: 0, through: 4)
        let second = try sample.writePiece(log, from: first.bytes.upperBound, through: 6)
        try sample.writePiece(log, from: second.bytes.upperBound)
        try sample.archive.delete(second)
        var end = try sample.catalog.openEnd()
        #expect(end.tails.map(\.file.pieces) == [[first]] && end.hole?.code == .missing)
        try sample.archive.delete(segment)
        end = try sample.catalog.openEnd()
        #expect(end.lastSegment == nil && end.tails.isEmpty && end.hole?.code == .missing)
    }

    @Test func `pieces continue into the next segment only if the closed one is complete`() throws {
        var (sample, log) = (try SampleArchive(), try log())
        try log.roll()
        try sample.write(log, 0..<1)
        let first = try sample.writePiece(log, file: 1, from: 0, through: 8)
        try sample.writePiece(log, from: 0)
        #expect(try sample.catalog.openEnd().tails.count == 1 && sample.catalog.openEnd().hole != nil)
        try sample.writePiece(log, file: 1, from: first.bytes.upperBound)
        let end = try sample.catalog.openEnd()
        #expect(try end.tails.map { try $0.file.allBytes() } == Array(log.files[1...]) && end.hole == nil)
        // The pieces of a stored segment are left out, and an end that was fixed stays.
        try sample.write(log, 1..<2)
        #expect(try sample.catalog.openEnd().tails.map(\.segment.firstIndex) == [10])
        #expect(try end.catalog.segment(after: log.starts[1]) == nil)
    }

    @Test func `pieces of another history do not continue a segment`() throws {
        let sample = try SampleArchive()
        var other = try SampleHistory()
        try other.add(segments: 1, rowBytes: 200)
        try sample.write(log())
        try sample.writePiece(other, from: 0)
        let end = try sample.catalog.openEnd()
        #expect(end.tails.isEmpty && end.hole != nil)
    }

    @Test(.enabled(if: runsAllTests))
    func `if a piece vanishes inside a header, the closed segment of another node continues it`() throws {
        // Without care, the first frame would end inside the durable mark of the second transaction.
        func log(hasMarks: Bool) throws -> SampleHistory {
            var log = try SampleHistory(hasMarks: hasMarks)
            let start = log.files[0].count
            try log.transaction(rowBytes: 0)
            let overhead = log.files[0].count - start
            try log.transaction(rowBytes: SeekTable.maxContentBytes - log.files[0].count - overhead - 113)
            for _ in 0..<3 { try log.transaction(rowBytes: 400_000) }
            return log
        }
        let (sample, one) = (try SampleArchive(), try log(hasMarks: false))
        var other = try log(hasMarks: true)
        try other.add(segments: 1)
        let piece = try sample.writePiece(one, from: 0)
        let file = try #require(try sample.catalog.openEnd().tails.first).file
        let beginning = try file.bytes(at: 0, count: 1000)
        try sample.archive.delete(piece)
        try sample.write(other)
        let bytes = try beginning + file.bytes(at: 1000, count: 3 << 20)
        #expect(try verifiedEnd(of: bytes) == one.state)
        #expect(!areEqual(bytes, one.files[0]))
    }

    @Test(.enabled(if: runsAllTests))
    func `a piece that is written again is read on, and one that is lost is an error`() throws {
        let (sample, one) = (try SampleArchive(), try log(rowBytes: 400_000))
        try sample.write(one)
        let piece = try sample.writePiece(one, from: 0)
        let files = try (0..<2).map { _ in try #require(try sample.catalog.openEnd().tails.first).file }
        try sample.writePiece(log(hasMarks: true, rowBytes: 400_000), from: 0)
        #expect(try verifiedEnd(of: files[0].allBytes()) == one.state)
        try sample.archive.delete(piece)
        #expect(failure { try files[1].allBytes() } == .missing)
    }
}
