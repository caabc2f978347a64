import Archive
import Common
import Foundation
import LogFormat
import LogStore
import ObjectStore
import TestSupport

/// A data directory and its archive in a folder, both made without a node.
///
/// Each segment has three transactions that insert a row into `shop.t`. Transaction n is committed at ``time(of:)``. The last segment is stored as
/// one piece for each entry.
struct WrittenArchive {
    static let timeline = TimelineID(beganAt: 1_700_000_000, random: 1)

    let directory: SampleDirectory
    let place: ArchivePlace
    let store: ArchiveStore

    static func time(of number: UInt64) -> UInt64 { 1_700_000_000 + number * 100 }

    /// - Parameters:
    ///   - hasPieces: whether the last segment is stored.
    ///   - settings: those of the log, from its first segment on.
    ///   - uncommitted: how many of the last entries the data directory does not know to be committed.
    ///   - end: appends more entries to the last segment.
    init(
        segments: UInt64, place: ArchivePlace? = nil, hasPieces: Bool = true, settings: ClusterSettings? = nil, uncommitted: UInt64 = 0,
        end: (SampleDirectory) throws -> Void = { _ in }
    ) throws {
        directory = try SampleDirectory { log in
            // A restore would try the member's address.
            let member = Member(name: "n1", incarnation: 5, role: .voter, peerAddress: "", mysqlAddress: "", adminAddress: "")
            try log.append(.membership, Membership(members: [member]).encoded())
            if let settings { try log.append(.settings, settings.encoded()) }
            try log.append(.events, SampleDirectory.description)
            for number in 1...segments * 3 {
                if number > 1, number % 3 == 1 { try log.appendSegment() }
                let events = EventEnvelope(timestamp: UInt32(Self.time(of: number)), serverID: 1, checksum: .crc32)
                var rows: [UInt8] = [1, 0, 0, 0, 0, 0, 1, 0, 2, 0, 1, 1, 0]
                rows.append(littleEndian: UInt32(number))
                let change = events.table(1, "shop", "t", types: [3]) + events.event(.writeRows, rows)
                try log.append(.events, events.gtid(number) + events.query("BEGIN") + change + events.commit)
            }
            try end(log)
        }
        try directory.write(commit: directory.lastIndex - uncommitted)
        self.place = try place ?? ArchivePlace()
        let keys = try self.place.keyFile.map { try ArchiveKeys(keyFile: [UInt8](Data(contentsOf: URL(filePath: $0)))) }
        store = ArchiveStore(store: try StoreURL(parsing: self.place.url).open(StoreOptions()), keys: keys ?? .none)

        let log = try Log.open(directory: directory.path, options: LogOptions(name: "n1"))
        defer { log.stop() }
        let all = log.catalog.segments()
        try store.write(Timeline(id: Self.timeline, clusterID: all[0].startState.clusterID, firstIndex: 1, ancestors: []))
        let writer = ObjectWriter(store, timeline: Self.timeline)
        for (segment, next) in zip(all, all.dropFirst()) {
            _ = try writer.writeSegment(segment, contents: ClosedSegment(before: next.startState))
        }
        var state: LogState?
        for index in all[all.count - 1].firstIndex...log.recovered.lastIndex where hasPieces {
            state = try writer.writePiece(of: all[all.count - 1], from: state?.segment.byteCount ?? 0, after: state, through: index)?.end
        }
        // Tools wait for a hole to close while an archive is being written.
        for file in self.place.files() + ["\(self.place.path ?? "")/\(Self.timeline.fileKey)"] {
            try FileManager.default.setAttributes([.modificationDate: Date(timeIntervalSinceNow: -3600)], ofItemAtPath: file)
        }
    }

    func run(_ program: String, _ arguments: String...) async throws -> CommandResult { try await run(program, arguments) }

    /// Runs a program with the options for the archive.
    func run(_ program: String, _ arguments: [String]) async throws -> CommandResult {
        try await Command.run(try Repository.program(program), arguments + place.options)
    }

    /// The set of the transactions from 1 to `last`.
    static func set(through last: UInt64) -> String { "\(SourceID.sample):1-\(last)" }
}

extension CommandResult {
    /// The output without the names of files, which differ between an archive and a data directory.
    var textWithoutFiles: String { text.replacing(/(s3:\/\/|file:\/\/|\/tmp\/)[^\s"]*|\/[^\s"]*\.binlog/, with: "FILE") }
}
