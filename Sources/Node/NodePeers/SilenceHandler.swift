import NIOCore

/// Closes a connection if the other side sends nothing for too long. Time in which this node itself does not read, because a disk or a
/// processor is busy, does not count.
final class SilenceHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    /// The longest time to the next bytes: `first` before the first bytes, then `longest`.
    private var timeout: TimeAmount
    private let longest: TimeAmount
    private var deadline: Scheduled<Void>?

    /// - Parameters:
    ///   - first: the longest time to the first bytes.
    ///   - longest: the longest time between bytes after that.
    init(first: TimeAmount, longest: TimeAmount) {
        timeout = min(first, longest)
        self.longest = longest
    }

    func handlerAdded(context: ChannelHandlerContext) { if context.channel.isActive { listen(context) } }

    func handlerRemoved(context: ChannelHandlerContext) { deadline?.cancel() }

    func read(context: ChannelHandlerContext) {
        listen(context)
        context.read()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        deadline?.cancel()
        deadline = nil
        timeout = longest
        context.fireChannelRead(data)
    }

    func channelInactive(context: ChannelHandlerContext) {
        deadline?.cancel()
        context.fireChannelInactive()
    }

    private func listen(_ context: ChannelHandlerContext) {
        guard deadline == nil else { return }
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { context.close(promise: nil) }
    }
}
