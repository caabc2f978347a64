import MySQLWire
import NIOCore

/// Compresses what the next handler sends, and gives it the plain packets of what is received: ``PacketCompressor`` in a pipeline.
///
///     try CompressionHandler(compression, isClient: false).begin(before: context, with: parser.takeUnscanned())
///
/// A few bytes may expand to many. They are therefore expanded only when the next handler asks to read, one piece for each read, as a
/// socket would give them. The channel must have `autoRead`. If the other side closes the connection, bytes that were not asked for are
/// dropped.
package final class CompressionHandler: ChannelDuplexHandler {
    package typealias InboundIn = ByteBuffer
    package typealias InboundOut = ByteBuffer
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    /// Packets of a server are collected until they have so many bytes.
    private static let joinedBytes = 256 << 10

    private let compressor: PacketCompressor
    private let isClient: Bool
    /// Whether the next handler has asked to read and has received nothing since. This includes the read during which the login ended.
    private var isWanted = true
    private var isDelivering = false
    private var isClosed = false

    /// - Parameter isClient: whether this side sends the commands. Each write then holds whole commands.
    package init(_ compression: PacketCompression, isClient: Bool) {
        compressor = PacketCompressor(compression)
        self.isClient = isClient
    }

    /// Begins to compress after the last packet of the login.
    ///
    /// - Parameters:
    ///   - next: the connection's own handler. This one is inserted before it.
    ///   - received: bytes after the login, which are already compressed. They are passed on at the end of the current read.
    /// - Throws: `ChannelError` if the connection has ended.
    package func begin(before next: ChannelHandlerContext, with received: [UInt8]) throws {
        compressor.feed(received.span.bytes)
        try next.pipeline.syncOperations.addHandler(self, position: .before(next.handler))
    }

    /// See ``PacketCompressor/isStreaming``.
    package var isStreaming: Bool {
        get { compressor.isStreaming }
        set { compressor.isStreaming = newValue }
    }

    /// See ``PacketCompressor/restartCount(at:)``.
    package func restartCount(at sequence: UInt8) { compressor.restartCount(at: sequence) }

    // MARK: - Sending

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let plain = unwrapOutboundIn(data)
        // An empty write only completes when the writes before it have.
        guard plain.readableBytes > 0 else { return context.write(data, promise: promise) }
        let packed = plain.withUnsafeReadableBytes { bytes in
            let bytes = RawSpan(_unsafeBytes: bytes)
            return isClient ? compressor.pack(commands: bytes) : compressor.pack(bytes)
        }
        context.write(wrapOutboundOut(ByteBuffer(bytes: packed)), promise: promise)
    }

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        isClosed = true
        context.close(mode: mode, promise: promise)
    }

    // MARK: - Receiving

    package func read(context: ChannelHandlerContext) {
        isWanted = true
        deliver(context)
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unwrapInboundIn(data).withUnsafeReadableBytes { compressor.feed(RawSpan(_unsafeBytes: $0)) }
        // A large packet can take longer than the time limit for a silent server. This shows the next handler that the server is alive.
        context.fireChannelRead(wrapInboundOut(ByteBuffer()))
    }

    package func channelReadComplete(context: ChannelHandlerContext) { deliver(context) }

    /// Passes on complete packets for as long as the next handler asks for more, and then lets the socket be read.
    private func deliver(_ context: ChannelHandlerContext) {
        guard !isDelivering else { return }
        isDelivering = true
        defer { isDelivering = false }
        do {
            // The commands of a client are passed on one by one, because the answer to each continues its packet numbers.
            while isWanted, !isClosed, let plain = try compressor.next(joining: isClient ? Self.joinedBytes : 0) {
                isWanted = false
                context.fireChannelRead(wrapInboundOut(ByteBuffer(bytes: plain)))
                context.fireChannelReadComplete()
                // A channel does this after each read of its socket: the next handlers pass it on if they can take more.
                context.channel.read()
            }
            if isWanted, !isClosed { context.read() }
        } catch {
            isClosed = true
            context.fireErrorCaught(error)
        }
    }
}
