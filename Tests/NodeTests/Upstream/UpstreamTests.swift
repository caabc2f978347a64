import Foundation
import LogFormat
import LogStore
import Logging
import MySQLWire
import NIOCore
import NIOPosix
import Raft
import Synchronization
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeUpstream

/// Which server the node connects to, and when.
@Suite struct UpstreamTests {
    private let group = MultiThreadedEventLoopGroup.singleton

    /// Accepts connections and sends nothing.
    private final class Listener: Sendable {
        let channel: any Channel
        private let box: Box

        private final class Box: Sendable { let open = Mutex(0) }

        private final class Count: ChannelInboundHandler {
            typealias InboundIn = ByteBuffer
            let listener: @Sendable (Int) -> Void
            init(_ listener: @escaping @Sendable (Int) -> Void) { self.listener = listener }
            func channelActive(context: ChannelHandlerContext) { listener(1) }
            func channelInactive(context: ChannelHandlerContext) { listener(-1) }
        }

        init(_ group: any EventLoopGroup) async throws {
            let box = Box()
            self.box = box
            channel = try await ServerBootstrap(group: group)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.addHandler(Count { change in box.open.withLock { $0 += change } })
                    }
                }
                .bind(host: "127.0.0.1", port: 0).get()
        }

        var openCount: Int { box.open.withLock { $0 } }
        var url: String { "mysql://r@127.0.0.1:\(channel.localAddress?.port ?? 0)" }
    }

    /// An upstream whose consensus does not run: the test says which term it may pull in.
    ///
    /// - Parameter probeInterval: between looks at candidates; each is watched after five of them.
    func makeUpstream(
        _ fixture: LogFixture, _ loop: any EventLoop, probeInterval: TimeAmount = .seconds(5), heartbeat: TimeAmount = .minutes(2),
        confirm: @escaping Upstream.Confirm = { _, completion in completion(true) }, onLog: @escaping @Sendable (String) -> Void = { _ in }
    ) throws -> Upstream {
        let core = try Raft(
            log: fixture.log, committedState: fixture.state, lastIndex: fixture.state.index, termRuns: [TermRun(firstIndex: 1, term: 1)],
            hardState: StoredHardState(term: 1, vote: 1), options: Options())
        let logger = Logger(label: "test", factory: { _ in LineKeeper(keep: onLog) })
        let consensus = Consensus(
            loop: loop, log: fixture.log, state: fixture.state, committedState: fixture.state, raft: core,
            committed: fixture.committed, logger: logger)
        // On a busy machine, a test may take longer than the usual time after which the node closes a silent connection.
        let options = Upstream.Options(
            spoolDirectory: fixture.log.spoolDirectory, heartbeat: heartbeat, probeInterval: probeInterval,
            monitorInterval: probeInterval * 5,
            standbyInterval: .milliseconds(5))
        return Upstream(
            consensus: consensus, sealer: try Sealer(file: fixture.directory + "/secret"), options: options, confirm: confirm,
            logger: logger)
    }

    func wait(for condition: () -> Bool) async throws {
        let deadline = NIODeadline.now() + .seconds(120)
        while !condition(), NIODeadline.now() < deadline { try await Task.sleep(for: .milliseconds(5)) }
        #expect(condition())
    }

    @Test(.timeLimit(.minutes(5))) func `settings that come while a connection is made lead to the upstream that they name`() async throws {
        let fixture = try LogFixture()
        let loop = group.next()
        let upstream = try makeUpstream(fixture, loop)
        let (old, new) = (try await Listener(group), try await Listener(group))
        var settings = UpstreamSettings()
        settings.urls = [old.url]
        var changed = settings
        changed.urls = [new.url]
        // In one turn of the loop: the second comes before the first's connection is made.
        try await loop.submit { [settings, changed] in
            upstream.settingsChanged(settings)
            upstream.ingestTermChanged(1)
            upstream.settingsChanged(changed)
        }.get()
        try await wait { old.openCount == 0 && new.openCount == 1 }
        upstream.stop()
        try await loop.submit {}.get()
        try await old.channel.close()
        try await new.channel.close()
    }

    @Test(.timeLimit(.minutes(5))) func `a transfer of the leadership ends flow control, also for a poll that is under way`() async throws {
        let fixture = try LogFixture()
        let loop = group.next()
        let (upstream, source) = (try makeUpstream(fixture, loop), try await Listener(group))
        var settings = UpstreamSettings()
        settings.urls = [source.url]
        upstream.settingsChanged(settings)
        upstream.ingestTermChanged(1)
        try await wait { source.openCount == 1 }
        let limit = ACKPacer.Limit(workPerSecond: 1, expiry: .distantFuture)
        func limitInUse() async throws -> ACKPacer.Limit? { try await loop.submit { upstream.connection?.pacer.limit }.get() }
        repeat { upstream.limitCommits(to: limit) } while try await limitInUse() != limit && !Task.isCancelled
        try await loop.submit {
            upstream.prepareTransfer {}
            upstream.limitCommits(to: limit)
        }.get()
        #expect(try await limitInUse() == nil)
        upstream.stop()
        try await loop.submit {}.get()
        try await source.channel.close()
    }

    @Test(.timeLimit(.minutes(5))) func `leadership that is lost and won again while it is being confirmed is confirmed anew`() async throws
    {
        let fixture = try LogFixture()
        let loop = group.next()
        let source = try await Listener(group)
        let asked = Mutex<[(term: UInt64, answer: @Sendable (Bool) -> Void)]>([])
        let upstream = try makeUpstream(fixture, loop) { term, answer in asked.withLock { $0.append((term, answer)) } }
        var settings = UpstreamSettings()
        settings.urls = [source.url]
        upstream.settingsChanged(settings)
        upstream.ingestTermChanged(1)
        try await wait { asked.withLock { $0.map(\.term) } == [1] }
        upstream.ingestTermChanged(nil)
        upstream.ingestTermChanged(2)
        try await loop.submit {}.get()
        asked.withLock { $0[0].answer }(false)
        try await wait { asked.withLock { $0.map(\.term) } == [1, 2] }
        asked.withLock { $0[1].answer }(true)
        try await wait { source.openCount == 1 }
        upstream.stop()
        try await loop.submit {}.get()
        try await source.channel.close()
    }

    @Test(.timeLimit(.minutes(5))) func `ingest that was stopped begins again only when consensus allows it`() async throws {
        let fixture = try LogFixture()
        let loop = group.next()
        let confirmations = Mutex(0)
        let upstream = try makeUpstream(fixture, loop) { _, completion in
            confirmations.withLock { $0 += 1 }
            completion(true)
        }
        let source = try await Listener(group)
        var started = UpstreamSettings()
        started.urls = [source.url]
        var stopped = started
        stopped.isStarted = false
        upstream.settingsChanged(started)
        upstream.ingestTermChanged(1)
        try await wait { source.openCount == 1 }
        upstream.settingsChanged(stopped)
        try await wait { source.openCount == 0 }
        upstream.settingsChanged(started)
        try await loop.submit {}.get()
        try await upstream.consensus.loop.submit {}.get()
        #expect(confirmations.withLock { $0 } == 1)
        // Only now is it certain which proposals of the old connection are committed.
        upstream.ingestTermChanged(1)
        try await wait { source.openCount == 1 }
        upstream.stop()
        try await loop.submit {}.get()
        try await source.channel.close()
    }

    /// Notes what a login asks for, and refuses one without compression as a server with protocol_compression_algorithms=zlib does.
    private final class CompressedServer: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer
        private let note: @Sendable (Bool) -> Void
        init(_ note: @escaping @Sendable (Bool) -> Void) { self.note = note }

        private func send(_ payload: [UInt8], _ sequence: UInt8, _ context: ChannelHandlerContext) {
            var writer = PacketWriter(sequence: sequence)
            writer.append(payload)
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: writer.bytes)), promise: nil)
        }

        func channelActive(context: ChannelHandlerContext) {
            guard let nonce = try? Nonce(Array(repeating: 7, count: 20)) else { return }
            let greeting = HandshakeV10(
                serverVersion: "9.7.4", connectionID: 1, nonce: nonce, capabilities: CapabilityFlags.supported.union(.compress),
                plugin: AuthPlugin.cachingSHA2.rawValue)
            send(greeting.encoded(), 0, context)
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let payload = Array(unwrapInboundIn(data).readableBytesView.dropFirst(PacketFraming.headerByteCount))
            guard let response = try? HandshakeResponse(decoding: payload.span.bytes) else { return }
            let isCompressed = response.capabilities.contains(.compress)
            note(isCompressed)
            guard !isCompressed else { return }
            send(
                ErrorPacket(.wrongCompressionAlgorithm, "Invalid compression algorithm 'uncompressed'.").encoded(for: .supported), 2,
                context)
            context.close(promise: nil)
        }
    }

    @Test(.timeLimit(.minutes(5))) func `a server that refuses plain connections is asked again for a compressed one`() async throws {
        let fixture = try LogFixture()
        let logins = Mutex<[Bool]>([])
        let server = try await ServerBootstrap(group: group)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        CompressedServer { isCompressed in logins.withLock { $0.append(isCompressed) } })
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let loop = group.next()
        let upstream = try makeUpstream(fixture, loop)
        var settings = UpstreamSettings()
        settings.urls = ["mysql://r@127.0.0.1:\(server.localAddress?.port ?? 0)"]
        upstream.settingsChanged(settings)
        try await wait {
            // After each connection, consensus must allow the next one.
            upstream.ingestTermChanged(1)
            return logins.withLock { $0.count } == 2
        }
        #expect(logins.withLock { $0 } == [false, true])
        #expect(upstream.status.failure == nil)
        upstream.stop()
        try await loop.submit {}.get()
        try await server.close()
    }

    @Test func `a node that catches up is behind also when all that has arrived is committed`() {
        var status = Upstream.Status()
        let start = NIODeadline.uptimeNanoseconds(10_000_000_000)
        #expect(status.lagSeconds(at: start, time: 5000) == 0)
        status.lastTimestamp = 1400
        status.lastArrival = start
        #expect(status.lagSeconds(at: start + .milliseconds(900), time: 5000) == 3600)
        #expect(status.lagSeconds(at: start + .seconds(1), time: 5000) == 0)
        status.pendingBytes = 1
        #expect(status.lagSeconds(at: start + .seconds(9), time: 5000) == 3600)
    }

    @Test func `a source that looks for where its dump begins is waited for as long as MySQL's replicas wait`() {
        let silence = TimeAmount.seconds(15)
        #expect(UpstreamConnection.timeout(silence: silence, isSearching: true) == .seconds(60))
        #expect(UpstreamConnection.timeout(silence: silence, isSearching: false) == silence)
        #expect(UpstreamConnection.timeout(silence: .seconds(90), isSearching: true) == .seconds(90))
    }
}
