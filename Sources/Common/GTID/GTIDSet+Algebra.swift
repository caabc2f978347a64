extension GTIDSet {
    /// Adds all GTIDs of `other`. The time is linear in the ranges of the sources in `other`. GTIDs that this set already has cause no copy.
    public mutating func formUnion(_ other: GTIDSet) {
        addMissingEntries(of: other)
        var index = 0
        for entry in other.entries {
            index = firstIndex(notBefore: entry.tsid, from: index)
            entries[index].ranges.formUnion(entry.ranges)
        }
    }

    public func union(_ other: GTIDSet) -> GTIDSet {
        var union = self
        union.formUnion(other)
        return union
    }

    /// Removes all GTIDs of `other`: `GTID_SUBTRACT(self, other)`.
    public mutating func subtract(_ other: GTIDSet) {
        self = subtracting(other)
    }

    /// The GTIDs that are in this set but not in `other`: `GTID_SUBTRACT(self, other)`.
    public func subtracting(_ other: GTIDSet) -> GTIDSet {
        var difference: [Entry] = []
        difference.reserveCapacity(entries.count)
        var right = 0
        for entry in entries {
            right = other.firstIndex(notBefore: entry.tsid, from: right)
            guard right < other.entries.count, other.entries[right].tsid == entry.tsid else {
                difference.append(entry)
                continue
            }
            let ranges = entry.ranges.subtracting(other.entries[right].ranges)
            if !ranges.isEmpty { difference.append(Entry(tsid: entry.tsid, ranges: ranges)) }
        }
        return GTIDSet(entries: difference)
    }

    public func intersection(_ other: GTIDSet) -> GTIDSet {
        var common: [Entry] = []
        var right = 0
        for entry in entries {
            right = other.firstIndex(notBefore: entry.tsid, from: right)
            guard right < other.entries.count, other.entries[right].tsid == entry.tsid else { continue }
            let ranges = entry.ranges.intersection(other.entries[right].ranges)
            if !ranges.isEmpty { common.append(Entry(tsid: entry.tsid, ranges: ranges)) }
        }
        return GTIDSet(entries: common)
    }

    /// Whether all GTIDs of this set are also in `other`: `GTID_SUBSET(self, other)`.
    public func isSubset(of other: GTIDSet) -> Bool {
        var right = 0
        for entry in entries {
            right = other.firstIndex(notBefore: entry.tsid, from: right)
            guard right < other.entries.count, other.entries[right].tsid == entry.tsid,
                entry.ranges.isSubset(of: other.entries[right].ranges)
            else { return false }
        }
        return true
    }

    /// Adds the entries of `other` whose source and tag are not in this set. Existing entries do not change.
    private mutating func addMissingEntries(of other: GTIDSet) {
        var merged: [Entry] = []
        var copied = 0
        for entry in other.entries {
            let index = firstIndex(notBefore: entry.tsid, from: copied)
            if index < entries.count, entries[index].tsid == entry.tsid { continue }
            if merged.isEmpty { merged.reserveCapacity(entries.count + other.entries.count) }
            merged += entries[copied..<index]
            merged.append(entry)
            copied = index
        }
        if merged.isEmpty { return }
        merged += entries[copied...]
        entries = merged
    }
}

extension GTIDSet {
    /// The ranges that have no GTID of the other set.
    package func ranges(disjointFrom other: GTIDSet) -> GTIDSet {
        var result = GTIDSet()
        for entry in entries {
            for range in entry.ranges.ranges(disjointFrom: other.ranges(source: entry.source, tag: entry.tag) ?? GTIDRanges()) {
                result.insert(source: entry.source, tag: entry.tag, range: range)
            }
        }
        return result
    }

    /// The GTIDs of this set that `other` lacks, although it has a higher number of the same source.
    package func holes(in other: GTIDSet) -> GTIDSet {
        var result = GTIDSet()
        for entry in subtracting(other).entries {
            let last = other.lastNumber(source: entry.source, tag: entry.tag) ?? 0
            for range in entry.ranges where range.upperBound < last { result.insert(source: entry.source, tag: entry.tag, range: range) }
        }
        return result
    }
}
