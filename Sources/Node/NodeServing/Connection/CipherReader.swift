import NIOCore
import NIOSSL

/// Finds out which cipher a TLS connection uses, because NIOSSL does not report it.
///
/// It stands between the server's TLS and the socket. The first thing that a server sends is a ServerHello, which names the cipher and is
/// not encrypted. After that the handler removes itself.
final class CipherReader: ChannelOutboundHandler, RemovableChannelHandler {
    typealias OutboundIn = ByteBuffer

    /// OpenSSL's names, as MySQL shows them. These are the ciphers that NIOSSL offers.
    private static let names: [NIOTLSCipher: String] = [
        .TLS_AES_128_GCM_SHA256: "TLS_AES_128_GCM_SHA256",
        .TLS_AES_256_GCM_SHA384: "TLS_AES_256_GCM_SHA384",
        .TLS_CHACHA20_POLY1305_SHA256: "TLS_CHACHA20_POLY1305_SHA256",
        .TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: "ECDHE-ECDSA-AES128-GCM-SHA256",
        .TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: "ECDHE-ECDSA-AES256-GCM-SHA384",
        .TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-ECDSA-CHACHA20-POLY1305",
        .TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: "ECDHE-ECDSA-AES128-SHA",
        .TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: "ECDHE-ECDSA-AES256-SHA",
        .TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: "ECDHE-RSA-AES128-GCM-SHA256",
        .TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: "ECDHE-RSA-AES256-GCM-SHA384",
        .TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-RSA-CHACHA20-POLY1305",
        .TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: "ECDHE-RSA-AES128-SHA",
        .TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: "ECDHE-RSA-AES256-SHA",
        .TLS_RSA_WITH_AES_128_GCM_SHA256: "AES128-GCM-SHA256",
        .TLS_RSA_WITH_AES_256_GCM_SHA384: "AES256-GCM-SHA384",
        .TLS_RSA_WITH_AES_128_CBC_SHA: "AES128-SHA",
        .TLS_RSA_WITH_AES_256_CBC_SHA: "AES256-SHA",
    ]

    /// Nil before the ServerHello, and if the cipher is not known.
    private(set) var cipher: String?
    private var hasRead = false

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if !hasRead { cipher = Self.cipher(in: unwrapOutboundIn(data)).flatMap { Self.names[$0] } }
        hasRead = true
        context.write(data, promise: promise)
    }

    func flush(context: ChannelHandlerContext) {
        context.flush()
        // Not in `write`: the flush after it would end at a handler that was removed.
        if hasRead { context.pipeline.syncOperations.removeHandler(context: context, promise: nil) }
    }

    /// Reads a record of TLS 1.2 or 1.3: RFC 8446, sections 4.1.3 and 5.1.
    ///
    /// - Returns: nil if it does not begin with a ServerHello, as an alert does not.
    private static func cipher(in record: ByteBuffer) -> NIOTLSCipher? {
        let (recordHeaderBytes, messageHeaderBytes, versionBytes, randomBytes) = (5, 4, 2, 32)
        let (handshakeRecord, serverHello): (UInt8, UInt8) = (22, 2)
        let message = record.readerIndex + recordHeaderBytes
        let session = message + messageHeaderBytes + versionBytes + randomBytes
        guard record.getInteger(at: record.readerIndex) == handshakeRecord, record.getInteger(at: message) == serverHello,
            let sessionBytes = record.getInteger(at: session, as: UInt8.self)
        else { return nil }
        return record.getInteger(at: session + 1 + Int(sessionBytes)).map(NIOTLSCipher.init(rawValue:))
    }
}
