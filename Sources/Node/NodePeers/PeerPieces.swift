import Common
import NIOCore

/// Puts the frames of a request, response or report together.
struct PeerPieces {
    private var kind: PeerFrame.Kind?
    private var id: UInt64 = 0
    private var bytes: [UInt8] = []

    /// Takes a frame of a divisible kind.
    ///
    /// - Returns: the id (0 for a report) and all bytes, if they are complete.
    /// - Throws: ``CodecError`` if the frame does not continue the ones before it, or if the whole is too long.
    mutating func take(
        _ kind: PeerFrame.Kind, _ flags: PeerFrame.Flags, _ body: ByteBuffer
    ) throws(CodecError) -> (id: UInt64, bytes: [UInt8])? {
        var body = body
        var id: UInt64 = 0
        if kind != .report {
            guard let read: UInt64 = body.readInteger(endianness: .little) else {
                throw CodecError(.truncated, at: body.readerIndex, "a \(kind) without an id")
            }
            id = read
        }
        if let begun = self.kind {
            guard begun == kind, self.id == id else { throw CodecError(.invalid, at: 0, "a \(kind) starts inside a \(begun)") }
        }
        guard bytes.count + body.readableBytes <= PeerFrame.maxRequestBytes else {
            throw CodecError(.invalid, at: 0, "a \(kind) of more than \(PeerFrame.maxRequestBytes) bytes")
        }
        bytes += body.readableBytesView
        guard !flags.contains(.continues) else {
            // Refuse empty pieces: an endless number of them would never exceed the limit.
            guard body.readableBytes > 0 else { throw CodecError(.invalid, at: 0, "an empty fragment of a \(kind)") }
            self.kind = kind
            self.id = id
            return nil
        }
        defer {
            self.kind = nil
            bytes = []
        }
        return (id, bytes)
    }

    /// - Throws: ``CodecError`` if a frame of another kind is not allowed here.
    func expectNothingBegun() throws(CodecError) {
        if let kind { throw CodecError(.invalid, at: 0, "a \(kind) was not completed") }
    }
}
