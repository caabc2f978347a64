import Common
import Foundation
import LogFormat
import LogStore
import ObjectStore
import TestSupport
import Testing

@testable import Archive

/// An archive in memory with one timeline.
struct SampleArchive {
    static let id = TimelineID(beganAt: 1_800_000_000, random: 1)

    let store: MemoryStore
    let archive: ArchiveStore
    let timeline = Timeline(id: Self.id, clusterID: SourceID(high: 1, low: 2), firstIndex: 1, ancestors: [])

    init(isEncrypted: Bool = false, url: String = "s3://bucket/prefix") throws {
        store = try MemoryStore(url: url)
        archive = ArchiveStore(store: store, keys: isEncrypted ? try .random() : .none)
        try archive.write(timeline)
    }

    var catalog: ArchiveCatalog { ArchiveCatalog(archive, timeline: timeline) }

    /// The catalog of a node that has recorded these files of its log.
    func recorded(_ files: Range<Int>, of log: SampleHistory) throws -> ArchiveCatalog {
        let timeline = ArchiveSettings.Timeline(id: Self.id.description, firstIndex: 1)
        var settings = ArchiveSettings(url: store.url.description, timeline: timeline, purged: GTIDSet())
        (settings.floor, settings.archivedBelow) = (log.firstIndex(files.lowerBound), log.firstIndex(files.upperBound))
        return try ArchiveCatalog(archive, settings: settings)
    }

    /// Stores closed segments; by default all.
    @discardableResult
    func write(_ log: SampleHistory, _ files: Range<Int>? = nil, in id: TimelineID = Self.id) throws -> [SegmentName] {
        try (files ?? 0..<log.files.count - 1).map {
            try ObjectWriter(archive, timeline: id).writeSegment(log.segment($0), contents: log.contents($0))
        }
    }

    /// Stores a piece of a file; by default of the last one, and to its end.
    @discardableResult
    func writePiece(_ log: SampleHistory, file: Int? = nil, from offset: UInt64, through index: UInt64 = .max, in id: TimelineID = Self.id)
        throws -> PieceName
    {
        let segment = try log.segment(file ?? log.files.count - 1)
        return try #require(try ObjectWriter(archive, timeline: id).writePiece(of: segment, from: offset, after: nil, through: index)).name
    }
}

extension ArchiveKeys {
    static func random() throws -> ArchiveKeys {
        try ArchiveKeys(keyFile: Bech32.encode(SecretBytes.random(count: X25519.byteCount).revealed, prefix: "age-secret-key-"))
    }
}

extension File {
    func allBytes() throws -> [UInt8] { try bytes(at: 0, count: Int(try size()) + 1) }
}

/// Like `==`, which is slow for megabytes in a build without optimisation.
func areEqual(_ one: [UInt8], _ other: [UInt8]) -> Bool { one.span.bytes.isEqual(to: other.span.bytes) }

/// The code of the error that `body` throws; nil if there is none.
func failure(_ body: () throws -> Any?) -> ArchiveError.Code? { problem(body)?.code }

func problem(_ body: () throws -> Any?) -> ArchiveError? {
    do {
        _ = try body()
        return nil
    } catch let error as LogError {
        return ArchiveError(reading: error)
    } catch {
        if !(error is ArchiveError) { Issue.record(error) }
        return error as? ArchiveError
    }
}

/// The state at the end of a segment file's bytes. It throws if they are not sound.
func verifiedEnd(of bytes: [UInt8]) throws -> LogState? {
    var verifier = SegmentVerifier()
    var position = 0
    while position < bytes.count { position += try verifier.take(bytes.span.bytes.extracting(position..<bytes.count)) }
    try verifier.end()
    return verifier.state
}

/// Runs a command with bash in a folder, and requires that it succeeds.
func shell(_ command: String, in folder: TemporaryFolder) throws {
    let process = Process()
    process.executableURL = URL(filePath: "/bin/bash")
    process.arguments = ["-e", "-o", "pipefail", "-c", "cd \"$0\"; exec 2>errors; \(command)", folder.path("")]
    try process.run()
    process.waitUntilExit()
    let errors = String(decoding: try folder.bytes("errors"), as: UTF8.self)
    try #require(process.terminationStatus == 0, "\(command): \(errors)")
}

/// Whether `age` and `zstd` are installed.
let hasStockTools = ["/usr/bin/age", "/usr/bin/zstd"].allSatisfy(FileManager.default.isExecutableFile)
