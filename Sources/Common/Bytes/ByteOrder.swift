/// Up to eight bytes as an integer, the first the lowest.
@inlinable @inline(__always)
package func littleEndian(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
    guard let start = bytes.baseAddress, bytes.count > 0 else { return 0 }
    return bytes.count >= 8 ? UInt64(littleEndian: start.loadUnaligned(as: UInt64.self)) : littleEndian(start, below8: bytes.count)
}

/// 1 to 7 bytes as an integer, the first the lowest. They are read in pieces that may overlap, so that no byte after them is read.
@inlinable @inline(__always)
func littleEndian(_ start: UnsafeRawPointer, below8 count: Int) -> UInt64 {
    if count >= 4 {
        let low = UInt64(UInt32(littleEndian: start.loadUnaligned(as: UInt32.self)))
        let high = UInt64(UInt32(littleEndian: start.loadUnaligned(fromByteOffset: count &- 4, as: UInt32.self)))
        return low | high &<< UInt64(truncatingIfNeeded: 8 &* (count &- 4))
    }
    let (middle, last) = (count &>> 1, count &- 1)
    return UInt64(start.load(as: UInt8.self))
        | UInt64(start.load(fromByteOffset: middle, as: UInt8.self)) &<< UInt64(truncatingIfNeeded: 8 &* middle)
        | UInt64(start.load(fromByteOffset: last, as: UInt8.self)) &<< UInt64(truncatingIfNeeded: 8 &* last)
}

/// Up to eight bytes as an integer, the first the highest.
@inlinable @inline(__always)
package func bigEndian(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
    let unused = UInt64(truncatingIfNeeded: 8 &* (8 &- min(8, bytes.count)))
    return littleEndian(bytes).byteSwapped >> unused
}
