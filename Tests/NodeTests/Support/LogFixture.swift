import Common
import Foundation
import LogFormat
import LogStore

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing
@testable import NodeUpstream

/// A real log in a temporary directory, whose entries are committed as soon as they are durable.
final class LogFixture {
    let directory: String
    let log: Log
    let committed: CommittedLog
    private(set) var factory: EntryFactory

    init(segmentSize: UInt64 = 1 << 30, fileSystem: any FileSystem = RealFileSystem()) throws {
        directory = FileManager.default.temporaryDirectory.appending(path: "kingbus-node-tests-\(UInt32.random(in: .min ... .max))").path
        log = try Log.open(directory: directory, fileSystem: fileSystem, options: LogOptions(name: "n1"))
        let member = Member(
            name: "n1", incarnation: log.recovered.identity.incarnation, role: .voter, peerAddress: "", mysqlAddress: "", adminAddress: "")
        let empty = LogState(
            clusterID: SourceID(high: 7, low: 7), serverID: 77, serverUUID: SourceID(high: 7, low: 8),
            membership: Membership(members: [member]), settings: ClusterSettings(segmentSize: segmentSize))
        factory = EntryFactory(state: empty)
        let entry = try factory.segment(empty, term: 1, commitIndex: 0)
        log.submit(LogWrite(hardState: StoredHardState(term: 1, vote: 1), entries: [entry]))
        _ = try log.step()
        committed = CommittedLog(CommittedLog.Snapshot(state: factory.state, visibleIndex: factory.state.visibleIndex, purged: GTIDSet()))
    }

    deinit {
        log.stop()
        try? FileManager.default.removeItem(atPath: directory)
    }

    var state: LogState { factory.state }

    private func write(_ entry: LogEntry) throws {
        log.submit(LogWrite(entries: [entry]))
        _ = try log.step()
        committed.update { snapshot in
            snapshot.state = factory.state
            snapshot.visibleIndex = factory.state.visibleIndex
            snapshot.trackEvents(entry.header)
            snapshot.updatePurged(after: entry.header, in: log.catalog)
        }
    }

    /// Writes a batch as consensus does: a new format begins a segment.
    func append(_ batch: Batch, startSet: GTIDSet = GTIDSet()) throws {
        if let format = batch.newFormat {
            let event = SourceEvent(bytes: format, file: batch.file, position: batch.position)
            try begin(event, startSet: startSet, beginsEpoch: batch.beginsEpoch)
        }
        try write(try factory.events(batch, term: 1, commitIndex: factory.state.index))
    }

    /// Begins a segment with a new format, and stores nothing else yet.
    func begin(_ format: SourceEvent, startSet: GTIDSet = GTIDSet(), beginsEpoch: Bool = false) throws {
        var next = factory.state
        next.formatDescription = format.bytes
        if next.epoch == 0 {
            next.lost = startSet
            next.executed = next.executed.union(startSet)
        }
        if next.epoch == 0 || beginsEpoch {
            // Older releases named the files of a new upstream in other ways, and their logs must still be served.
            switch next.settings.featureLevel {
            case .one: next.epoch = next.nextEpoch
            case ..<(.six): next.beginEpoch(next.nextEpoch)
            default: next.beginEpoch(next.nextEpoch, with: format.file)
            }
        }
        next.file = format.file
        next.position = format.position
        try write(try factory.segment(next, term: 1, commitIndex: factory.state.index))
    }

    func append(_ events: [SourceEvent], chunk: Chunk = .whole, startSet: GTIDSet = GTIDSet(), beginsEpoch: Bool = false) throws {
        let bytes = events.flatMap(\.bytes)
        let format = try EventHeader(decoding: bytes.span.bytes).type == .formatDescription ? bytes : nil
        try append(
            Batch(
                chunk: chunk, file: events[0].file, position: events[0].position, payload: .bytes(bytes), newFormat: format,
                beginsEpoch: beginsEpoch),
            startSet: startSet)
    }

