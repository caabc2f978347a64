import BinlogInput
import Common

/// Compares a long string by its CRC-32. Repeating the string would double the size of the script and the time to run it.
///
/// The bytes are reversed first. Otherwise all values of one length that end with their own CRC-32 would be equal.
enum ValueChecksum {
    /// Shorter values are written out, so that a person can read them.
    static let minBytes: Int = 128
    private static let partBytes = 4096

    /// Whether the bytes of a column's values in the binlog are those that the server returns.
    static func applies(to column: TableMapEvent.Column) -> Bool {
        [.varchar, .varString, .tinyBlob, .blob, .mediumBlob, .longBlob].contains(column.type)
    }

    /// The text before the checksum.
    ///
    /// - Parameter name: The column's name in backticks.
    static func label(_ name: [UInt8]) -> [UInt8] { Array("CRC32(REVERSE(CAST(".utf8) + name + Array(" AS BINARY)))<=>".utf8) }

    static func checksum(of bytes: UnsafeRawBufferPointer) -> UInt32 {
        guard let source = bytes.baseAddress else { return 0 }
        return withUnsafeTemporaryAllocation(byteCount: min(bytes.count, partBytes), alignment: 8) { part in
            guard let target = part.baseAddress else { return 0 }
            var (crc, end): (UInt32, Int) = (0, bytes.count)
            while end > 0 {
                let count = min(end, part.count)
                var done = 0
                while done &+ 8 <= count {
                    let word = source.loadUnaligned(fromByteOffset: end &- done &- 8, as: UInt64.self)
                    target.storeBytes(of: word.byteSwapped, toByteOffset: done, as: UInt64.self)
                    done &+= 8
                }
                for index in done..<count { part[index] = bytes[end - 1 - index] }
                crc = CRC32.checksum(of: UnsafeRawBufferPointer(start: target, count: count).bytes, continuing: crc)
                end -= count
            }
            return crc
        }
    }
}
