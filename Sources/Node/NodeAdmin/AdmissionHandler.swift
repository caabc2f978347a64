import NIOCore
import NIOHTTPTypes
import NodeBase

/// Counts a connection of the admin port, and closes it if its first request does not come soon.
final class AdmissionHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPRequestPart

    private let connections: ConnectionBudget
    private let timeout: TimeAmount
    private var deadline: Scheduled<Void>?

    init(_ connections: ConnectionBudget, timeout: TimeAmount) {
        self.connections = connections
        self.timeout = timeout
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let channel = context.channel
        guard connections.admit(channel) else { return channel.closeAtOnce() }
        deadline = context.eventLoop.scheduleTask(in: timeout) { channel.closeAtOnce() }
    }

    func handlerRemoved(context: ChannelHandlerContext) { deadline?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        deadline.take()?.cancel()
        context.fireChannelRead(data)
    }
}
