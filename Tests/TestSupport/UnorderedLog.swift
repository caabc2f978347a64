import Common
import Foundation
import LogFormat
import LogStore

/// A data directory whose commit times are not in order, with transactions of every shape that matters to a time index.
///
/// Times rise by a second with each transaction, and some are far earlier or later. All entries are committed.
package final class UnorderedLog {
    /// A complete transaction.
    package struct Transaction: Hashable, Sendable {
        package let gtid: GTID
        /// In microseconds since 1970.
        package let time: UInt64
        package let position: UInt64
    }

    /// The states in which a test may find the files of the index.
    package enum Indexes: CaseIterable, Sendable {
        case sound, missing, damaged
        /// They were made from another log with the same names of segments.
        case foreign
        /// They have the version of release 0.5.0.
        case older
    }

    /// In microseconds since 1970.
    package static let firstTime: UInt64 = 1_700_000_000_000_000
    /// A few transactions.
    package static let markDistance: UInt64 = 1500

    package let directory: SampleDirectory
    /// In the order of the log.
    package let transactions: [Transaction]
    private let seed: UInt64
    private let entriesPerSegment: Int

    /// - Parameter delay: is added to all times, in microseconds. It changes nothing else.
    package init(seed: UInt64, entriesPerSegment: Int = 30, delay: UInt64 = 0) throws {
        var script = Script(random: SeededGenerator(seed: seed), start: Self.firstTime + delay)
        directory = try SampleDirectory { log in
            try log.append(.events, SampleDirectory.description)
            for segment in 0..<4 {
                if segment > 0 { try log.appendSegment() }
                for _ in 0..<entriesPerSegment { try script.appendAny(to: log) }
                if segment == 1 { try script.appendAborted(to: log) }
            }
        }
        try directory.write(commit: directory.lastIndex)
        (transactions, self.seed, self.entriesPerSegment) = (script.transactions, seed, entriesPerSegment)
    }

    /// Times before, among and after those of the transactions.
    package func times(_ count: Int) -> [UInt64] {
        var random = SeededGenerator(seed: seed)
        let all = transactions.map(\.time)
        return [1, (all.max() ?? 0) + 1] + (0..<count).map { _ in all[random.below(all.count)] + UInt64(random.below(2)) }
    }

    /// Overwrites the end of the first segment's last ordinary mark, so that every reader of that part fails.
    package func ruinOrdinaryMark() throws {
        let url = URL(filePath: try directory.segments[0])
        guard let index = try SampleDirectory.index(of: url.path, markDistance: Self.markDistance),
            let number = index.marks.lastIndex(where: { $0.isOrdinary && $0.times != nil })
        else { return }
        var bytes = try Data(contentsOf: url)
        let end = Int(index.end(ofMark: number).offset)
        bytes.replaceSubrange(end - 100..<end, with: [UInt8](repeating: 0, count: 100))
        try bytes.write(to: url)
    }

    /// Replaces the files of the index.
    package func setIndexes(_ state: Indexes) throws {
        let folder = "\(directory.path)/index"
        if FileManager.default.fileExists(atPath: folder) { try FileManager.default.removeItem(atPath: folder) }
        guard state != .missing else { return }
        let source = state == .foreign ? try UnorderedLog(seed: seed, entriesPerSegment: entriesPerSegment, delay: 1 << 40) : self
        try source.directory.writeIndexes(markDistance: Self.markDistance, withParts: state != .older, into: directory.path)
        guard state == .damaged else { return }
        for (number, name) in try FileManager.default.contentsOfDirectory(atPath: folder).sorted().enumerated() {
            let url = URL(filePath: "\(folder)/\(name)")
            var bytes = try Data(contentsOf: url)
            if number == 0 { bytes.removeLast(bytes.count / 2) } else { bytes[bytes.count / 2] ^= 0x40 }
            try bytes.write(to: url)
        }
    }
}

extension SampleDirectory {
    /// The index of a segment's file.
    ///
    /// - Parameter pieceBytes: how much of the file the builder gets at a time.
    package static func index(of path: String, markDistance: UInt64, pieceBytes: Int = .max) throws -> SegmentIndex? {
        let bytes = [UInt8](try Data(contentsOf: URL(filePath: path)))
        var builder = SegmentIndexBuilder(markDistance: markDistance)
        var position = 0
        while position < bytes.count {
            position += try builder.take(bytes.span.bytes.extracting(position..<position + min(pieceBytes, bytes.count - position)))
        }
        try builder.verifier.end()
        return builder.index
    }

