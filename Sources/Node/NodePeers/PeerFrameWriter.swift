import Common
import NIOCore

/// Writes frames directly into the buffer for the socket.
extension ByteBuffer {
    /// Appends a frame. `fill` must write exactly `count` bytes, which are its body.
    mutating func writeFrame(
        _ kind: PeerFrame.Kind, _ flags: PeerFrame.Flags = [], count: Int, fill: (UnsafeMutableRawBufferPointer) throws -> Void
    ) rethrows {
        precondition(count <= PeerFrame.maxBodyBytes)
        let total = PeerFrame.byteCount(ofBody: count)
        try writeWithUnsafeMutableBytes(minimumWritableBytes: total) { bytes in
            bytes[0] = kind.rawValue
            bytes[1] = flags.rawValue
            bytes.storeBytes(of: UInt32(count).littleEndian, toByteOffset: 2, as: UInt32.self)
            let end = PeerFrame.headerByteCount + count
            try fill(UnsafeMutableRawBufferPointer(rebasing: bytes[PeerFrame.headerByteCount..<end]))
            let checksum = CRC32C.checksum(of: RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: bytes[..<end])))
            bytes.storeBytes(of: checksum.littleEndian, toByteOffset: end, as: UInt32.self)
            return total
        }
    }

    mutating func writeFrame(_ kind: PeerFrame.Kind, _ flags: PeerFrame.Flags = [], body: [UInt8]) {
        writeFrame(kind, flags, count: body.count) { target in body.withUnsafeBytes { target.copyMemory(from: $0) } }
    }
}

extension PeerFrame {
    /// Cuts a request, response or report into the bodies of its frames. All frames except the last need the flag `continues`.
    ///
    /// - Parameter id: the first bytes of each body; nil for reports.
    static func pieces(id: UInt64?, _ body: [UInt8]) -> [[UInt8]] {
        precondition(body.count <= maxRequestBytes)
        var pieces: [[UInt8]] = []
        var rest = body[...]
        repeat {
            var piece: [UInt8] = []
            if let id { piece.append(littleEndian: id) }
            piece += rest.prefix(maxDataBytes)
            rest = rest.dropFirst(maxDataBytes)
            pieces.append(piece)
        } while !rest.isEmpty
        return pieces
    }

    /// All frames of a request, response or report in one buffer.
    static func frames(_ kind: Kind, id: UInt64?, _ body: [UInt8]) -> ByteBuffer {
        precondition(kind.isDivisible)
        let pieces = pieces(id: id, body)
        var buffer = ByteBuffer()
        buffer.reserveCapacity(pieces.reduce(0) { $0 + byteCount(ofBody: $1.count) })
        for (number, piece) in pieces.enumerated() { buffer.writeFrame(kind, number + 1 < pieces.count ? .continues : [], body: piece) }
        return buffer
    }
}
