import NIOCore

/// The socket to the client or to the server. It hands each buffer that it reads to the other end, on the same thread and without a copy.
///
/// It reads only while the other end can write. So a side that does not read holds up its own connection, and no more than two buffers.
final class ConnectionEnd: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum Event {
        /// The socket is ready.
        case opened
        /// Bytes have come while there is no other end. If there is one after this event, it gets them.
        case firstBytes
        /// The peer sends nothing more, and may still read.
        case inputEnded
        case closed
    }

    /// An idle connection keeps its last buffer, so that shrinks with the reads.
    static let allocator = AdaptiveRecvByteBufferAllocator(minimum: 1 << 10, initial: 1 << 10, maximum: 64 << 10)

    /// Nil until the server has greeted the client.
    var other: ConnectionEnd?
    private var context: ChannelHandlerContext?
    private var isReadDue = false
    private let report: (ConnectionEnd, Event) -> Void

    init(report: @escaping (ConnectionEnd, Event) -> Void) { self.report = report }

    /// Nil after the socket is closed.
    var channel: (any Channel)? { context?.channel }

    /// Closes the socket, and drops what it has not sent yet.
    func close() { context?.close(promise: nil) }

    /// Sends what is left and then `last`, and closes the socket or its output.
    func finish(_ mode: CloseMode, with last: ByteBuffer = ByteBuffer()) {
        guard let channel else { return }
        channel.writeAndFlush(last).whenComplete { _ in channel.close(mode: mode, promise: nil) }
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { (self.context, other) = (nil, nil) }

    func channelActive(context: ChannelHandlerContext) { report(self, .opened) }

    func channelInactive(context: ChannelHandlerContext) { report(self, .closed) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed = event { report(self, .inputEnded) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if other == nil { report(self, .firstBytes) }
        other?.context?.writeAndFlush(data, promise: nil)
    }

    func read(context: ChannelHandlerContext) {
        isReadDue = other?.context?.channel.isWritable == false
        if !isReadDue { context.read() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        guard context.channel.isWritable, let other, other.isReadDue else { return }
        other.isReadDue = false
        other.context?.read()
    }
}
