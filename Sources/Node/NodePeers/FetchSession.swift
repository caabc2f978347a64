import Common
import NIOCore

/// Reads what a member sends to a node that fetches the file of a closed segment: answer, size, bytes.
struct FetchSession {
    enum Action {
        /// The member lets this node in. Ask for the file now.
        case accepted
        case bytes(ByteBuffer)
    }

    private enum State {
        case preface
        case answer
        case size
        case bytes(remaining: UInt64)
    }

    /// The member's name, for errors.
    private let name: String
    /// The size of the whole file, and the offset from which it is sent.
    private let byteCount: UInt64
    private let offset: UInt64
    private var state = State.preface
    private var parser = PeerFrameParser()

    init(name: String, byteCount: UInt64, offset: UInt64) {
        self.name = name
        self.byteCount = byteCount
        self.offset = offset
    }

    mutating func feed(_ bytes: ByteBuffer) { parser.feed(bytes) }

    /// - Throws: ``PeerError`` if the member refuses, or has another file; ``CodecError`` if the bytes are wrong.
    mutating func next() throws -> Action? {
        while true {
            switch state {
            case .preface:
                guard let preface = parser.bytes(PeerPreface.byteCount) else { return nil }
                _ = try PeerPreface.decode(preface.span.bytes)
                state = .answer
            case .answer:
                guard let part = try parser.next() else { return nil }
                try refuse(part)
                state = .size
                return .accepted
            case .size:
                guard let part = try parser.next() else { return nil }
                guard case .frame(.segment, _, var body) = part, let size: UInt64 = body.readInteger(endianness: .little) else {
                    try refuse(part)
                    throw CodecError(.invalid, at: 0, "expected the start of a file, but received a response")
                }
                guard size == byteCount else {
                    throw PeerError(.noSegment, "the file on \(name) has \(size) bytes instead of \(byteCount)")
                }
                state = .bytes(remaining: byteCount - offset)
                parser.maxBodyBytes = PeerFrame.maxBodyBytes
                parser.takesData = true
            case .bytes(let remaining):
                guard let part = try parser.next() else { return nil }
                switch part {
                case .data(let bytes):
                    guard bytes.readableBytes <= remaining else {
                        throw CodecError(.invalid, at: 0, "the data exceeds the file size")
                    }
                    state = .bytes(remaining: remaining - UInt64(bytes.readableBytes))
                    return .bytes(bytes)
                case .dataEnd: continue
                case .frame(let kind, _, _): throw CodecError(.invalid, at: 0, "a frame of kind \(kind) inside a file")
                }
            }
        }
    }

    /// Throws the refusal if the answer is one, and an error if there is no answer.
    private func refuse(_ part: PeerFrameParser.Part) throws {
        guard case .frame(.answer, _, let body) = part else { throw CodecError(.invalid, at: 0, "expected a response frame") }
        if let refusal = try PeerAnswer(decoding: body).refusal { throw refusal }
    }
}
