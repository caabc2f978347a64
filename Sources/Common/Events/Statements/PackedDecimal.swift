/// A DECIMAL in the servers' packed form (``DecimalFormat``), read as text and never as a double.
public struct PackedDecimal: ~Escapable {
    /// The maximum number of digits.
    public static let maxPrecision = 65
    /// The maximum number of digits after the point.
    public static let maxScale = 30

    /// The number of all digits; at most ``maxPrecision``.
    public let precision: Int
    /// The number of digits after the point; at most ``maxScale`` and `precision`.
    public let scale: Int
    private let format: DecimalFormat
    private let bytes: RawSpan

    /// Takes the number's bytes from `reader`.
    ///
    /// - Throws: `invalid` if a DECIMAL cannot have this precision and scale.
    @_lifetime(copy reader)
    init(from reader: inout ByteReader, precision: Int, scale: Int) throws(CodecError) {
        guard 1...Self.maxPrecision ~= precision, 0...min(Self.maxScale, precision) ~= scale else {
            throw CodecError(.invalid, at: reader.offset, "invalid type DECIMAL(\(precision),\(scale))")
        }
        self.precision = precision
        self.scale = scale
        format = DecimalFormat(precision: UInt8(precision), scale: UInt8(scale))
        bytes = try reader.bytes(format.byteCount)
    }

    /// Appends the number, such as `-12345.678`: with ``scale`` digits after the point, and without unnecessary zeros at the beginning.
    ///
    /// - Throws: `invalid` if the value of a group of digits needs more digits than the group has.
    public func appendText(to text: inout [UInt8]) throws(CodecError) {
        guard bytes.withUnsafeBytes({ format.isPossible($0) }) else {
            throw CodecError(.invalid, at: 0, "invalid DECIMAL(\(precision),\(scale)) value")
        }
        var sink = ByteSink(capacity: Self.maxPrecision + 2)
        bytes.withUnsafeBytes { format.write($0, into: &sink) }
        text.append(sink.bytes)
    }
}
