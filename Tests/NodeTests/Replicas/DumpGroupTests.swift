import Common
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import NIOEmbedded
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// Readers that wait at the end of the log on the same event loop.
@Suite struct DumpGroupTests {
    /// Calls a closure before each write.
    private final class WriteObserver: ChannelOutboundHandler, Sendable {
        typealias OutboundIn = ByteBuffer
        let onWrite = Reloadable<(@Sendable (any Channel) -> Void)?>(nil)

        func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
            onWrite.value?(context.channel)
            context.write(data, promise: promise)
        }
    }

    private let fixture: LogFixture
    private let service: MySQLService
    private let loop = EmbeddedEventLoop()
    private let observer = WriteObserver()
    private var file = SourceFile("b.000001")

    init() throws {
        fixture = try LogFixture()
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        service = try PortClient.service(fixture)
    }

    /// Readers that have these transactions. The first one has the observer.
    private func waiting(_ sets: String...) throws -> [PortClient] {
        try sets.enumerated().map { index, set in
            let client = try PortClient(service, before: index == 0 ? observer : nil, loop: loop)
            #expect(client.logIn())
            _ = client.ask(RecordedSessions.announcement)
            let command = BinlogDumpGTIDCommand(
                flags: [.throughGTID], serverID: UInt32(index) + 2, encodedGTIDSet: SourceFile.set(set).encoded())
            _ = client.ask(.binlogDumpGTID(command))
            return client
        }
    }

    /// The events of the log that a reader has got since the last call.
    private func events(of client: PortClient) throws -> [[UInt8]] {
        try #require(payloads(of: client.output())).map { Array($0.bytes.dropFirst()) }.filter { $0[4] != EventType.heartbeat.rawValue }
    }

    private mutating func commit(_ number: UInt64, rowBytes: [Int] = [100]) throws -> [[UInt8]] {
        let events = file.transaction(number, rowBytes: rowBytes)
        try fixture.append(events)
        return events.map(\.bytes)
    }

    @Test mutating func `a commit wakes the loop once, and each reader gets what it lacks`() throws {
        let clients = try waiting("1", "1-2", "1")
        #expect(fixture.committed.readerCount == 1)
        let (second, third) = (try commit(2), try commit(3))
        #expect(try clients.map(events) == [second + third, third, second + third])
        clients[0].close()
        try fixture.roll()
        let fourth = try commit(4, rowBytes: [EntryBlock.maxBytes])
        let fifth = try commit(5)
        loop.advanceTime(by: .milliseconds(1))
        for client in clients[1...] { #expect(try events(of: client).elementsEqual(fourth + fifth)) }
        for client in clients[1...] { client.close() }
        #expect(fixture.committed.readerCount == 0)

        let later = try waiting("1-5")[0]
        let sixth = try commit(6)
        #expect(try events(of: later) == sixth)
        later.close()
    }

    @Test mutating func `new entries are read once for all readers`() throws {
        let clients = try waiting("1", "1")
        let second = try commit(2)
        let segment = try #require(fixture.log.catalog.segments().last)
        observer.onWrite.set { _ in try? segment.damage(at: segment.byteCount - 1) }
        #expect(try clients.map(events) == [second, second])
        for client in clients { client.close() }
    }

    @Test mutating func `no waiting reader gets a damaged entry`() throws {
        let clients = try waiting("1", "1")
        let second = try commit(2)
        _ = try commit(3)
        let segment = try #require(fixture.log.catalog.segments().last)
        try segment.damage(at: segment.byteCount - 1)
        #expect(try clients.map(events) == [second, second])
        #expect(clients.map(\.isOpen) == [false, false] && fixture.log.catalog.takeSuspects() == [segment.firstIndex])
    }

    @Test mutating func `a reader that stalls inside a new entry delays no other, and gets the rest later`() throws {
        let clients = try waiting("1", "1")
        observer.onWrite.set { ($0 as? EmbeddedChannel)?.isWritable = false }
        let second = try commit(2, rowBytes: [40_000, 40_000, 40_000])
        #expect(try events(of: clients[1]) == second)
        let third = try commit(3, rowBytes: [50_000, 50_000])
        #expect(try events(of: clients[1]) == third)
        let beginning = try events(of: clients[0])
        #expect(beginning.count < second.count)
        observer.onWrite.set(nil)
        clients[0].channel.isWritable = true
        clients[0].channel.pipeline.fireChannelWritabilityChanged()
        #expect(try beginning + events(of: clients[0]) == second + third)
        for client in clients { client.close() }
    }

    @Test mutating func `an entry that becomes visible while the readers are served is sent without another commit`() throws {
        let clients = try waiting("1", "1")
        let second = try commit(2)
        let entry = file.transaction(3)
        try fixture.appendUncommitted(entry)
        observer.onWrite.set { [committed = fixture.committed, index = fixture.state.index] _ in
            committed.update { $0.visibleIndex = index }
        }
        loop.advanceTime(by: .milliseconds(1))
        for client in clients { #expect(try events(of: client) == second + entry.map(\.bytes)) }
        for client in clients { client.close() }
    }

    @Test mutating func `an entry that is written and not visible is not sent with the one before it`() throws {
        let client = try waiting("1")[0]
        let second = try commit(2)
        try fixture.appendUncommitted(file.transaction(3))
        #expect(try events(of: client) == second)
        client.close()
    }
}
