import Archive
import ClusterAPI
import Common
import Foundation
import LogFormat
import LogStore
import Logging
import NodeAdmin
import NodeConsensus
import NodePeers
import NodeServing
import ObjectStore
import TestSupport
import Testing

@testable import NodeOperations
@testable import NodeStatus
@testable import kingbus_node

/// An ``UnorderedLog`` that a node has opened.
final class OpenedLog {
    let sample: UnorderedLog
    let log: Log
    let committed: CommittedLog
    let indexes: SegmentIndexCache
    private var archive: (settings: ArchiveSettings, store: ArchiveStore)?

    init(seed: UInt64, _ files: UnorderedLog.Indexes = .missing, markDistance: UInt64 = UnorderedLog.markDistance) throws {
        sample = try UnorderedLog(seed: seed)
        try sample.setIndexes(files)
        log = try Log.open(directory: sample.directory.path, options: LogOptions(name: "n1"))
        let state = try #require(log.recovered.state)
        committed = CommittedLog(CommittedLog.Snapshot(state: state, visibleIndex: state.index, purged: GTIDSet()))
        indexes = SegmentIndexCache(files: log.indexFiles, catalog: log.catalog, markDistance: markDistance)
    }

    deinit { log.stop() }

    func locate(_ target: LocateTarget, after held: GTIDSet? = nil, listing: LocateListing? = nil, isOver: Bool = false) throws
        -> LocateAnswer
    {
        var snapshot = committed.snapshot
        snapshot.state.settings.archive = archive?.settings
        let store = archive?.store
        let search = RecoveryPointSearch(log.catalog, snapshot, indexes, archive: { try #require(store) }, isOver: { isOver })
        return try LocateAnswer(target, after: held, listing: listing, search)
    }

    /// Stores the closed segments from one on in a folder, and purges the log up to another one.
    ///
    /// - Returns: the paths of the objects.
    @discardableResult
    func archive(from first: Int, keepingFrom kept: Int) throws -> [String] {
        let (segments, folder) = (log.catalog.segments(), sample.directory.folder.path("archive"))
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        let store = ArchiveStore(store: try StoreURL(parsing: "file://\(folder)").open(StoreOptions()), keys: .none)
        let timeline = TimelineID(beganAt: 1_700_000_000, random: 1)
        let names = try segments.dropLast().dropFirst(first).map { segment in
            let contents = try #require(log.catalog.closedSegment(at: segment.firstIndex)).contents
            return try ObjectWriter(store, timeline: timeline).writeSegment(segment, contents: contents)
        }
        var settings = ArchiveSettings(
            url: "file://\(folder)", timeline: .init(id: "\(timeline)", firstIndex: segments[first].firstIndex),
            purged: segments[first].startState.executed)
        settings.archivedBelow = segments[segments.count - 1].firstIndex
        archive = (settings, store)
        log.catalog.purge(below: segments[kept].firstIndex)
        return names.map { "\(folder)/\($0.key)" }
    }

    /// The number of closed segments whose index file is sound, and has the present version.
    var soundFileCount: Int {
        log.catalog.segments().dropFirst().count { log.indexFiles.index(ofSegmentBefore: $0.startState)?.parts != nil }
    }

    /// Compares an answer with the cut before one of the transactions, or after all of them.
    func expect(_ answer: LocateAnswer, isBefore number: Int, sourceLocation: SourceLocation = #_sourceLocation) {
        let (before, after) = (sample.transactions[..<number], sample.transactions[number...])
        func facts(_ found: LocatedTransaction?) -> String? { found.map { "\($0.gtid) \($0.microseconds) \($0.file):\($0.position)" } }
        func facts(of known: UnorderedLog.Transaction?) -> String? { known.map { "\($0.gtid) \($0.time) binlog.000001:\($0.position)" } }
        #expect(facts(answer.transaction) == facts(of: after.first), sourceLocation: sourceLocation)
        #expect(facts(answer.previous) == facts(of: before.last), sourceLocation: sourceLocation)
        #expect(answer.gtidSetBefore == "\(before.reduce(into: GTIDSet()) { $0.insert($1.gtid) })", sourceLocation: sourceLocation)
    }
}

@Suite struct RecoveryPointSearchTests {
    @Test(.enabled(if: runsAllTests), arguments: UnorderedLog.Indexes.allCases, [UnorderedLog.markDistance, 1 << 30])
    func `the cut at a time is before the first transaction that is not earlier`(files: UnorderedLog.Indexes, distance: UInt64) throws {
        let opened = try OpenedLog(seed: 1, files, markDistance: distance)
        let all = opened.sample.transactions
        for time in opened.sample.times(40) {
            opened.expect(try opened.locate(.time(time)), isBefore: all.firstIndex { $0.time >= time } ?? all.count)
        }
        // An older file is enough for a search.
        #expect(opened.soundFileCount == (files == .older ? 0 : 3))
    }

    @Test func `each transaction is found by its GTID, and an aborted beginning is not`() throws {
        let opened = try OpenedLog(seed: 2)
        for (number, transaction) in opened.sample.transactions.enumerated() {
            opened.expect(try opened.locate(.gtid(transaction.gtid)), isBefore: number)
        }
        opened.expect(try opened.locate(.end), isBefore: opened.sample.transactions.count)
    }

    @Test func `the first commit after an entry is that of the first transaction which a log up to there lacks`() throws {
        let opened = try OpenedLog(seed: 2)
        let search = RecoveryPointSearch(opened.log.catalog, opened.committed.snapshot, opened.indexes)
        let all = opened.sample.transactions
        #expect(try search.time(ofFirstAfterEntry: 0) == all.first?.time)
        #expect(try search.time(ofFirstAfterEntry: opened.committed.snapshot.state.index) == nil)
        for start in opened.log.catalog.segments().map(\.startState) {
            #expect(try search.time(ofFirstAfterEntry: start.index) == all.first { !start.executed.contains($0.gtid) }?.time)
        }
    }

    @Test func `a summary names statements and tables, also of a compressed transaction`() throws {
        let opened = try OpenedLog(seed: 2)
        let summaries = Set(try opened.sample.transactions.compactMap { try opened.locate(.gtid($0.gtid)).transaction?.summary })
        #expect(summaries.isSuperset(of: ["rows of shop.t1", "rows of shop.t2", "ALTER TABLE shop.t2", "XA COMMIT"]))
        #expect(!summaries.contains("compressed changes") && !summaries.contains("no changes"))
    }

    @Test func `with a set, the search begins in the segment in which its dump would`() throws {
        let opened = try OpenedLog(seed: 3)
        let held = opened.log.catalog.segments()[2].startState.executed
        opened.expect(try opened.locate(.time(1), after: held), isBefore: Int(held.count))
    }

    @Test func `a purged GTID and an unknown one have different errors`() throws {
        let opened = try OpenedLog(seed: 4)
        let kept = opened.log.catalog.segments()[1]
        opened.log.catalog.purge(below: kept.firstIndex)
        for (number, code) in [(1, "gtid_purged"), (9999, "gtid_unknown")] {
            let gtid = try GTID(parsing: "\(SourceID.sample):\(number)")
            #expect(#expect(throws: AdminError.self) { try opened.locate(.gtid(gtid)) }?.code == code)
        }
        let oldest = try opened.locate(.time(1))
        #expect(
            oldest.previous == nil && oldest.gtidSetBefore == oldest.purgedGTIDSet && oldest.purgedGTIDSet == "\(kept.startState.executed)")
    }

    @Test(.enabled(if: runsAllTests), arguments: [2, 3])
    func `the archive gives the same answers as the segments that were purged`(kept: Int) throws {
        let opened = try OpenedLog(seed: 7)
        let (all, held) = (opened.sample.transactions, opened.log.catalog.segments()[1].startState.executed)
        try opened.archive(from: 0, keepingFrom: kept)
        for time in opened.sample.times(25) {
            opened.expect(try opened.locate(.time(time)), isBefore: all.firstIndex { $0.time >= time } ?? all.count)
        }
        for (number, transaction) in all.enumerated() { opened.expect(try opened.locate(.gtid(transaction.gtid)), isBefore: number) }
        opened.expect(try opened.locate(.time(1), after: held), isBefore: Int(held.count))
        #expect(try opened.locate(.end).purgedGTIDSet == "")
    }

    @Test func `what is before the archive is purged, and a missing object is never passed`() throws {
        let opened = try OpenedLog(seed: 7)
        let sets = opened.log.catalog.segments().map(\.startState.executed)
        let objects = try opened.archive(from: 1, keepingFrom: 3)
        let oldest = try opened.locate(.time(1))
        #expect(oldest.previous == nil && oldest.gtidSetBefore == "\(sets[1])" && oldest.purgedGTIDSet == "\(sets[1])")
        try FileManager.default.removeItem(atPath: objects[0])
        #expect(#expect(throws: ArchiveError.self) { try opened.locate(.time(1)) }?.code == .missing)
        // This search begins in the node's log.
        opened.expect(try opened.locate(.time(.max), after: sets[3]), isBefore: opened.sample.transactions.count)
    }

    @Test func `the index of the last segment grows with it, and has only what is committed`() throws {
        let fixture = try LogFixture()
        let indexes = SegmentIndexCache(files: fixture.log.indexFiles, catalog: fixture.log.catalog)
        func transaction(_ number: UInt64, rowBytes: Int = 0) -> [SourceEvent] {
            let envelope = EventEnvelope(timestamp: UInt32(number), serverID: 1, checksum: .crc32)
            let rows = envelope.event(.writeRows, [UInt8](repeating: 0, count: rowBytes))
            let bytes = envelope.gtid(number) + envelope.query("BEGIN") + rows + envelope.commit
            return [SourceEvent(bytes: bytes, file: Array("binlog.000001".utf8), position: 4)]
        }
        func number(at seconds: UInt64, isOver: Bool = false) throws -> UInt64? {
            try RecoveryPointSearch(fixture.log.catalog, fixture.committed.snapshot, indexes, isOver: { isOver }).recoveryPoint(
                at: seconds * 1_000_000
            )
            .transaction?
            .gtid.number
        }
        try fixture.append(transaction(1))
        #expect(try number(at: 1) == 1 && number(at: 2) == nil)
        // A search that is interrupted after each step comes to its end, too.
        try fixture.append(transaction(2, rowBytes: SegmentIndexCache.stepBytes * 5 / 2))
        for _ in 0..<2 { #expect(throws: RecoveryPointSearch.Interruption.self) { try number(at: 2, isOver: true) } }
        #expect(try number(at: 2, isOver: true) == 2)
        try fixture.appendUncommitted(transaction(3))
        #expect(try number(at: 3) == nil)
    }

    @Test func `a search for a time can end after each segment, and the next one does not read that segment's index again`() throws {
        let opened = try OpenedLog(seed: 5)
        for _ in opened.log.catalog.segments().dropLast() {
            #expect(throws: RecoveryPointSearch.Interruption.self) { try opened.locate(.time(.max), isOver: true) }
        }
        try FileManager.default.removeItem(atPath: "\(opened.log.directory)/index")
        try opened.log.catalog.segments()[0].damage(at: 3000)
        opened.expect(try opened.locate(.time(.max), isOver: true), isBefore: opened.sample.transactions.count)
    }

    @Test func `a damaged segment is an error, and gets no index`() throws {
        let opened = try OpenedLog(seed: 5)
        try opened.log.catalog.segments()[0].damage(at: 3000)
        #expect(#expect(throws: LogError.self) { try opened.locate(.time(1)) }?.code == .corruption)
        #expect(opened.soundFileCount == 0)
    }

    @Test func `a search works if no file can be written`() throws {
        let opened = try OpenedLog(seed: 5)
        try Data().write(to: URL(filePath: "\(opened.log.directory)/index"))
        let all = opened.sample.transactions
        for _ in 0..<2 { opened.expect(try opened.locate(.time(.max)), isBefore: all.count) }
    }

    @Test(arguments: [UnorderedLog.Indexes.missing, .damaged, .foreign, .older])
    func `the round of repairs writes the files again, and they go with their segments`(files: UnorderedLog.Indexes) async throws {
        let opened = try OpenedLog(seed: 6, files)
        var options = Repair.Options()
        (options.interval, options.firstRoundDelay) = (.milliseconds(20), .milliseconds(1))
        let source = SegmentSource(
            local: RepairFixture.local("n1", 1, SourceID(high: 1, low: 2)), members: [], logger: RepairFixture.logger)
        let repair = try Repair(
            log: opened.log, committed: opened.committed, indexes: opened.indexes, options: options, logger: RepairFixture.logger,
            hasRoom: { _ in true }, source: { source })
        let task = Task { await repair.run() }
        try await eventually { repair.status.lastRound != nil }
        #expect(opened.soundFileCount == 3)
        opened.log.catalog.purge(below: opened.log.catalog.segments()[2].firstIndex)
        let folder = "\(opened.log.directory)/index"
        try await eventually { (try? FileManager.default.contentsOfDirectory(atPath: folder))?.count == 1 }
        #expect(opened.soundFileCount == 1)
        task.cancel()
        await task.value
    }
}
