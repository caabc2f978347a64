import LogFormat
import Raft

/// What `Raft` knows about an entry with a payload of this size.
package func coreEntry(term: UInt64, payloadBytes: UInt64) -> Entry {
    Entry(term: term, byteCount: Int(payloadBytes) + EntryHeader.fixedByteCount)
}
