import Common
import Foundation
import LogStore
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// Nodes and `--verify` judge the same files, and must agree.
@Suite struct SoundnessTests {
    /// The tool reads the whole directory for each byte: it does so for every byte in the long run only.
    private static let stride = ProcessInfo.processInfo.environment["KINGBUS_LONG"] == "1" ? 1 : 19

    /// Whether the node finds a segment sound when it examines its log.
    private func isSound(_ segment: Segment, of log: Log) -> Bool {
        do {
            let scan =
                if let contents = log.catalog.closedSegment(at: segment.firstIndex)?.contents {
                    try log.scan(contents)
                } else {
                    try log.scan(lastSegment: segment, through: log.recovered.lastIndex)
                }
            while try scan.advance(over: 1 << 20) {}
            return true
        } catch { return false }
    }

    @Test(
        "the node and --verify find every flipped byte of a log", .enabled(if: runsAllTests), arguments: [ChecksumAlgorithm.crc32, .none])
    func flippedBytes(checksum: ChecksumAlgorithm) throws {
        let directory = try SampleDirectory(checksum: checksum)
        try directory.write(commit: 9)
        let log = try Log.open(directory: directory.path, options: LogOptions(name: "n1"))
        defer { log.stop() }
        for segment in log.catalog.segments() {
            #expect(isSound(segment, of: log))
            let bytes = try Data(contentsOf: URL(filePath: segment.path))
            let file = try #require(FileHandle(forUpdatingAtPath: segment.path))
            for (offset, byte) in bytes.enumerated() {
                try file.seek(toOffset: UInt64(offset))
                try file.write(contentsOf: [byte ^ 1 << UInt8(offset % 8)])
                #expect(!isSound(segment, of: log), "byte \(offset)")
                if offset % Self.stride == 1 % Self.stride {
                    let verified = try Inspected([directory.path], InspectOptions(verify: true))
                    #expect(verified.error?.code == .damaged && verified.error?.file == segment.path, "byte \(offset)")
                }
                try file.seek(toOffset: UInt64(offset))
                try file.write(contentsOf: [byte])
            }
        }
        #expect(try Inspected([directory.path], InspectOptions(verify: true)).error == nil)
    }

    @Test("--verify accepts the outdated CRC32 that a server sends in the first event of a file without checksums")
    func outdatedFormatChecksum() throws {
        let folder = try TemporaryFolder()
        var file = ScriptedFile()
        let formatEnd = file.bytes.count
        file.query("DROP TABLE t")
        var bytes = file.bytes
        bytes[formatEnd - 1] ^= 1
        #expect(try Inspected([try folder.write(bytes, "relay.000002")], InspectOptions(verify: true)).error == nil)
        // In this file, the byte that names the algorithm is damaged.
        bytes = BinlogMagic.plain + EventEnvelope(serverID: 1, checksum: .crc32).format("9.7.4", checksum: ChecksumAlgorithm.crc32)
        bytes[bytes.count - 5] = ChecksumAlgorithm.none.rawValue
        #expect(try Inspected([try folder.write(bytes, "relay.000003")], InspectOptions(verify: true)).error?.code == .damaged)
    }

    @Test("--verify finds what keeps a node from starting, also after the last committed entry")
    func durableEnd() throws {
        let directory = try SampleDirectory()
        try directory.write(commit: 7)
        #expect(try Inspected([directory.path], InspectOptions(verify: true)).error == nil)
        var bytes = try Data(contentsOf: URL(filePath: directory.lastSegment))
        bytes[bytes.count - 1] ^= 1
        try bytes.write(to: URL(filePath: directory.lastSegment))
        #expect(try Inspected([directory.path]).error == nil)
        #expect(try Inspected([directory.path], InspectOptions(verify: true)).error?.code == .damaged)
        #expect(throws: LogError.self) { try Log.open(directory: directory.path, options: LogOptions(name: "n1")) }
    }

    @Test("--verify finds that files are missing which were not purged")
    func missingFile() throws {
        let directory = try SampleDirectory()
        try directory.write(commit: 9)
        try FileManager.default.removeItem(atPath: try #require(try directory.segments.first))
        #expect(try Inspected([directory.path], InspectOptions(verify: true)).error?.code == .damaged)
        #expect(throws: LogError.self) { try Log.open(directory: directory.path, options: LogOptions(name: "n1")) }
    }

    @Test("a log whose files are all missing is damaged, and not empty")
    func missingFiles() throws {
        let directory = try SampleDirectory()
        try directory.write(commit: 9)
        for segment in try directory.segments { try FileManager.default.removeItem(atPath: segment) }
        #expect(try Inspected([directory.path]).error?.code == .damaged)
    }
}
