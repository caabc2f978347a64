import Common
import LogFormat
import TestSupport
import Testing

@testable import LogStore

/// Scans of segments.
@Suite struct SegmentScanTests {
    @Test func `a sound file of any node has the contents that the next file names`() throws {
        for batch in [1, 2, 7, 100] {
            let log = try openLog(try RepairSamples.disk(batch: batch))
            for number in 0..<3 { #expect(RepairSamples.damage(log, number) == nil) }
            log.stop()
        }
    }

    @Test func `a flipped bit is found wherever it is`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        let path = RepairSamples.path(1)
        for offset in fileSystem.contents(path).indices {
            fileSystem.alter(path) { $0[offset] ^= 1 << UInt8(offset % 8) }
            let error = RepairSamples.damage(log, 1)
            #expect(error?.code == .corruption && error?.file == path, "byte \(offset): \(String(describing: error))")
            fileSystem.alter(path) { $0[offset] ^= 1 << UInt8(offset % 8) }
        }
        #expect(RepairSamples.damage(log, 1) == nil)
    }

    @Test func `a file that was cut, prolonged or removed is found`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        let path = RepairSamples.path(1)
        let intact = fileSystem.contents(path)
        for count in stride(from: 0, to: intact.count, by: 13) {
            fileSystem.alter(path) { $0 = Array(intact[..<count]) }
            #expect(RepairSamples.damage(log, 1)?.code == .corruption, "\(count) bytes")
        }
        fileSystem.alter(path) { $0 = intact + [0] }
        #expect(RepairSamples.damage(log, 1)?.code == .corruption)
        fileSystem.remove(path)
        #expect(RepairSamples.damage(log, 1)?.code == .io)
    }

    @Test func `another file than the one that belongs there is found`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        let path = RepairSamples.path(1)
        let next = fileSystem.contents(RepairSamples.path(2))
        fileSystem.alter(path) { $0 = next }
        #expect(RepairSamples.damage(log, 1)?.code == .corruption)

        // The same entries except for one, which has other bytes of the same length.
        var other = RepairSamples.sample
        let changed = RepairSamples.firstIndexes[1] + 1
        other.rewind(to: changed - 1, term: 1)
        other.append(.events, SampleEvents.transaction(999, rowBytes: 60))
        for _ in 0..<2 { other.transaction(rowBytes: 60) }
        other.run(chunks: 3, rowBytes: 40)
        other.noop()
        other.segment()
        let otherBytes = try RepairSamples.disk(batch: 2, other).contents(path)
        let contents = try #require(log.catalog.closedSegment(at: RepairSamples.firstIndexes[1])?.contents)
        #expect(otherBytes.count == Int(contents.byteCount))
        fileSystem.alter(path) { $0 = otherBytes }
        #expect(RepairSamples.damage(log, 1)?.code == .corruption)

        var stranger = SampleLog(clusterID: SourceID(high: 8, low: 9))
        for entry in RepairSamples.sample.entries.prefix(Int(RepairSamples.firstIndexes[1]) - 1) {
            if entry.header.kind == .segment { stranger.segment() }
        }
        let first = try RepairSamples.disk(batch: 1, stranger).contents(RepairSamples.path(0))
        fileSystem.alter(RepairSamples.path(0)) { $0 = first }
        #expect(RepairSamples.damage(log, 0)?.code == .corruption)
    }

    @Test func `the last file is read up to the last committed entry`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        let last = try #require(log.catalog.segments().last)
        let end = RepairSamples.sample.state.index
        #expect(try !log.scan(lastSegment: last, through: end - 1).advance(over: .max / 2))
        fileSystem.alter(last.path) { $0[$0.count - 150] ^= 1 }
        #expect(throws: LogError.self) { try log.scan(lastSegment: last, through: end).advance(over: .max / 2) }
        #expect(try !log.scan(lastSegment: last, through: last.firstIndex + 1).advance(over: .max / 2))
    }
}
