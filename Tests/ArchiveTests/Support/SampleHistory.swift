import Archive
import Common
import LogFormat
import LogStore
import TestSupport

/// The segment files of a log, in memory. A copy of the value is a history that parts from this one.
struct SampleHistory {
    /// The commit time of transaction 0, in seconds; each later one is a second later.
    static let firstTime: UInt64 = 1_700_000_000

    private(set) var state = LogState(
        clusterID: SourceID(high: 1, low: 2), serverID: 7, serverUUID: SourceID(high: 3, low: 4),
        membership: Membership(members: [
            Member(name: "n1", incarnation: 5, role: .voter, peerAddress: "a:1", mysqlAddress: "a:2", adminAddress: "a:3")
        ]), settings: ClusterSettings(segmentSize: 1 << 20))
    private(set) var files: [[UInt8]] = []
    /// The state before each file.
    private(set) var starts: [LogState] = []
    /// The number of the last transaction.
    private(set) var number: UInt64 = 0
    /// Whether the entries have durable marks, so that this is another node's copy of the same log.
    private let hasMarks: Bool

    init(hasMarks: Bool = false) throws {
        self.hasMarks = hasMarks
        try roll()
    }

    /// A log with so many closed segments, each with one transaction. The open one has none.
    init(segments: Int) throws {
        try self.init()
        try add(segments: segments)
    }

    mutating func add(segments: Int, rowBytes: Int = 100) throws {
        for _ in 0..<segments {
            try transaction(rowBytes: rowBytes)
            try roll()
        }
    }

    mutating func roll() throws {
        starts.append(state)
        files.append(try state.fileHeader())
        try append(.segment, state.encoded())
    }

    /// An entry with one transaction, whose rows cannot be compressed.
    ///
    /// - Parameter time: seconds since 1970.
    mutating func transaction(rowBytes: Int = 100, time: UInt64? = nil) throws {
        number += 1
        var random = SeededGenerator(seed: number)
        var rows = [UInt8](repeating: 0, count: rowBytes / 8 * 8)
        rows.withUnsafeMutableBytes { rows in
            var offset = 0
            while offset < rows.count {
                rows.storeBytes(of: random.next(), toByteOffset: offset, as: UInt64.self)
                offset += 8
            }
        }
        let envelope = EventEnvelope(timestamp: UInt32(time ?? Self.firstTime + number), serverID: 1, checksum: .crc32)
        try append(.events, envelope.gtid(number) + envelope.event(.writeRows, rows) + envelope.commit)
    }

    /// The first part of a transaction, and the entry that aborts it.
    mutating func abortedTransaction() throws {
        try append(.events, chunk: .begin, EventEnvelope.sample.gtid(number + 1))
        try append(.abort, EventEnvelope.sample.query("ROLLBACK"))
    }

    mutating func append(_ kind: EntryKind, chunk: Chunk = .whole, _ payload: [UInt8]) throws {
        var encoder = EntryEncoder(chain: state.chain)
        let header = encoder.entry(
            kind, chunk: chunk, term: 1, index: state.index + 1, epoch: 0, file: Array("binlog.000001".utf8), position: state.position,
            commitIndex: 0, payload: payload.isEmpty ? .none : .bytes(payload)
        ).header
        if state.index == 0 {
            state = try LogState(beginningWith: header, payload: payload.span.bytes)
        } else {
            try state.fold(header, payload: payload.span.bytes)
        }
        let inside = kind.hasEventPayload ? [] : payload
        var event: [UInt8] = []
        let length = UInt32(EventHeader.byteCount + header.byteCount + inside.count + ChecksumAlgorithm.crc32.byteCount)
        EventHeader(type: .ignorable, serverID: state.serverID, eventLength: length, flags: .ignorable).encode(into: &event)
        header.encode(into: &event)
        if hasMarks { header.stamp(durableMark: header.index - 1, in: &event, bodyAt: EventHeader.byteCount) }
        event += inside
        let checksum = CRC32.checksum(of: event.span.bytes)
        event.append(littleEndian: checksum)
        files[files.count - 1] += event + (kind.hasEventPayload ? payload : [])
    }

    func firstIndex(_ file: Int) -> UInt64 { starts[file].index + 1 }
    func contents(_ file: Int) -> ClosedSegment { ClosedSegment(before: starts[file + 1]) }

    /// - Parameter bytes: what the file has instead of the right bytes.
    func segment(_ file: Int, bytes: [UInt8]? = nil) throws -> Segment {
        try Segment.reading(MemoryFile(bytes ?? files[file]), firstIndex: firstIndex(file), contents: nil)
    }
}

final class MemoryFile: ReadOnlyFile {
    let path = "memory"
    private let bytes: [UInt8]

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    func size() -> UInt64 { UInt64(bytes.count) }

    func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) -> Int {
        bytes.dropFirst(Int(offset)).prefix(buffer.count).withUnsafeBytes { part in
            buffer.copyMemory(from: part)
            return part.count
        }
    }
}
