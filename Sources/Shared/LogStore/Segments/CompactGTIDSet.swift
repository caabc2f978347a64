import Common

/// One of many GTID sets, each of which has a little more than the one before it. It stores only what was added to a set that they share.
///
///     let first = CompactGTIDSet(executed)
///     let second = CompactGTIDSet(laterExecuted, after: first)
///
/// A site that is some years old has the UUIDs of many former servers, and only few of them change.
package struct CompactGTIDSet: Sendable {
    let shared: GTIDSet
    /// Has no GTID of `shared`.
    let added: GTIDSet
    /// The ranges in `added` of this set and of the earlier ones with the same `shared`.
    private let addedRanges: Int

    /// - Parameter earlier: any set. Memory is saved if it is a large part of `set`.
    package init(_ set: GTIDSet, after earlier: CompactGTIDSet? = nil) {
        guard let earlier, earlier.shared.isSubset(of: set) else {
            (shared, added, addedRanges) = (set, GTIDSet(), 0)
            return
        }
        // The result of a subtraction has room for all sources of the set, so it is not kept.
        var difference = GTIDSet()
        for entry in set.subtracting(earlier.shared).entries {
            for range in entry.ranges { difference.insert(source: entry.source, tag: entry.tag, range: range) }
        }
        let ranges = earlier.addedRanges + difference.rangeCount
        // The differences grow. Once they have taken as much memory as a whole set, a new one is shared.
        if ranges > earlier.shared.rangeCount {
            (shared, added, addedRanges) = (earlier.shared.union(difference), GTIDSet(), 0)
        } else {
            (shared, added, addedRanges) = (earlier.shared, difference, ranges)
        }
    }

    /// The whole set. This takes time and memory for each of its sources.
    package var whole: GTIDSet { shared.union(added) }

    package func contains(_ gtid: GTID) -> Bool { added.contains(gtid) || shared.contains(gtid) }

    package func isSubset(of other: GTIDSet) -> Bool { added.isSubset(of: other) && shared.isSubset(of: other) }

    /// The GTIDs that are in this set but not in `earlier`.
    package func subtracting(_ earlier: CompactGTIDSet) -> GTIDSet {
        shared == earlier.shared ? added.subtracting(earlier.added) : whole.subtracting(earlier.whole)
    }
}

extension CompactGTIDSet: Hashable {
    package static func == (left: CompactGTIDSet, right: CompactGTIDSet) -> Bool { left.whole == right.whole }

    package func hash(into hasher: inout Hasher) { hasher.combine(whole) }
}

extension GTIDSet {
    fileprivate var rangeCount: Int { entries.reduce(0) { $0 + $1.ranges.count } }
}
