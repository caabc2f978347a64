import NIOCore
import NodeBase

/// Stops accepting while a port has clearly more sockets than its budget allows. Further clients wait in the kernel's queue.
///
/// The budget counts a connection on that connection's event loop. While this loop is busy, a crowd could otherwise take all file descriptors.
final class AcceptLimiter: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias OutboundIn = Never

    private let budget: ConnectionBudget
    private var sockets = 0
    private var wantsRead = false

    init(_ budget: ConnectionBudget) { self.budget = budget }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        sockets += 1
        unwrapInboundIn(data).closeFuture.hop(to: context.eventLoop).assumeIsolated().whenComplete { _ in
            self.sockets -= 1
            if self.wantsRead { self.read(context: context) }
        }
        context.fireChannelRead(data)
    }

    func read(context: ChannelHandlerContext) {
        wantsRead = sockets >= max(budget.limit, budget.count) + ConnectionBudget.maxInTransit
        if !wantsRead { context.read() }
    }
}
