import Common
import LogStore
import NIOCore
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeServing

/// Dumps that read blocks of entries ahead.
@Suite struct ReadAheadTests {
    private let fixture: LogFixture
    private let pool = ReadAhead.Pool()
    private let hasBlock = Reloadable(false)
    private var file = SourceFile("b.000001")
    private var lastNumber: UInt64 = 0

    init() throws {
        fixture = try LogFixture()
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
    }

    private mutating func commit(_ count: Int, rowBytes: [Int]) throws {
        for _ in 0..<count {
            lastNumber += 1
            try fixture.append(file.transaction(lastNumber, rowBytes: rowBytes))
        }
    }

    private func stream(readsAhead: Bool, hasThread: Bool = true) throws -> ReplicaStream {
        let request = ReplicaRequest(
            start: .gtids(GTIDSet()), serverID: 2, isNonBlocking: false, wantsHeartbeatV2: true, announcedChecksum: .crc32,
            heartbeatNanoseconds: nil, replicaUUID: "")
        let stream = try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
        if readsAhead { stream.cursor.readAheadOptions = ReadAhead.Options(pool: pool) }
        if hasThread { stream.cursor.readAheadOptions?.onBlock = { [hasBlock] in hasBlock.set(true) } }
        return stream
    }

    /// Everything that the stream sends, how often it has waited for the thread, and the error with which it has ended.
    private func drain(_ stream: ReplicaStream, releasingAfter buffers: Int? = nil) async throws -> (ByteBuffer, Int, LogError?) {
        var (all, waits) = (ByteBuffer(), 0)
        for count in 1... {
            var buffer = ByteBuffer()
            let filling = Result { try stream.fill(&buffer) }
            all.writeBuffer(&buffer)
            if case .failure(let error) = filling { return (all, waits, try #require(error as? LogError)) }
            if try filling.get() == .caughtUp { break }
            if try filling.get() == .awaitsBlock {
                waits += 1
                try await eventually("the block to be read") { hasBlock.value }
                hasBlock.set(false)
            } else if count == buffers {
                stream.cursor.releaseBuffers()
            }
        }
        return (all, waits, nil)
    }

    @Test mutating func `a dump sends the same bytes as without blocks`() async throws {
        try commit(20, rowBytes: [100])
        try commit(5, rowBytes: [300_000, 8000, 600_000])
        try commit(20, rowBytes: [30_000])
        try fixture.roll()
        try commit(2, rowBytes: [700_000])
        try commit(1, rowBytes: [EntryBlock.maxBytes])
        try commit(2, rowBytes: [700_000])
        try fixture.appendUncommitted(file.transaction(lastNumber + 1))
        let (expected, _, _) = try await drain(try stream(readsAhead: false))
        for (hasThread, buffers) in [(true, nil), (true, 3), (false, nil), (false, 3)] {
            let stream = try stream(readsAhead: true, hasThread: hasThread)
            let (bytes, waits, error) = try await drain(stream, releasingAfter: buffers)
            let isSame = bytes == expected
            #expect(isSame && error == nil && (hasThread ? waits >= 2 : waits == 0) && stream.selection.sentTransactions == lastNumber)
            try await eventually("the thread to be given back") { pool.count == 0 }
        }
    }

    @Test(arguments: [30, 200_000] as [UInt64])
    mutating func `a dump sends everything before a damaged header or event, and then fails`(offsetInEntry: UInt64) async throws {
        try commit(3, rowBytes: [400_000])
        let segment = try #require(fixture.log.catalog.segments().last)
        let (offset, (expected, _, _)) = (segment.byteCount, try await drain(try stream(readsAhead: false)))
        try commit(8, rowBytes: [400_000])
        try segment.damage(at: offset + offsetInEntry)
        let (bytes, waits, error) = try await drain(try stream(readsAhead: true))
        let isSame = bytes == expected
        #expect(isSame && waits > 0 && error?.code == .corruption && error?.offset == offset)
    }

    @Test mutating func `further dumps read the log themselves, and one that waits for the thread can be stopped`() async throws {
        try commit(5, rowBytes: [900_000])
        var buffer = ByteBuffer()
        var streams = try (0..<ReadAhead.Pool.maxDumps).map { _ in try stream(readsAhead: true) }
        #expect(try streams.map { try $0.fill(&buffer) }.allSatisfy { $0 == .awaitsBlock })
        let further = try stream(readsAhead: true)
        let (_, waits, _) = try await drain(further)
        #expect(waits == 0 && further.selection.sentTransactions == 5)
        streams[0].stopsBetweenTransactions = true
        #expect(try streams[0].fill(&buffer) == .caughtUp)
        streams = []
        try await eventually("the threads to be given back") { pool.count == 0 }
    }
}
