import LogFormat

/// The required contents of a segment file that another one follows. The next file's segment entry names them, so that any member's copy of
/// the file can be checked.
package struct ClosedSegment: Sendable {
    /// The state that the next file begins with: the log's after this file's last entry.
    package let end: LogState

    /// - Parameter next: the state that the segment entry of the next file carries.
    package init(before next: LogState) { end = next }

    /// Index of the segment entry that the file begins with.
    package var firstIndex: UInt64 { end.segment.firstIndex }
    package var lastIndex: UInt64 { end.index }
    package var byteCount: UInt64 { end.segment.byteCount }

    /// Whether a file is this segment, if a ``SegmentVerifier`` has this state at its end.
    package func ends(with state: LogState) -> Bool {
        // The chain covers every header, and with it every payload.
        state.index == end.index && state.term == end.term && state.chain == end.chain && state.segment == end.segment
    }
}

extension SegmentCatalog {
    /// The segment that begins with entry `index`, and its required contents; nil if there is no such segment, or it is the last one.
    package func closedSegment(at index: UInt64) -> (segment: Segment, contents: ClosedSegment)? {
        let segments = segments()
        guard let place = segments.firstIndex(where: { $0.firstIndex == index }), place + 1 < segments.count else { return nil }
        let contents = ClosedSegment(before: segments[place + 1].startState)
        return contents.firstIndex == index ? (segments[place], contents) : nil
    }
}
