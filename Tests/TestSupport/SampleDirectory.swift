import Common
import Foundation
import LogFormat
import LogStore

/// A data directory with entries of every kind in two segments. The last two entries are a transaction that is not committed.
package final class SampleDirectory {
    package static let source = SourceID.sample

    package let folder: TemporaryFolder
    package let path: String
    private var state: LogState
    private var entries: [LogEntry] = []
    package var commitIndex: UInt64 = 0
    /// How the upstream's events end.
    private let checksum: ChecksumAlgorithm

    /// - Parameters:
    ///   - members: the names of the cluster's nodes. The directory is that of n1.
    ///   - fill: appends the entries after the segment entry with which a log begins.
    package init(
        checksum: ChecksumAlgorithm = .crc32, clusterID: SourceID = SourceID(high: 1, low: 2), members: [String] = ["n1"],
        _ fill: (SampleDirectory) throws -> Void
    ) throws {
        self.checksum = checksum
        folder = try TemporaryFolder()
        path = folder.path("data")
        state = LogState(
            clusterID: clusterID, serverID: 7, serverUUID: SourceID(high: 3, low: 4),
            membership: Membership(
                members: members.map {
                    Member(name: $0, incarnation: 5, role: .voter, peerAddress: "a:1", mysqlAddress: "a:2", adminAddress: "a:3")
                }), settings: ClusterSettings(segmentSize: 1 << 20))
        // Without an upstream a log has checksums.
        if checksum == .none { state.formatDescription = Self.description(checksum) }
        try appendSegment()
        try fill(self)
    }

    package convenience init(checksum: ChecksumAlgorithm = .crc32) throws {
        try self.init(checksum: checksum) { log in
            try log.append(.noop, [])
            try log.append(.events, Self.description(checksum) + log.transaction(1))
            try log.appendSegment()
            try log.append(.events, chunk: .begin, log.gtid(2) + log.begin)
            try log.append(.events, chunk: .middle, log.query("UPDATE t SET a = 1"))
            try log.append(.events, chunk: .end, log.xid)
            log.commitIndex = 7
            try log.append(.events, chunk: .begin, log.gtid(3) + log.begin)
            try log.append(.events, chunk: .end, log.xid)
        }
    }

    package static let description = description(.crc32)

    private static func description(_ checksum: ChecksumAlgorithm) -> [UInt8] {
        EventEnvelope(timestamp: 1_700_000_000, serverID: 1, position: .startingAt(4), checksum: .crc32).format("8.4.3", checksum: checksum)
    }

    /// - Parameters:
    ///   - time: when the segment was begun, in seconds since 1970; 0 if it does not say.
    ///   - lost: transactions that are skipped.
    package func appendSegment(at time: UInt64 = 0, losing lost: GTIDSet = GTIDSet()) throws {
        var state = state
        (state.lost, state.executed) = (state.lost.union(lost), state.executed.union(lost))
        state.segmentBeganAt = time
        try append(.segment, state.encoded())
    }

    /// Writes the directory without its lock file, like a backup. So tools do not wait for a node to commit the last entries.
    package func write(commit: UInt64? = nil) throws {
        let log = try Log.open(directory: path, options: LogOptions(name: "n1", newIncarnation: 5))
        if let commit { log.noteCommit(commit) }
        log.submit(LogWrite(entries: entries))
        _ = try log.step()
        if commit != nil { _ = try log.step() }
        log.stop()
        try FileManager.default.removeItem(atPath: "\(path)/lock")
    }

    package func append(_ kind: EntryKind, chunk: Chunk = .whole, _ bytes: [UInt8]) throws {
        var encoder = EntryEncoder(chain: state.chain)
        let entry = encoder.entry(
            kind, chunk: chunk, term: 1, index: state.index + 1, epoch: 1, file: Array("binlog.000001".utf8), position: 4,
            commitIndex: commitIndex, payload: bytes.isEmpty ? .none : .bytes(bytes))
        if state.index == 0 {
            state = try LogState(beginningWith: entry.header, payload: bytes.span.bytes)
        } else {
            try state.fold(entry.header, payload: bytes.span.bytes)
        }
        entries.append(entry)
    }

    /// The last entry that was appended.
    package var lastIndex: UInt64 { state.index }

    private var envelope: EventEnvelope { EventEnvelope(timestamp: 1_700_000_000, serverID: 1, checksum: checksum) }

    package var xid: [UInt8] { envelope.commit }
    package var begin: [UInt8] { query("BEGIN") }
    package func transaction(_ number: UInt64) -> [UInt8] { gtid(number) + begin + xid }
    package func query(_ text: String) -> [UInt8] { EventEnvelope(serverID: 1, checksum: checksum).query(text) }
    package func gtid(_ number: UInt64) -> [UInt8] { envelope.gtid(number) }

    /// The files of the segments, in order.
    package var segments: [String] {
        get throws {
            try FileManager.default.contentsOfDirectory(atPath: "\(path)/segments").sorted().map { "\(path)/segments/\($0)" }
        }
    }

    /// The second segment's file.
    package var lastSegment: String { "\(path)/segments/00000000000000000004.binlog" }
}
