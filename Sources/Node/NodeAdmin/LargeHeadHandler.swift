import ClusterAPI
import HTTPTypes
import NIOCore
import NIOHTTP1
import NIOHTTPTypes

/// Answers 431 to a request whose head is too large. The framework itself answers 400 without a reason.
final class LargeHeadHandler: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPRequestPart
    typealias InboundOut = HTTPRequestPart
    typealias OutboundIn = HTTPResponsePart
    typealias OutboundOut = HTTPResponsePart

    private var isTooLarge = false

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if case .headerOverflow? = error as? HTTPParserError { isTooLarge = true }
        context.fireErrorCaught(error)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard isTooLarge, case .head(var head) = unwrapOutboundIn(data), head.status == .badRequest else {
            return context.write(data, promise: promise)
        }
        let answer = AdminAnswer.error(.headTooLarge)
        head.status = answer.status
        head.headerFields[.contentType] = answer.contentType
        head.headerFields[.contentLength] = "\(answer.body.readableBytes)"
        context.write(wrapOutboundOut(.head(head)), promise: promise)
        context.write(wrapOutboundOut(.body(answer.body)), promise: nil)
    }
}

extension AdminError {
    fileprivate static let headTooLarge = AdminError(
        .requestHeaderFieldsTooLarge, code: .headTooLarge,
        message:
            "path and headers are larger than \(AdminLimits.maxHeadBytes) bytes, or there are more than \(AdminLimits.maxHeaders) headers")
}
