import Common
import Foundation
import LogFormat
import LogStore
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// Binlog files in a log of several segments.
@Suite struct BinlogFilesTests {
    private let fixture: LogFixture

    init() throws { fixture = try LogFixture() }

    /// The position of a file's transaction, and the file's size.
    private struct Filled {
        var name: [UInt8]
        var transaction: UInt64
        var byteCount: UInt64

        var place: UpstreamPosition { UpstreamPosition(file: name, offset: transaction) }
    }

    /// Nine files with a transaction each, three in a segment.
    private func fill(rowBytes: Int = 100) throws -> [Filled] {
        var files: [Filled] = []
        for number: UInt64 in 1...9 {
            var file = SourceFile("b.00000\(number)")
            let format = file.format()
            if number == 1 {
                try fixture.append([format])
            } else {
                try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
            }
            _ = file.previousGTIDs(SourceFile.set(number == 1 ? "" : "1-\(number - 1)"))
            let events = file.transaction(number, rowBytes: [rowBytes])
            try fixture.append(events)
            if number < 9 { try fixture.append([file.rotate(to: "b.00000\(number + 1)")]) }
            files.append(Filled(name: file.name, transaction: events[0].position, byteCount: file.position))
            if number == 3 || number == 6 { try fixture.roll() }
        }
        return files
    }

    private var segments: [Segment] { fixture.log.catalog.segments().filter { $0.startState.epoch > 0 } }

    private func find(_ target: UpstreamPosition, _ files: BinlogFiles) throws -> BinlogFiles.Place {
        try files.find(target, in: segments, fixture.committed.snapshot, canWait: false)
    }

    private func list(_ files: BinlogFiles) -> [BinlogFiles.File] { files.files(in: segments, fixture.committed.snapshot) }

    /// Makes the first entry of a segment that has events unreadable.
    ///
    /// - Returns: the segment's file as it was.
    @discardableResult private func damage(_ segment: Segment) throws -> Data {
        var reader = SegmentReader(segment: segment)
        for _ in 1...2 { _ = try reader.nextEntry(through: fixture.state.index) }
        let intact = try Data(contentsOf: URL(filePath: segment.path))
        var bytes = intact
        bytes[Int(reader.entryOffset) + EventHeader.byteCount] ^= 0xff
        try bytes.write(to: URL(filePath: segment.path), options: [])
        return intact
    }

    @Test func `a place is found without a look at the other segments`() throws {
        let filled = try fill()
        for (number, segment) in segments.enumerated() {
            let others = try segments.filter { $0 !== segment }.map { (path: $0.path, intact: try damage($0)) }
            for file in filled[(3 * number)..<(3 * number + 3)] {
                #expect(try find(file.place, BinlogFiles(fixture.log)).segment === segment)
                #expect(try find(UpstreamPosition(file: file.name, offset: 4), BinlogFiles(fixture.log)).segment === segment)
            }
            for other in others { try other.intact.write(to: URL(filePath: other.path), options: []) }
        }
    }

    @Test func `files of a damaged segment are listed without their sizes`() throws {
        let filled = try fill()
        #expect(list(BinlogFiles(fixture.log)).map(\.byteCount) == filled.map(\.byteCount))
        try damage(segments[1])
        let files = list(BinlogFiles(fixture.log))
        #expect(files.map(\.name) == filled.map(\.name))
        for number in [0, 1, 2, 6, 7, 8] { #expect(files[number].byteCount == filled[number].byteCount) }
    }

    @Test(.timeLimit(.minutes(5))) func `much of a log is read on another thread, and once`() async throws {
        let filled = try fill(rowBytes: 800_000)
        let files = BinlogFiles(fixture.log)
        let place = filled[4].place
        let failure = #expect(throws: BinlogFiles.Unread.self) { try self.find(place, files) }
        let unread = try #require(failure)
        #expect(unread.segment === segments[1])
        // Both calls wait for the same read.
        async let first: Void = waitForCall { files.read(unread, then: $0) }
        async let second: Void = waitForCall { files.read(unread, then: $0) }
        _ = await (first, second)
        #expect(try find(place, files).segment === segments[1])
        #expect(throws: BinlogFiles.Unread.self) { try self.find(filled[0].place, files) }

        // Before the node has read all segments, it knows the names of all files, but not all sizes.
        let (all, snapshot) = (segments, fixture.committed.snapshot)
        #expect(files.mustReadLong(all, snapshot))
        #expect(list(files).map(\.name) == filled.map(\.name))
        #expect(list(files)[4].byteCount == filled[4].byteCount && list(files)[1].byteCount == 0)
        await waitForCall { files.readAll(all, snapshot, then: $0) }
        #expect(!files.mustReadLong(all, snapshot))
        #expect(list(files).map(\.byteCount) == filled.map(\.byteCount))
    }

    @Test(.timeLimit(.minutes(5))) func `a large segment that is damaged is refused, and does not keep a client waiting`() async throws {
        let filled = try fill(rowBytes: 800_000)
        try damage(segments[1])
        let files = BinlogFiles(fixture.log)
        // Each request tries again: the segment may have been repaired.
        for _ in 1...2 {
            let failure = #expect(throws: BinlogFiles.Unread.self) { try self.find(filled[4].place, files) }
            let unread = try #require(failure)
            await waitForCall { files.read(unread, then: $0) }
            #expect(throws: LogError.self) { try self.find(filled[4].place, files) }
        }
    }

    @Test(arguments: [
        ("b.000009", "b.000011", 9, ["b.000010", "b.000011"]), ("b.999999", "b.1000000", 9, ["b.1000000"]),
        ("b.000001", "b.000009", 7, ["b.000009"]), ("b.000001", "c.000003", 9, ["c.000003"]), ("b.000003", "b.000002", 9, ["b.000002"]),
    ])
    func `the names between two files of a server are known`(first: String, last: String, limit: UInt64, expected: [String]) {
        let names = UpstreamPosition.files(after: Array(first.utf8), through: Array(last.utf8), atMost: limit)
        #expect(names.map { String(decoding: $0, as: UTF8.self) } == expected)
    }
}

/// Waits until `body` has called the function that it gets.
private func waitForCall(_ body: (@escaping @Sendable () -> Void) -> Void) async {
    await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in body { continuation.resume() } }
}
