import NIOCore

/// The socket to the client or to the server. It hands each buffer that it reads to the other end, on the same thread and without a copy.
///
/// It reads only while the other end can write. So a side that does not read holds up its own connection, and no more than two buffers.
final class ConnectionEnd: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum Event: Equatable {
        /// The socket is ready.
        case opened
        /// Bytes have come while there is no other end. If there is one after this event, it gets them.
        ///
        /// - Parameter error: the code, if they are MySQL's error packet.
        case firstBytes(error: UInt16?)
        /// Bytes have come while it ``ConnectionEnd/isHeld``.
        case heldBytes
        /// The peer sends nothing more, and may still read.
        case inputEnded
        case closed
    }

    /// An idle connection keeps its last buffer, so that shrinks with the reads.
    private static let allocator = AdaptiveRecvByteBufferAllocator(minimum: 1 << 10, initial: 1 << 10, maximum: 64 << 10)

    /// Nil until the server has greeted the client.
    var other: ConnectionEnd?
    let madeAt = NIODeadline.now()
    /// When it has last handed a request or an answer to the other end, or was made.
    private(set) var forwardedAt = NIODeadline.now()
    /// Whether it keeps what it reads. It then reads only once, so that it knows whether its peer waits for an answer.
    var isHeld = false { didSet { if !isHeld { forwardHeld() } } }
    private var held: [ByteBuffer] = []
    private var context: ChannelHandlerContext?
    private var isReadDue = false
    private let report: (ConnectionEnd, Event) -> Void

    init(report: @escaping (ConnectionEnd, Event) -> Void) { self.report = report }

    /// Nil after the socket is closed.
    var channel: (any Channel)? { context?.channel }

    var hasHeldBytes: Bool { !held.isEmpty }

    /// Becomes the handler of a channel that has read nothing yet. Call this on the channel's loop.
    func attach(to channel: any Channel) throws {
        let options = channel.syncOptions
        try options?.setOption(.allowRemoteHalfClosure, value: true)
        try options?.setOption(.maxMessagesPerRead, value: 1)
        try options?.setOption(.recvAllocator, value: Self.allocator)
        try channel.pipeline.syncOperations.addHandler(self)
    }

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
        if other == nil { report(self, .firstBytes(error: Self.errorCode(in: Self.unwrapInboundIn(data)))) }
        guard !isHeld else {
            held.append(Self.unwrapInboundIn(data))
            return report(self, .heldBytes)
        }
        if !Self.closesStatement(Self.unwrapInboundIn(data)) { forwardedAt = .now() }
        other?.context?.writeAndFlush(data, promise: nil)
    }

    /// Whether it is only a COM_STMT_CLOSE, which gets no answer. It is the last packet of many idle connections.
    private static func closesStatement(_ packet: ByteBuffer) -> Bool {
        packet.readableBytes == 9 && packet.readableBytesView.starts(with: [5, 0, 0, 0, 0x19])
    }

    /// An error packet has a header of four bytes, the byte 0xff, and the code.
    private static func errorCode(in packet: ByteBuffer) -> UInt16? {
        guard packet.getInteger(at: packet.readerIndex + 4, as: UInt8.self) == 0xff else { return nil }
        return packet.getInteger(at: packet.readerIndex + 5, endianness: .little)
    }

    private func forwardHeld() {
        guard hasHeldBytes else { return }
        forwardedAt = .now()
        for bytes in exchange(&held, with: []) { other?.context?.writeAndFlush(Self.wrapOutboundOut(bytes), promise: nil) }
        if isReadDue, let context { read(context: context) }
    }

    func read(context: ChannelHandlerContext) {
        isReadDue = hasHeldBytes || other?.context?.channel.isWritable == false
        if !isReadDue { context.read() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        guard context.channel.isWritable, let other, other.isReadDue, let reading = other.context else { return }
        other.read(context: reading)
    }
}
