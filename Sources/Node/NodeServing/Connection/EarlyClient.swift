import MySQLWire
import NIOCore
import NodeBase

/// A client that has connected before the node can serve.
///
/// If the node can serve soon, the client waits for the greeting and notices nothing. Otherwise it gets an error instead of the greeting.
final class EarlyClient: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// How long a client waits at most. Most clients give up after ten seconds, and would not learn the reason.
    static let timeout = TimeAmount.seconds(5)

    private let port: MySQLPort
    private var isWaiting = false
    private var deadline: Scheduled<Void>?

    init(_ port: MySQLPort) { self.port = port }

    func channelActive(context: ChannelHandlerContext) {
        guard port.connections.admit(context.channel) else {
            return refuse(ErrorPacket(.tooManyConnections, "Too many connections"), context)
        }
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        isWaiting = true
        port.add(self) { [loop = context.eventLoop] service in
            loop.execute {
                let (client, context) = bound.value
                client.begin(service, context)
            }
        }
        let timeout = port.phase.value.isShort ? Self.timeout : .zero
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: timeout) { self.giveUp(context) }
    }

    /// A client of MySQL waits for the greeting. Some health checks do not. They must not treat the node as ready.
    func channelRead(context: ChannelHandlerContext, data: NIOAny) { giveUp(context) }

    func channelInactive(context: ChannelHandlerContext) {
        _ = endWaiting()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    /// - Returns: whether the client was still waiting.
    private func endWaiting() -> Bool {
        guard isWaiting else { return false }
        isWaiting = false
        deadline?.cancel()
        port.remove(self)
        return true
    }

    private func begin(_ service: MySQLService, _ context: ChannelHandlerContext) {
        guard endWaiting() else { return }
        do {
            try context.pipeline.syncOperations.addHandler(try ReplicaConnection(service: service))
            context.fireChannelActive()
            context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        } catch {
            context.close(promise: nil)
        }
    }

    private func giveUp(_ context: ChannelHandlerContext) {
        guard endWaiting() else { return }
        refuse(ErrorPacket(.cannotConnect, "Can't connect to MySQL server: \(port.phase.value.message)"), context)
    }

    private func refuse(_ error: ErrorPacket, _ context: ChannelHandlerContext) {
        var writer = PacketWriter(sequence: 0)
        writer.append(error.encoded(for: []))
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: writer.bytes)), promise: nil)
        context.close(promise: nil)
    }
}
