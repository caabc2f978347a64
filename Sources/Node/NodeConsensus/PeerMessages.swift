import LogFormat
import LogStore
import Raft

/// A message of `Raft` to another member.
package struct OutgoingMessage: Sendable {
    package var message: Message
    /// For each entry of an append, the entry if it is still in memory; nil if it must be read from the log's files.
    package var entries: [LogEntry?] = []
}

/// A complete message from another member.
///
/// The entries of an append have valid checksums, their indexes follow `previous`, and the chain connects them. The `byteCount` of an entry
/// is that of its payload and ``EntryHeader/fixedByteCount``. `Consensus` decodes the configurations.
package struct IncomingMessage: Sendable {
    var message: Message
    /// The entries of an append, in order; empty for other messages.
    var entries: [LogEntry]

    /// The bytes of the upstream's events in the entries.
    package var eventBytes: UInt64 { entries.reduce(0) { $0 + ($1.header.kind == .events ? $1.header.payloadLength : 0) } }

    package init(message: Message, entries: [LogEntry] = []) {
        self.message = message
        self.entries = entries
    }
}