    /// Writes whole transactions that are not committed yet.
    func appendUncommitted(_ events: [SourceEvent]) throws {
        let batch = Batch(chunk: .whole, file: events[0].file, position: events[0].position, payload: .bytes(events.flatMap(\.bytes)))
        log.submit(LogWrite(entries: [try factory.events(batch, term: 1, commitIndex: factory.state.index)]))
        _ = try log.step()
    }

    func change(_ change: (inout ClusterSettings) -> Void) throws {
        var settings = factory.state.settings
        change(&settings)
        try write(try factory.settings(settings, term: 1, commitIndex: factory.state.index))
    }

    /// Ends an open run by an abort, and begins a segment.
    func abort() throws {
        var events: [UInt8] = []
        StatementEndEvent.encode(in: EventEnvelope(serverID: 77, checksum: factory.state.checksum), into: &events)
        try write(try factory.abort(events: events, term: 1, commitIndex: factory.state.index))
        try roll()
    }

    /// Replaces the log with one that begins after entries that it never had.
    func installSnapshot(missing events: [SourceEvent]) throws {
        let bytes = events.flatMap(\.bytes)
        let batch = Batch(chunk: .whole, file: events[0].file, position: events[0].position, payload: .bytes(bytes))
        _ = try factory.events(batch, term: 1, commitIndex: factory.state.index)
        let entry = try factory.segment(factory.state, term: 1, commitIndex: factory.state.index)
        log.submit(LogWrite(installsSnapshot: true, entries: [entry]))
        _ = try log.step()
        committed.update { snapshot in
            snapshot.state = factory.state
            snapshot.visibleIndex = factory.state.visibleIndex
            snapshot.purged = log.catalog.purgedSet(factory.state)
            snapshot.incomplete = nil
        }
    }

    func roll() throws { try write(try factory.segment(factory.state, term: 1, commitIndex: factory.state.index)) }

    func purgeAllButLastSegment() {
        log.catalog.purge(below: state.segment.firstIndex)
        committed.update { $0.purged = log.catalog.purgedSet($0.state) }
    }

    /// Accepts that the log will never hold some transactions.
    func skip(_ gtids: GTIDSet) throws {
        var next = factory.state
        next.lost.formUnion(gtids.subtracting(next.executed))
        next.executed.formUnion(gtids)
        try write(try factory.segment(next, term: 1, commitIndex: factory.state.index))
    }

    func assemblerStart(held: GTIDSet? = nil) -> DumpAssembler.Start {
        let state = factory.state
        return DumpAssembler.Start(
            requestSet: held ?? state.executed, stored: state.epoch == 0 ? nil : UpstreamPosition(file: state.file, offset: state.position),
            format: try? FormatDescriptionEvent(decoding: state.formatDescription.span.bytes), checksum: .crc32,
            spoolDirectory: log.spoolDirectory, fileTime: try? EventHeader(decoding: state.formatDescription.span.bytes).timestamp)
    }

    /// Every event that the log holds, in order.
    func storedEvents() throws -> [[UInt8]] {
        var bytes: [UInt8] = []
        for segment in log.catalog.segments() {
            var reader = SegmentReader(segment: segment)
            while let header = try reader.nextEntry(through: factory.state.index) {
                if header.kind == .events { bytes += try reader.restOfPayload() }
            }
        }
        var events: [[UInt8]] = []
        var cursor = EventCursor(bytes.span.bytes)
        while try cursor.next() != nil { events.append(cursor.event.array) }
        return events
    }
}

extension BinlogFiles {
    /// Knows nothing of the log yet, and uses no index files.
    convenience init(_ log: Log, checkpoints: DumpCheckpoints = DumpCheckpoints()) {
        self.init(SegmentIndexCache(files: nil, catalog: log.catalog), checkpoints: checkpoints)
    }
}

extension Segment {
    /// Changes one bit of the file.
    func damage(at offset: UInt64) throws {
        let file = try FileHandle(forUpdating: URL(filePath: path))
        try file.seek(toOffset: offset)
        let changed = try file.read(upToCount: 1)?.map { $0 ^ 0x10 } ?? []
        try file.seek(toOffset: offset)
        try file.write(contentsOf: changed)
        try file.close()
    }
}
