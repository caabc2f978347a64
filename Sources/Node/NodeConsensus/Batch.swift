import LogFormat
import LogStore
import NodeBase

/// A contiguous range of the upstream's binlog that becomes one entry: whole transactions, or a chunk of a large one.
package struct Batch: Sendable {
    var chunk: Chunk
    /// Name of the upstream's file that holds the first event, and the event's offset in it.
    var file: [UInt8]
    var position: UInt64
    package var payload: EntryPayload
    /// The FORMAT_DESCRIPTION in this batch, if earlier events cannot be in the same segment. The log then begins a new segment with it.
    var newFormat: [UInt8]?
    /// Whether the format begins an epoch: from here on, the events come from other binlog files, even if their names are the same.
    package var beginsEpoch: Bool

    package init(chunk: Chunk, file: [UInt8], position: UInt64, payload: EntryPayload, newFormat: [UInt8]? = nil, beginsEpoch: Bool = false)
    {
        self.chunk = chunk
        self.file = file
        self.position = position
        self.payload = payload
        self.newFormat = newFormat
        self.beginsEpoch = beginsEpoch
    }

    package var byteCount: Int { Int(payload.byteCount) }
    /// Where the last event ends in the upstream's file.
    package var end: UpstreamPosition { UpstreamPosition(file: file, offset: position + UInt64(byteCount)) }
}
