import LogFormat

/// The beginning of a segment file, read and checked: the binlog header and the segment entry.
struct SegmentBeginning {
    let segment: Segment
    /// The log's state after the segment entry.
    let state: LogState
    let header: EntryHeader
    let durableMark: UInt64
    /// Bytes in the file when it was opened, whole entries or not.
    let fileBytes: UInt64

    /// - Parameter neighbour: a segment with a similar state, with which this one shares memory.
    init(opening path: String, firstIndex: UInt64, _ files: SegmentFiles, neighbour: Segment? = nil) throws(SegmentFailure) {
        let file: any File
        do throws(LogError) { file = try files.open(path) } catch { throw SegmentFailure(error) }
        try self.init(file, firstIndex: firstIndex, neighbour: neighbour)
    }

    init(_ file: any File, firstIndex: UInt64, neighbour: Segment? = nil) throws(SegmentFailure) {
        let path = file.path
        do throws(LogError) { fileBytes = try file.size() } catch { throw SegmentFailure(error) }
        var entries = VerifiedEntries(file)
        // An empty file, or one that ends before its first entry does, makes this throw.
        guard try entries.next(), let entry = entries.verifier.entry, let startState = entries.verifier.startState,
            let state = entries.verifier.state
        else { preconditionFailure("a file without an entry was not refused") }
        header = entry.header
        durableMark = entry.durableMark ?? 0
        self.state = state
        guard header.index == firstIndex else {
            let reason = "expected entry \(firstIndex), according to the file name"
            throw SegmentFailure(
                SegmentFlaw(.contradiction, at: entries.verifier.entryOffset, index: header.index, reason), in: path)
        }
        segment = Segment(
            firstIndex: firstIndex, path: path, startState: startState, firstEntryOffset: entries.verifier.entryOffset,
            byteCount: fileBytes, file: file, neighbour: neighbour)
    }
}
