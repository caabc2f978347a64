import Common
import MySQLWire
import NIOCore
import NIOEmbedded
import Testing

@testable import MySQLClient

@Suite struct CompressionHandlerTests {
    /// The connection's own handler. It records the sizes of what it receives, and reads no more while it is paused.
    private final class Connection: ChannelDuplexHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        var isPaused = false
        private(set) var received: [Int] = []
        private(set) var error: (any Error)?

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let count = unwrapInboundIn(data).readableBytes
            if count > 0 { received.append(count) }
        }

        func read(context: ChannelHandlerContext) { if !isPaused { context.read() } }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            self.error = error
            context.close(promise: nil)
        }
    }

    private let channel = EmbeddedChannel()
    private let connection = Connection()
    private let other = PacketCompressor(PacketCompression(.zstd))

    init() throws {
        try channel.pipeline.syncOperations.addHandler(connection)
        channel.connect(to: try SocketAddress(ipAddress: "10.0.0.9", port: 4000), promise: nil)
    }

    private func begin(isClient: Bool = false, with received: [UInt8] = []) throws {
        try CompressionHandler(PacketCompression(.zstd), isClient: isClient)
            .begin(before: channel.pipeline.syncOperations.context(handler: connection), with: received)
    }

    @Test func `a few bytes that stand for many are expanded one packet for each read`() throws {
        try begin()
        connection.isPaused = true
        let large = other.pack([UInt8](repeating: 0, count: 10 << 20).span.bytes)
        #expect(large.count < 4 << 10)
        try channel.writeInbound(ByteBuffer(bytes: large + large + large))
        #expect(connection.received == [10 << 20])
        channel.read()
        #expect(connection.received.count == 1)
        connection.isPaused = false
        channel.read()
        #expect(connection.received == [10 << 20, 10 << 20, 10 << 20])
    }

    @Test func `what came with the login is given on at the end of the read, and a server's packets together`() throws {
        let packets = (0..<100).flatMap { _ in other.pack([UInt8](repeating: 1, count: 60).span.bytes) }
        try begin(isClient: true, with: Array(packets.dropLast()))
        #expect(connection.received == [])
        channel.pipeline.fireChannelReadComplete()
        #expect(connection.received == [5940])
        try channel.writeInbound(ByteBuffer(bytes: packets.suffix(1)))
        #expect(connection.received == [5940, 60])
    }

    @Test func `damaged packets end the connection, and nothing after them is read`() throws {
        try begin()
        let damaged: [UInt8] = [1, 0, 0, 0, 100, 0, 0, 7]
        try channel.writeInbound(ByteBuffer(bytes: damaged + other.pack([1].span.bytes)))
        #expect(connection.error is CodecError)
        #expect(connection.received == [] && !channel.isActive)
    }

    @Test func `an empty write is passed on, and others are compressed`() throws {
        try begin()
        let context = try channel.pipeline.syncOperations.context(handler: connection)
        for count in [0, 500] { context.writeAndFlush(NIOAny(ByteBuffer(repeating: 3, count: count)), promise: nil) }
        #expect(try channel.readOutbound(as: ByteBuffer.self)?.readableBytes == 0)
        let packed = try #require(try channel.readOutbound(as: ByteBuffer.self))
        #expect(packed.readableBytes < 100)
        other.feed(Array(packed.readableBytesView).span.bytes)
        #expect(try other.next() == [UInt8](repeating: 3, count: 500))
    }
}
