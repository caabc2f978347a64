import NIOCore
import NIOHTTP1

/// Follows two rules of HTTP/1 that the framework leaves out: it ends the connection after an HTTP/1.0 request, and answers
/// `Expect: 100-continue`. Without them, health checks that read to the end time out, and curl waits a second before it sends a body.
final class HTTP1Conventions: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    /// The framework adds handlers only at a place at which requests no longer have their version. This one puts ``HTTP1Conventions`` before it.
    final class Installer: ChannelInboundHandler, RemovableChannelHandler {
        typealias InboundIn = Any

        func handlerAdded(context: ChannelHandlerContext) {
            let pipeline = context.pipeline.syncOperations
            do {
                let decoder = try pipeline.handler(type: ByteToMessageHandler<HTTPRequestDecoder>.self)
                try pipeline.addHandler(HTTP1Conventions(), position: .after(decoder))
            } catch { context.close(promise: nil) }
        }
    }

    private var unansweredRequests = 0

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .head(var head) = unwrapInboundIn(data) else { return context.fireChannelRead(data) }
        // The framework knows only this spelling.
        if head.version == .http1_0 || !head.isKeepAlive { head.headers.replaceOrAdd(name: "connection", value: "close") }
        // An interim answer must not get into the answer to an earlier request.
        if head.version == .http1_1, unansweredRequests == 0, head.headers["expect"].contains(where: { $0.lowercased() == "100-continue" })
        {
            context.writeAndFlush(wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: .continue))), promise: nil)
        }
        unansweredRequests += 1
        context.fireChannelRead(wrapInboundOut(.head(head)))
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if case .end = unwrapOutboundIn(data) { unansweredRequests -= 1 }
        context.write(data, promise: promise)
    }
}