    /// Writes the index of each closed segment.
    ///
    /// - Parameter other: the data directory that gets the files; nil for this one.
    package func writeIndexes(markDistance: UInt64, withParts: Bool = true, into other: String? = nil) throws {
        let files = try StoredLog(directory: other ?? path).indexFiles
        for segment in try segments.dropLast() {
            guard var index = try Self.index(of: segment, markDistance: markDistance) else { continue }
            if !withParts { index.parts = nil }
            try files.write(index)
        }
    }
}

/// Chooses the transactions.
private struct Script {
    var random: SeededGenerator
    let start: UInt64
    var transactions: [UnorderedLog.Transaction] = []
    private var envelope = EventEnvelope.sample
    private var isPrepared = false

    init(random: SeededGenerator, start: UInt64) { (self.random, self.start) = (random, start) }

    /// The GTID event of the next transaction. Some have only the seconds in their header, as in MySQL 5.7.
    private mutating func gtid(at position: Int = 0) -> [UInt8] {
        let number = UInt64(transactions.count + 1)
        var time = start + (100 + number) * 1_000_000 + UInt64(random.below(1000))
        if random.oneIn(12) { time = time - 60_000_000 + UInt64(random.below(80)) * 1_000_000 }
        envelope = EventEnvelope(timestamp: UInt32(time / 1_000_000), serverID: random.oneIn(9) ? 2 : 1, checksum: .crc32)
        var rest = [2] + [UInt8](repeating: 0, count: 16)
        if random.oneIn(5) { time -= time % 1_000_000 } else { rest.append(time, byteCount: 7) }
        if let gtid = GTID(source: .sample, tag: .none, number: number) {
            transactions.append(UnorderedLog.Transaction(gtid: gtid, time: time, position: 4 + UInt64(position)))
        }
        return envelope.gtid(number, rest)
    }

    private mutating func insert() -> [UInt8] {
        let table = UInt8(1 + random.below(2))
        return envelope.table(UInt64(table), "shop", "t\(table)", types: [1])
            + envelope.event(.writeRows, [table, 0, 0, 0, 0, 0, 1, 0, 2, 0, 1, 1, 0, UInt8(random.below(100))])
    }

    private var begin: [UInt8] { envelope.query("BEGIN") }

    mutating func appendAny(to log: SampleDirectory) throws {
        switch random.below(30) {
        case 0:
            let first = gtid()
            try log.append(.events, first + envelope.query("ALTER TABLE t2 ADD c\(transactions.count) INT", database: "shop"))
        case 1:
            let first = gtid()
            isPrepared.toggle()
            guard isPrepared else { return try log.append(.events, first + envelope.query("XA COMMIT X'61',X'',1")) }
            let changes = envelope.query("XA START X'61',X'',1") + insert() + envelope.query("XA END X'61',X'',1")
            try log.append(.events, first + changes + envelope.event(.xaPrepare, [0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0x61]))
        case 2, 3:
            try log.append(.events, chunk: .begin, gtid() + begin + insert())
            try log.append(.noop, [])
            try log.append(.events, chunk: .middle, insert())
            try log.append(.events, chunk: .end, envelope.commit)
        case 4: try log.append(.noop, [])
        case 5:
            let first = gtid()
            try log.append(.events, first + compressed())
        default:
            var events: [UInt8] = []
            for _ in 0...random.below(3) { events += gtid(at: events.count) + begin + insert() + envelope.commit }
            try log.append(.events, events)
        }
    }

    /// A transaction's events after its GTID, as a payload of zstd.
    private mutating func compressed() -> [UInt8] {
        let outer = envelope
        envelope = EventEnvelope(serverID: 1, checksum: .none)
        let events = begin + insert() + envelope.commit
        let packed = CompressedBytes.zstd(events)
        return outer.event(.transactionPayload, [2, 1, 0, 3, 1, UInt8(events.count), 1, 1, UInt8(packed.count), 0] + packed)
    }

    /// The beginning of the next transaction, with a time after all others, and an abort.
    mutating func appendAborted(to log: SampleDirectory) throws {
        let late = EventEnvelope(timestamp: UInt32(start / 1_000_000) + 100_000, serverID: 1, checksum: .crc32)
        try log.append(.events, chunk: .begin, late.gtid(UInt64(transactions.count + 1)) + begin + insert())
        try log.append(.abort, log.query("ROLLBACK"))
    }
}
