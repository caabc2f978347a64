import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

@Suite struct ManySegmentsTests {
    private static let count = 800
    private static let bodyBytes: UInt64 = 64 << 20

    /// The event of an entry, with the payload inside. If the payload consists of events, this is the event before them.
    private func event(_ header: EntryHeader, payload: [UInt8] = []) -> [UInt8] {
        var bytes: [UInt8] = []
        let length = EventHeader.byteCount + header.byteCount + payload.count + ChecksumAlgorithm.crc32.byteCount
        EventHeader(type: .ignorable, serverID: 7, eventLength: UInt32(length), flags: .ignorable).encode(into: &bytes)
        header.encode(into: &bytes)
        header.stamp(durableMark: header.index - 1, in: &bytes, bodyAt: EventHeader.byteCount)
        bytes += payload
        let crc = CRC32.checksum(of: bytes.span.bytes)
        bytes.append(littleEndian: crc)
        return bytes
    }

    /// Writes segment files whose bodies take no space on the disk. The last file has no body.
    private func makeSegments(in directory: String) throws -> LogState {
        var state = SampleLog().state
        for number in 1...Self.count {
            var encoder = EntryEncoder(chain: state.chain)
            let payload = state.encoded()
            let segment = encoder.entry(
                .segment, term: 1, index: state.index + 1, epoch: 0, file: [], position: 0, commitIndex: state.index,
                payload: .bytes(payload)
            ).header
            var bytes = try state.fileHeader() + event(segment, payload: payload)
            if number == 1 {
                state = try LogState(beginningWith: segment, payload: payload.span.bytes)
            } else {
                try state.fold(segment, payload: payload.span.bytes)
            }
            if number < Self.count {
                var events = EntryHeader(
                    kind: .events, term: 1, index: state.index + 1, epoch: 0, file: [], position: 0, commitIndex: state.index,
                    payloadLength: Self.bodyBytes, payloadChecksum: 0)
                events.chain = events.chain(after: state.chain)
                try state.fold(events, payload: RawSpan(), effects: EventEffects(checksum: .crc32))
                bytes += event(events)
            }
            let digits = String(segment.index)
            let path = "\(directory)/segments/\(String(repeating: "0", count: 20 - digits.count))\(digits).binlog"
            try Data(bytes).write(to: URL(fileURLWithPath: path))
            if number < Self.count { try truncate(path, to: state.segment.byteCount) }
        }
        return state
    }

    private func truncate(_ path: String, to size: UInt64) throws {
        let file = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
        defer { try? file.close() }
        try file.truncate(atOffset: size)
    }

    /// Bytes that this thread has read so far, from the cache or the disk: proc(5).
    private func bytesRead() throws -> Int {
        let fields = try String(contentsOfFile: "/proc/thread-self/io", encoding: .utf8).split(separator: "\n")
        let read = try #require(fields.first { $0.hasPrefix("rchar: ") })
        return try #require(Int(read.dropFirst("rchar: ".count)))
    }

    @Test("a start reads the beginnings of 800 segments of 64 MiB, and no more", .enabled(if: runsAllTests))
    func start() throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "kingbus-log-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: directory) }
        let path = directory.path(percentEncoded: false)
        try Log.open(directory: path, options: LogOptions(name: "n1")).stop()
        let state = try makeSegments(in: path)
        let before = try bytesRead()
        let begun = ContinuousClock.now
        let log = try Log.open(directory: path, options: LogOptions(name: "n1"))
        let taken = ContinuousClock.now - begun
        let read = try bytesRead() - before
        log.stop()
        #expect(log.recovered.state == state && log.catalog.segments().count == Self.count)
        #expect(read < Self.count * 8192)
        // It takes well under a second. The test does not check the time, because that depends on the machine.
        print("A log of \(Self.count) segments of 64 MiB opens after \(taken) and \(read) bytes.")
    }
}
