import Common

/// Where in a segment file the commit times, the GTIDs and the upstream's files are, so that a reader can skip what it does not need.
///
///     for (number, mark) in index.marks.enumerated() where mark.mayHave(since: time, until: nil) {
///         read(from: mark.place, to: index.end(ofMark: number))
///     }
///
/// Commit times are not ordered, so each mark has the lowest and the highest one up to the next mark. An index is only a cache: it follows
/// from the file's entries (``SegmentIndexBuilder``), and is the same on all nodes.
package struct SegmentIndex: Hashable, Sendable {
    /// A place between two entries, and not inside a transaction.
    package struct Place: Hashable, Sendable {
        /// The next entry.
        package var index: UInt64
        /// Where it begins in the segment's file, in bytes.
        package var offset: UInt64
        /// The chain of the entry before.
        package var chain: Chain
        /// The next event's file and position on the upstream, with the upstream's own name.
        package var file: [UInt8]
        package var position: UInt64
        /// The last FORMAT_DESCRIPTION before this place.
        package var formatDescription: [UInt8]
    }

    /// A place, and what is between it and the next mark.
    package struct Mark: Hashable, Sendable {
        package static let maxServerIDs: Int = 32

        package var place: Place
        /// The lowest and the highest commit time, in microseconds since 1970; nil if no transaction begins here. An aborted transaction
        /// counts, because the tools show it.
        package var times: ClosedRange<UInt64>?
        /// The complete transactions. The last mark may lack some if it is not ordinary.
        package var gtids: GTIDSet = GTIDSet()
        /// The servers that wrote the transactions, in the order of their first ones. Complete if the mark is ordinary.
        package var serverIDs: [UInt32] = []
        /// Whether there are only complete transactions that change rows. If not, there may be something that a reader needs for later
        /// transactions, or reports: a statement that defines tables, an XA transaction, a FORMAT_DESCRIPTION, an abort or an unknown event.
        package var isOrdinary: Bool = true

        /// Whether a transaction may have been committed at `since` or later, and before `until`; in microseconds since 1970.
        package func mayHave(since: UInt64?, until: UInt64?) -> Bool {
            guard let times else { return false }
            return times.upperBound >= since ?? 0 && until.map { times.lowerBound < $0 } ?? true
        }
    }

    /// The index of the segment entry.
    package var firstIndex: UInt64
    /// Ascending. The first one is right after the segment entry. Empty if no entry follows that one.
    package var marks: [Mark]
    /// After the last entry that the index covers.
    package var end: Place
    /// Nil if the index is from the archive, from a file of release 0.5.0, or from a file for which they were too many.
    package var parts: [FilePart]?

    /// The lowest and the highest commit time, in microseconds since 1970; nil if there is no transaction.
    package var times: ClosedRange<UInt64>? { marks.reduce(nil) { Self.hull($0, $1.times) } }

    /// Where the part of a mark ends.
    package func end(ofMark number: Int) -> Place { number + 1 < marks.count ? marks[number + 1].place : end }

    /// Whether this is the index of a whole closed segment. The chain shows that it was made from the same entries.
    ///
    /// - Parameter next: the state that the segment entry of the next file carries.
    package func belongs(toSegmentBefore next: LogState) -> Bool {
        firstIndex == next.segment.firstIndex && end.chain == next.chain && end.index == next.index &+ 1
            && end.offset == next.segment.byteCount
    }

    /// What a reader of events must know to begin at a mark. It is enough for ``SegmentVerifier/init(resumingAfter:)``. The members, the
    /// settings, the purge floor and the terms are still those of the segment's beginning.
    ///
    /// - Parameters:
    ///   - number: of a mark; `marks.count` for the end, if the last mark is ordinary.
    ///   - start: the state that the segment entry carries.
    package func state(atMark number: Int, after start: LogState) -> LogState {
        let place = number < marks.count ? marks[number].place : end
        var state = start
        (state.index, state.chain) = (place.index - 1, place.chain)
        (state.file, state.position, state.formatDescription) = (place.file, place.position, place.formatDescription)
        state.segment = SegmentExtent(firstIndex: firstIndex, byteCount: place.offset, term: start.term)
        state.abortedRunIndex = 0
        for mark in marks[..<number] { state.executed.formUnion(mark.gtids) }
        return state
    }

    /// The smallest range that contains both.
    static func hull(_ one: ClosedRange<UInt64>?, _ other: ClosedRange<UInt64>?) -> ClosedRange<UInt64>? {
        guard let one, let other else { return one ?? other }
        return min(one.lowerBound, other.lowerBound)...max(one.upperBound, other.upperBound)
    }
}
