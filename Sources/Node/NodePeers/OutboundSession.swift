import Common
import NIOCore

/// Reads what the other node sends on a connection that this node has opened: answers, and responses to requests.
struct OutboundSession {
    enum Action {
        case answer(PeerAnswer)
        /// - Parameter isRefused: whether the other node has no answer.
        case response(UInt64, [UInt8], isRefused: Bool)
    }

    private enum State {
        case preface
        case answer
        case open
    }

    private var state = State.preface
    private var parser = PeerFrameParser()
    private var pieces = PeerPieces()

    mutating func feed(_ bytes: ByteBuffer) { parser.feed(bytes) }

    /// The first bytes, until they are recognised as a preface.
    var beginning: [UInt8] {
        guard case .preface = state else { return [] }
        return Array(parser.pending.readableBytesView.prefix(PeerPreface.byteCount))
    }

    /// - Throws: ``CodecError`` if the bytes are wrong, ``PeerError`` if the other side is not a Kingbus node.
    mutating func next() throws -> Action? {
        switch state {
        case .preface:
            let beginning = beginning
            let known = min(beginning.count, PeerPreface.magic.count)
            guard beginning.prefix(known).elementsEqual(PeerPreface.magic.prefix(known)) else {
                guard let stranger = ForeignProtocol(answering: beginning) else { return nil }
                throw PeerError(.foreign, "the remote end uses \(stranger.description): is this the peer address of a node?")
            }
            guard let preface = parser.bytes(PeerPreface.byteCount) else { return nil }
            // A node with another protocol version also answers, and its answer gives the reason.
            _ = try PeerPreface.decode(preface.span.bytes)
            state = .answer
            return try next()
        case .answer:
            guard let part = try parser.next() else { return nil }
            guard case .frame(.answer, _, let body) = part else { throw CodecError(.invalid, at: 0, "the first frame is not a response") }
            state = .open
            parser.maxBodyBytes = PeerFrame.maxBodyBytes
            return .answer(try PeerAnswer(decoding: body))
        case .open:
            while let part = try parser.next() {
                switch part {
                case .frame(.answer, _, let body): return .answer(try PeerAnswer(decoding: body))
                case .frame(.response, let flags, let body):
                    guard let (id, bytes) = try pieces.take(.response, flags, body) else { continue }
                    return .response(id, bytes, isRefused: flags.contains(.failed))
                default: throw CodecError(.invalid, at: 0, "unexpected frame on an outbound connection")
                }
            }
            return nil
        }
    }
}

extension PeerAnswer {
    /// - Parameter body: of an answer frame.
    init(decoding body: ByteBuffer) throws(CodecError) {
        self = try body.withUnsafeReadableBytes { bytes throws(CodecError) in try PeerAnswer(decoding: RawSpan(_unsafeBytes: bytes)) }
    }
}
