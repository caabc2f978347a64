/// The checksum at the end of each event in a binlog file. The file's FORMAT_DESCRIPTION event names the algorithm.
///
/// Source: `enum_binlog_checksum_alg` in MySQL's `binlog_event.h`.
public enum ChecksumAlgorithm: UInt8, Hashable, Sendable {
    case none = 0
    /// Four bytes, little-endian, of CRC-32 over everything before them.
    case crc32 = 1

    /// Bytes that the checksum takes at the end of every event.
    @inlinable public var byteCount: Int { self == .crc32 ? 4 : 0 }
}

/// Computes the CRC32 of an event. `eventBody` is the event's header and body, without the checksum.
///
/// MySQL sets the in-use flag of a FORMAT_DESCRIPTION event when it opens a file, and clears it when it closes the file. MySQL computes
/// the checksum as if the flag were not set, and so does this function.
@inline(__always)
public func eventChecksum(of eventBody: RawSpan) -> UInt32 {
    guard eventBody.byteCount >= EventHeader.byteCount,
        eventBody.byte(at: EventHeader.typeOffset) == EventType.formatDescription.rawValue,
        eventBody.byte(at: EventHeader.flagsOffset) & UInt8(truncatingIfNeeded: EventFlags.binlogInUse.rawValue) != 0
    else { return CRC32.checksum(of: eventBody) }
    return checksumWithoutInUseFlag(of: eventBody)
}

@inline(never)
private func checksumWithoutInUseFlag(of eventBody: RawSpan) -> UInt32 {
    let flags = EventHeader.flagsOffset
    var crc = CRC32.checksum(of: eventBody.extracting(0..<flags))
    let cleared = eventBody.byte(at: flags) & ~UInt8(truncatingIfNeeded: EventFlags.binlogInUse.rawValue)
    withUnsafeBytes(of: cleared) { crc = CRC32.checksum(of: $0.bytes, continuing: crc) }
    return CRC32.checksum(of: eventBody.extracting(flags + 1..<eventBody.byteCount), continuing: crc)
}

/// Checks the CRC32 in the last four bytes of a whole event.
///
/// - Throws: `checksumMismatch`, or `truncated` if the event is too short to have a checksum.
public func verifyChecksum(event: RawSpan) throws(CodecError) {
    let end = event.byteCount - ChecksumAlgorithm.crc32.byteCount
    guard end >= EventHeader.byteCount else {
        throw CodecError(.truncated, at: event.byteCount, "an event of \(event.byteCount) bytes is too short for a checksum")
    }
    let stored = UInt32(littleEndian: event.unsafeLoadUnaligned(fromByteOffset: end, as: UInt32.self))
    let computed = eventChecksum(of: event.extracting(0..<end))
    guard stored == computed else {
        throw CodecError(
            .checksumMismatch, at: end,
            "event checksum mismatch (stored CRC32 \(String(stored, radix: 16)), computed \(String(computed, radix: 16)))")
    }
}
