/// The UUID of the server that a transaction was first committed on: a server's `server_uuid`.
///
///     let id = try SourceID(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562")
///
/// Identifiers are ordered by their 16 bytes. Their texts have the same order.
public struct SourceID: Hashable, Sendable {
    /// Bytes of the binary form.
    public static let byteCount = 16
    /// Characters of the text form: 32 hexadecimal digits and 4 dashes.
    public static let textByteCount = 36

    /// The first eight bytes, most significant first.
    public let high: UInt64
    /// The last eight bytes, most significant first.
    public let low: UInt64

    /// All bits zero: a server that has no UUID yet.
    public static let zero = SourceID(high: 0, low: 0)

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Reads 36 characters: hexadecimal digits in groups of 8, 4, 4, 4 and 12 with dashes between.
    ///
    /// - Throws: `CodecError` with the offset of the first invalid byte.
    public init(parsing text: some StringProtocol) throws(CodecError) {
        let bytes = Array(text.utf8)
        var reader = GTIDTextReader(bytes.span.bytes)
        self = try reader.sourceID()
        try reader.expectEnd()
    }

    /// Reads the 16 bytes of the binary form.
    ///
    /// - Throws: `CodecError` (truncated) if fewer are left.
    @inline(__always)
    public init(from reader: inout ByteReader) throws(CodecError) {
        high = try reader.uint64().byteSwapped
        low = try reader.uint64().byteSwapped
    }

    /// Reads a span that is the binary form and nothing more.
    ///
    /// - Throws: `CodecError` if the span does not have 16 bytes.
    public init(decoding span: RawSpan) throws(CodecError) {
        guard span.byteCount == Self.byteCount else {
            throw CodecError(.invalid, at: 0, "a server UUID must have \(Self.byteCount) bytes, found \(span.byteCount)")
        }
        var reader = ByteReader(span)
        try self.init(from: &reader)
    }

    /// The 16 bytes of the binary form.
    public var bytes: [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }

    /// Appends the 16 bytes of the binary form.
    public func encode(into bytes: inout [UInt8]) {
        bytes.append(littleEndian: high.byteSwapped)
        bytes.append(littleEndian: low.byteSwapped)
    }

    /// Appends the text form in lower case.
    public func appendText(to bytes: inout [UInt8]) {
        withUnsafeTemporaryAllocation(byteCount: Self.textByteCount, alignment: 1) { text in
            write(to: text)
            bytes.append(contentsOf: text)
        }
    }

    /// Writes the text form into `text`, which must have ``textByteCount`` bytes.
    func write(to text: UnsafeMutableRawBufferPointer) {
        precondition(text.count == Self.textByteCount)
        /// Writes eight digits. If `dashes` is true, a dash follows the first four.
        @inline(__always)
        func put(_ half: UInt32, at offset: Int, dashes: Bool) {
            let digits = hexDigits(half.byteSwapped)
            text.storeBytes(of: UInt32(truncatingIfNeeded: digits).littleEndian, toByteOffset: offset, as: UInt32.self)
            let second = dashes ? offset + 5 : offset + 4
            text.storeBytes(of: UInt32(truncatingIfNeeded: digits >> 32).littleEndian, toByteOffset: second, as: UInt32.self)
            if dashes { text[offset + 4] = UInt8(ascii: "-") }
        }
        put(UInt32(truncatingIfNeeded: high >> 32), at: 0, dashes: false)
        put(UInt32(truncatingIfNeeded: high), at: 9, dashes: true)
        put(UInt32(truncatingIfNeeded: low >> 32), at: 19, dashes: true)
        put(UInt32(truncatingIfNeeded: low), at: 28, dashes: false)
        text[8] = UInt8(ascii: "-")
        text[18] = UInt8(ascii: "-")
    }
}

extension SourceID: Comparable {
    public static func < (left: SourceID, right: SourceID) -> Bool {
        left.high != right.high ? left.high < right.high : left.low < right.low
    }
}

extension SourceID: CustomStringConvertible {
    public var description: String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.textByteCount)
        appendText(to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }
}
