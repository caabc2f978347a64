import LogFormat
import LogStore

/// An entry in a segment file, as ``StoredEntries`` finds it.
struct StoredEntry: Sendable {
    var header: EntryHeader
    var payload: StoredPayload
}

/// The place of an entry's payload on disk. It refers to its segment, so that the bytes can be read even after a purge.
struct StoredPayload: Sendable {
    let segment: Segment
    /// The offset of the payload's first byte in the file.
    let offset: UInt64
    let byteCount: UInt64

    /// Fills `buffer` with the payload from `offset` on. The payload must have that many bytes.
    ///
    /// If the entry is not committed, its bytes may have been replaced since it was found. The payload's checksum shows this.
    func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(LogError) {
        precondition(offset + UInt64(buffer.count) <= byteCount)
        try segment.read(at: self.offset + offset, into: buffer)
    }
}
