import LogStore
import ObjectStore
import TestSupport
import Testing

@testable import Archive

@Suite struct FetchAheadTests {
    private let sample: SampleArchive
    private var log: SampleHistory
    private let names: [SegmentName]

    /// Two segments of 14 MB that cannot be compressed.
    init() throws {
        (sample, log) = (try SampleArchive(), try SampleHistory())
        for _ in 0..<2 {
            for _ in 0..<20 { try log.transaction(rowBytes: 700_000) }
            try log.roll()
        }
        names = try sample.write(log)
    }

    @Test(.enabled(if: runsAllTests))
    func `a file that reads ahead has the same bytes, and asks for the next file before its own end`() throws {
        let (first, second) = (try sample.archive.open(names[0]).file, try sample.archive.open(names[1]).file)
        first.readAhead()
        first.precede(second)
        var files: [[UInt8]] = []
        let before = try sample.store.reads { files.append(try first.allBytes()) }
        #expect(before.count { $0.name == names[1].key } == 4)
        second.readAhead()
        let after = try sample.store.reads { files.append(try second.allBytes()) }
        #expect(zip(files, log.files).allSatisfy(areEqual))
        // Nothing was fetched twice.
        #expect((before + after).filter { $0.name == names[1].key }.map(\.byteCount).reduce(0, +) <= second.storedByteCount)
        // The thread has loaded a frame that this read does not want.
        _ = try second.bytes(at: 0, count: 3 << 20)
        #expect(areEqual(try second.bytes(at: 100, count: 100), Array(log.files[1][100..<200])))
    }

    @Test(.enabled(if: runsAllTests))
    func `damage that the thread finds is reported at its place, and not before`() throws {
        let file = try sample.archive.open(names[0]).file
        let frame = file.table.frames[5]
        sample.store.with { $0.objects[names[0].key]?.bytes[Int(frame.stored.lowerBound) + 100] ^= 1 }
        file.readAhead()
        #expect(try file.bytes(at: 0, count: Int(frame.content.lowerBound)).count == frame.content.lowerBound)
        #expect(failure { try file.bytes(at: frame.content.lowerBound, count: 1) } == .damaged)
    }
}
