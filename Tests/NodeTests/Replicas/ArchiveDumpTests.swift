import Archive
import Common
import Foundation
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import NIOEmbedded
import NodeArchive
import ObjectStore
import Synchronization
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing
@testable import NodeStatus

/// Dumps that begin in a real archive in a folder.
@Suite final class ArchiveDumpTests {
    /// Jobs that wait until the test runs them, like threads that wait for a store.
    private final class HeldJobs: Sendable {
        private let jobs = Mutex<[DumpWorkers.Job]>([])

        var workers: DumpWorkers { DumpWorkers { [self] job in jobs.withLock { $0.append(job) } } }

        func runFirst() { jobs.withLock { $0.isEmpty ? nil : $0.removeFirst() }?() }
    }

    private static let timeline = TimelineID(beganAt: 1_700_000_000, random: 7)
    private static let all: [UInt64] = Array(1...14)

    private let fixture: LogFixture
    private var folder: String { fixture.directory + "/archive" }
    private var events: [SourceEvent] = []
    /// The paths of the archived segments.
    private var objects: [String] = []
    private var clients: [PortClient] = []

    /// Transaction N is committed at second 100 + N. The last segment has only transaction 14.
    init() throws {
        fixture = try LogFixture()
        try fixture.change { $0.featureLevel = .five }
        var file = SourceFile("b.000001")
        func add(_ added: [SourceEvent], _ chunk: Chunk = .whole, beginsEpoch: Bool = false) throws {
            try fixture.append(added, chunk: chunk, beginsEpoch: beginsEpoch)
            events += added.map { SourceEvent(bytes: $0.bytes, file: fixture.state.servedFile, position: $0.position) }
        }
        func transaction(_ number: UInt64, _ rowBytes: [Int] = [100]) -> [SourceEvent] {
            file.time = 100 + UInt32(number)
            return file.transaction(number, rowBytes: rowBytes)
        }
        try add([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        for number: UInt64 in 1...4 { try add(transaction(number)) }
        try fixture.roll()
        try add(transaction(5) + transaction(6))
        // A transaction is aborted, and comes again in parts.
        let parts = transaction(7, [100, 100])
        try fixture.append(Array(parts[..<3]), chunk: .begin)
        try fixture.abort()
        try add(Array(parts[..<2]), .begin)
        try add(Array(parts[2...]), .end)
        try add([file.rotate(to: "b.000002")])
        file = SourceFile("b.000002")
        let format = file.format()
        try fixture.append(Batch(chunk: .whole, file: file.name, position: 4, payload: .bytes(format.bytes)))
        events.append(format)
        _ = file.previousGTIDs(SourceFile.set("1-7"))
        try fixture.roll()
        for number: UInt64 in 8...10 { try add(transaction(number)) }
        // Another server has the same names, so readers see them with the epoch.
        file = SourceFile("b.000001")
        try add([file.format()], beginsEpoch: true)
        _ = file.previousGTIDs(SourceFile.set("1-10"))
        for number: UInt64 in 11...13 { try add(transaction(number)) }
        try fixture.roll()
        try add(transaction(14))
    }

    deinit { for client in clients { client.close() } }

    /// Archives all closed segments.
    ///
    /// - Parameter markDistance: of their time indexes, in bytes.
    private func archive(markDistance: UInt64 = 1 << 20) throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let store = ArchiveStore(store: try StoreURL(parsing: "file://\(folder)").open(StoreOptions()), keys: .none)
        let catalog = fixture.log.catalog
        let first = catalog.segments()[0].firstIndex
        try store.write(Timeline(id: Self.timeline, clusterID: fixture.state.clusterID, firstIndex: first, ancestors: []))
        let indexes = SegmentIndexCache(files: nil, catalog: catalog, markDistance: markDistance)
        objects = try catalog.segments().compactMap { catalog.closedSegment(at: $0.firstIndex) }.map { segment, contents in
            let writer = ObjectWriter(store, timeline: Self.timeline)
            let index = try indexes.advance(segment, through: fixture.state)
            return "\(folder)/\(try writer.writeSegment(segment, contents: contents, index: index).key)"
        }
        var settings = ArchiveSettings(
            url: "file://\(folder)", timeline: .init(id: "\(Self.timeline)", firstIndex: first), purged: GTIDSet())
        settings.archivedBelow = fixture.state.segment.firstIndex
        try fixture.change { $0.archive = settings }
    }

    private func archiveAndPurge() throws {
        try archive()
        fixture.purgeAllButLastSegment()
    }

    private func service(workers: DumpWorkers = .onCaller) throws -> MySQLService {
        let service = try PortClient.service(fixture, workers: workers)
        service.setArchive(ArchiveOpener(sealer: Sealer(key: Array(repeating: 1, count: Sealer.keyBytes))))
        return service
    }

    private func client(_ service: MySQLService, as user: String = "repl") throws -> PortClient {
        clients.append(try PortClient(service, user: user))
        return clients[clients.count - 1]
    }

    private func dump(_ command: ClientCommand, from service: MySQLService, as user: String = "repl") throws -> ReceivedDump {
        let client = try PortClient(service, user: user)
        defer { client.close() }
        return try client.dump(command)
    }

    private func holding(_ set: String) -> ClientCommand { RecordedSessions.dump(SourceFile.set(set)) }

    // MARK: - No seam

    @Test(.enabled(if: runsAllTests), arguments: [1, 1 << 20] as [UInt64]) func `each dump is the same as from the log`(
        markDistance: UInt64
    ) throws {
        try archive(markDistance: markDistance)
        var commands = ["", "2-14", "1-3:5:9"].map(holding) + (1...14).map { holding("1-\($0)") }
        commands += ["", "b.000000", "b.000003", "other.000001"].map { RecordedSessions.dump(file: $0, position: 4) }
        for event in events where ![EventType.query, .writeRows].contains(EventType(rawValue: event.bytes[4])) {
            let end = UInt32(event.position) + UInt32(event.bytes.count)
            commands += [UInt32(event.position), end, end + 1, end + 23].map {
                RecordedSessions.dump(file: String(decoding: event.file, as: UTF8.self), position: $0)
            }
        }
        let service = try service()
        let local = try commands.map { try dump($0, from: service) }
        #expect(local[0].numbers == Self.all)
        fixture.purgeAllButLastSegment()
        for (command, var expected) in zip(commands, local) {
            var found = try dump(command, from: service)
            if case .binlogDumpGTID = command, markDistance == 1 {
                // A dump that begins at a checkpoint has not seen the beginning of the file.
                found.events.removeAll { $0[4] == EventType.previousGTIDs.rawValue }
                expected.events.removeAll { $0[4] == EventType.previousGTIDs.rawValue }
            }
            let isSame = found == expected
            #expect(isSame, "\(command): \(found.numbers) \(found.error as Any), and not \(expected.numbers) \(expected.error as Any)")
        }
        #expect(service.budget.archiveDumps.count == 0)
    }

    @Test func `names from before and after an upgrade are found in the archive, and those of later upstreams are refused`() throws {
        try fixture.change { $0.featureLevel = .six }
        var file = SourceFile("b.000002")
        try fixture.append([file.format()], beginsEpoch: true)
        _ = file.previousGTIDs(SourceFile.set("1-14"))
        try fixture.append(file.transaction(15))
        try fixture.roll()
        try archiveAndPurge()
        let service = try service()
        let firstNumbers: [(String, UInt64)] = [
            ("node:b.000001", 1), ("node:b.000002", 8), ("e2-b.000001", 11), ("e2-b_kb.000001", 11), ("e2-b_kb.000002", 15),
        ]
        for (name, first) in firstNumbers {
            #expect(try dump(RecordedSessions.dump(file: name, position: 4), from: service).numbers == Array(first...15), "\(name)")
        }
        let refused = try dump(RecordedSessions.dump(file: "b.000002", position: 4), from: service)
        #expect(refused.error?.message.contains("request 'e2-b_kb.000002'") == true)
        let former = try dump(RecordedSessions.dump(file: "b.000001", position: 4), from: service)
        #expect(former.error?.message.contains("request 'e2-b.000001'") == true)
    }

    @Test func `a dump goes on with new transactions, and gives its place back`() throws {
        try archiveAndPurge()
        let service = try service()
        let reader = try client(service)
        #expect(try reader.dump(holding("")).numbers == Self.all)
        #expect(service.budget.archiveDumps.count == 0 && service.registry.connections.map(\.readsArchive) == [false])
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        try fixture.append(file.transaction(15))
        #expect(try reader.more().numbers == [15])
    }

    @Test func `bounds hold in the archive, also for a reader that begins in the log`() throws {
        try archiveAndPurge()
        let service = try service()
        for user in ["repl+before=\(SourceFile.gtid(7))", "repl+until=19700101T000147Z"] {
            let reader = try client(service, as: user)
            #expect(try reader.dump(holding("1")).numbers == [2, 3, 4, 5, 6])
            #expect(service.budget.archiveDumps.count == 0)
            #expect(try dump(holding("1-14"), from: service, as: user).error?.code == .fatalErrorReadingBinlog)
        }
        for command in [holding(""), RecordedSessions.dump(file: "", position: 4)] {
            #expect(try dump(command, from: service, as: "repl+since=19700101T000149Z").numbers == Array(9...14))
        }
    }

    @Test func `gtid_purged has only what the archive lacks, too, or cannot lead to the log`() throws {
        try archiveAndPurge()
        var purged: GTIDSet { fixture.committed.snapshot.purged }
        #expect(purged.isEmpty)
        let second = try #require(SegmentName(key: String(objects[2].dropFirst(folder.count + 1)))).firstIndex
        try fixture.change { ($0.archive!.floor, $0.archive!.purged) = (second, SourceFile.set("1-4")) }
        #expect(purged == SourceFile.set("1-4"))
        let service = try service()
        #expect(try dump(holding("1-3"), from: service).error?.message.contains("purged required") == true)
        #expect(try dump(holding("1-4"), from: service).numbers == Array(5...14))
        try fixture.change { $0.archive?.archivedBelow = second }
        #expect(purged == SourceFile.set("1-13"))
        #expect(try dump(holding("1-4"), from: service).error?.message.contains("purged required") == true)
    }

    @Test func `a dump whose next segment a follower never had ends with an error that lets it ask again`() throws {
        try archive()
        let service = try service()
        let reader = try client(service)
        #expect(try reader.dump(holding("1-13")).numbers == [14])
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        try fixture.installSnapshot(missing: file.transaction(15))
        let rest = try reader.more()
        #expect(rest.numbers.isEmpty && rest.error?.code == .serverShutdown)
    }

    // MARK: - Nothing is skipped

    @Test(arguments: [false, true]) func `a dump ends with error 1236 at a missing or damaged object`(isMissing: Bool) throws {
        try archiveAndPurge()
        let service = try service()
        // The first object has no events.
        for (path, before) in zip(objects.dropFirst(), [0, 4, 6, 7, 10]) {
            let bytes = try Data(contentsOf: URL(filePath: path))
            var damaged = bytes
            damaged[20] ^= 1
            try FileManager.default.removeItem(atPath: path)
            if !isMissing { try damaged.write(to: URL(filePath: path)) }
            for command in [holding(""), RecordedSessions.dump(file: "node:b.000001", position: 4)] {
                let found = try dump(command, from: service)
                #expect(found.numbers == Array(Self.all.prefix(before)), "\(path)")
                #expect(found.error?.code == .fatalErrorReadingBinlog && found.error?.message.contains("archive") == true, "\(path)")
            }
            try bytes.write(to: URL(filePath: path))
        }
    }

    @Test func `a dump does not go on in a log that has another history than the archive`() throws {
        let other = try ArchiveDumpTests()
        for (tests, size) in [(self, 1), (other, 2)] {
            var file = SourceFile("b.000001")
            file.position = tests.fixture.state.position
            try tests.fixture.append(file.transaction(15, rowBytes: [size]))
            try tests.fixture.roll()
            try tests.fixture.append(file.transaction(16))
            try tests.archiveAndPurge()
        }
        try fixture.change { $0.archive?.url = "file://\(other.folder)" }
        let found = try dump(holding("1-12"), from: service())
        #expect(!found.numbers.contains(16) && found.error?.code == .fatalErrorReadingBinlog)
        withExtendedLifetime(other) {}
    }

    @Test(.enabled(if: runsAllTests))
    func `damage inside a large event is reported before the event begins`() throws {
        var file = SourceFile("b.000001")
        file.position = fixture.state.position
        var random = SystemRandomNumberGenerator()
        let noise = (0..<300_000).flatMap { _ in withUnsafeBytes(of: random.next(), Array.init) }
        try fixture.append([file.gtid(15), file.query("BEGIN"), file.event(.writeRows, noise), file.event(.xid, Array(noise[..<8]))])
        try fixture.roll()
        try archiveAndPurge()
        let service = try service()
        #expect(try dump(holding("1-14"), from: service).types.suffix(2) == [.writeRows, .xid])
        let object = URL(filePath: objects[objects.count - 1])
        var bytes = try Data(contentsOf: object)
        bytes[2_200_000] ^= 1
        try bytes.write(to: object)
        let found = try dump(holding("1-14"), from: service)
        #expect(found.types.last == .query && found.error?.code == .fatalErrorReadingBinlog)
    }

    @Test func `a node at which the folder is empty or gone sends the reader to another one`() throws {
        try archiveAndPurge()
        let service = try service()
        for path in ["\(folder)/\(Self.timeline)", folder] {
            try FileManager.default.removeItem(atPath: path)
            #expect(try dump(holding(""), from: service).error?.code == .serverShutdown)
            #expect(try dump(holding("1-13"), from: service, as: "repl+until=19700101T000200Z").error?.code == .serverShutdown)
        }
    }

    // MARK: - A store that hangs

    @Test func `dumps that wait for the store delay no other, and a ninth gets error 1053`() throws {
        try archiveAndPurge()
        let jobs = HeldJobs()
        let service = try service(workers: jobs.workers)
        let waiting = try (0..<ArchiveDumpLimiter.maxDumps + 2).map { _ in try client(service) }
        for reader in waiting { #expect(try reader.dump(holding("")).events.isEmpty) }
        #expect(service.budget.archiveDumps.count == ArchiveDumpLimiter.maxDumps)
        #expect(try dump(holding("1-13"), from: service).numbers == [14])
        waiting[8].channel.embeddedEventLoop.advanceTime(by: ArchiveDumpLimiter.waitTimeout)
        #expect(try waiting[8].more().error?.code == .serverShutdown)

        // The first reader has begun, and leaves while a thread has its stream.
        jobs.runFirst()
        #expect(try waiting[0].more().events.isEmpty)
        let needs = LogNeeds(of: service.registry.connections, consumers: [], isDiskLow: false, at: .now())
        #expect(needs.readers.isEmpty && needs.archiveReaders?.count == 1)
        for reader in waiting[..<8] { reader.close() }
        for _ in 0..<8 { jobs.runFirst() }
        for reader in waiting[..<8] { _ = reader.output() }
        #expect(service.budget.archiveDumps.count == 0)
        waiting[9].channel.embeddedEventLoop.advanceTime(by: .seconds(1))
        var numbers: [UInt64] = []
        for _ in 0..<10 {
            jobs.runFirst()
            numbers += try waiting[9].more().numbers
        }
        #expect(numbers == Self.all)
    }
}
