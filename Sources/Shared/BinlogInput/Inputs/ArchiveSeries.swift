import Archive
import Common
import LogFormat
import LogStore

/// A segment of an archive: one object, or the pieces of a segment that is not closed.
package struct ArchivedPart {
    package let segment: Segment
    /// The state that the next segment begins with; nil for pieces.
    package let end: LogState?
    let timeIndex: SegmentIndex?
    /// Whether segments before it were left out, after an earlier part was returned.
    package let followsGap: Bool
    /// Opens the same bytes again. An open file holds some megabytes of memory.
    package let reopen: @Sendable () throws(LogError) -> any File

    /// The name of the segment's file on a node. It stays the same when a closed segment replaces the pieces.
    package var fileName: String {
        let digits = String(segment.firstIndex)
        return "\(String(repeating: "0", count: 20 - digits.count))\(digits).binlog"
    }
}

/// Opens the segments of an archive in order. Each continues the chain of the one before it, so a missing object is an error.
package struct ArchiveSeries {
    private let input: ArchiveInput
    private let stopIndex: UInt64
    /// The state after the last closed segment that was returned.
    private var last: LogState?
    private var tails: ArraySlice<ArchivedTail>
    private var isInTails = false

    /// - Parameter readsToEnd: whether segments long after the selected transactions are needed.
    package init(of input: ArchiveInput, readsToEnd: Bool) {
        self.input = input
        stopIndex = readsToEnd ? .max : input.unselectedIndex
        tails = input.end.tails[...]
    }

    /// The next segment; nil after the last one.
    ///
    /// - Throws: `damaged` also at the end, if there are later pieces that cannot be reached, or the first segments were missing.
    package mutating func next() throws(ToolError) -> ArchivedPart? {
        let isFirstTail = !isInTails
        do throws(ArchiveError) {
            if !isInTails, let closed = try nextClosed() {
                last = closed.end
                let (store, name) = (input.end.catalog.archive, closed.name)
                let index = closed.trailer.index.flatMap { $0.belongs(toSegmentBefore: closed.end) ? $0 : nil }
                return ArchivedPart(segment: closed.segment, end: closed.end, timeIndex: index, followsGap: false) { () throws(LogError) in
                    do throws(ArchiveError) { return try store.openFile(name).file } catch { throw error.logError }
                }
            }
        } catch { throw ToolError(error) }
        isInTails = true
        guard let tail = tails.popFirst() else {
            guard let hole = input.missingBeginning ?? input.end.hole else { return nil }
            throw ToolError(hole)
        }
        return ArchivedPart(segment: tail.segment, end: nil, timeIndex: nil, followsGap: isFirstTail && stopIndex < .max) { tail.file }
    }

    private func nextClosed() throws(ArchiveError) -> ArchivedSegment? {
        guard let index = last.map({ $0.index + 1 }) ?? input.firstIndex, index < stopIndex else { return nil }
        guard let last else { return try input.end.catalog.segment(beginningWith: index) }
        return try input.end.catalog.segment(after: last)
    }
}
