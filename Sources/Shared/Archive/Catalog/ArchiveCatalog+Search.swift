import LogFormat
import LogStore

extension ArchiveCatalog {
    /// The most names that a bisection holds.
    private static let bisectedNames = 999
    /// The most segments that ``checkSegments(before:arrivedSince:from:)`` opens.
    private static let maxCheckedSegments = 100

    /// Finds the last segment whose start state meets a condition, by bisection. Each step reads one trailer.
    ///
    /// - Parameter isEarlyEnough: true for the states up to some place of the log, and false after it.
    /// - Returns: nil if there is no segment, or even the first one begins too late. If the result's `end` is early enough, too, it is the last
    ///   segment, and the place is after the catalog.
    /// - Throws: ``ArchiveError`` if the segment that is needed is missing or damaged. Damage in other segments usually does not matter.
    package func lastSegment(whereStart isEarlyEnough: (LogState) -> Bool) throws(ArchiveError) -> ArchivedSegment? {
        do {
            // Old objects may be in a storage class that cannot be read, so the search first goes on after such an object.
            return try lastSegment(whereStart: isEarlyEnough, passingUnreadable: true)
        } catch {
            guard error.isDamage else { throw error }
            return try lastSegment(whereStart: isEarlyEnough, passingUnreadable: false)
        }
    }

    private func lastSegment(whereStart isEarlyEnough: (LogState) -> Bool, passingUnreadable: Bool) throws(ArchiveError) -> ArchivedSegment?
    {
        var catalog = self
        let (passed, failed, page) = try bisect { name throws(ArchiveError) in
            do throws(ArchiveError) {
                let opened = try archive.openFile(name)
                let passes = isEarlyEnough(opened.trailer.contents.end)
                // Only the nearest one on each side of the place is kept.
                catalog.searched.files = catalog.searched.files.filter { ($0.key.firstIndex > name.firstIndex) == passes }
                catalog.searched.files[name] = opened
                return passes
            } catch {
                guard error.isDamage else { throw error }
                return passingUnreadable
            }
        }
        catalog.searched.names = page
        return try catalog.lastSegment(whereStart: isEarlyEnough, between: passed, and: failed)
    }

    private func lastSegment(
        whereStart isEarlyEnough: (LogState) -> Bool, between passed: SegmentName?, and failed: SegmentName?
    ) throws(ArchiveError) -> ArchivedSegment? {
        do throws(ArchiveError) {
            // The last steps follow the chain, because a name alone may be of another history.
            guard var current = if let passed { try segment(beginningWith: passed.firstIndex) } else { try firstSegment() },
                isEarlyEnough(current.segment.startState)
            else { return nil }
            while isEarlyEnough(current.end), let next = try segment(after: current.end) { current = next }
            return current
        } catch {
            // The damage may be before the place.
            guard error.isDamage, let failed else { throw error }
            let later = try segment(beginningWith: failed.firstIndex)
            guard isEarlyEnough(later.segment.startState), !isEarlyEnough(later.end) else { throw error }
            return later
        }
    }

    /// Finds the first segment, in the order of the log, that may have a transaction with a commit time of `time` or later. It reads names, and
    /// opens only that segment and those without transactions directly before it. The times in names are rounded up, so the segment's
    /// transactions may all be up to a second too early.
    ///
    /// A name does not show where its segment ends. So ``checkSegments(before:arrivedSince:from:)`` looks for a missing segment that a later one
    /// with only earlier transactions would hide.
    ///
    /// - Parameters:
    ///   - time: microseconds since 1970.
    ///   - index: the first index of the segment that the search begins with.
    /// - Throws: ``ArchiveError``: `missing` if a segment is missing between the last one with earlier transactions and the result, or the
    ///   end of the recorded segments. It may be the right one.
    package func firstSegment(reaching time: UInt64, from index: UInt64 = 0) throws(ArchiveError) -> ArchivedSegment? {
        // The first index of the first segment that is expected, if it is known.
        var first = index > indexes.lowerBound || isRecorded ? max(index, indexes.lowerBound) : nil
        var (earlier, found): (SegmentName?, SegmentName?) = (nil, nil)
        try forEach(from: index) { object in
            first = first ?? object.name.firstIndex
            guard let seconds = object.name.seconds else { return true }
            if seconds.upperBound * 1_000_000 >= time { found = object.name } else { earlier = object.name }
            return found == nil
        }
        guard let first else { return nil }
        guard let found else {
            guard isRecorded, first < indexes.upperBound else { return nil }
            // This throws if one of the last segments is missing.
            var last = try segment(beginningWith: earlier?.firstIndex ?? first)
            while let next = try segment(after: last.end) { last = next }
            try checkSegments(before: last.segment.startState, arrivedSince: time, from: first)
            return nil
        }
        let result = try segment(beginningWith: found.firstIndex)
        let expected = earlier.map { $0.firstIndex + 1 } ?? first
        var later = result
        while case let before = later.segment.startState.segment.firstIndex, before >= expected, before < later.name.firstIndex {
            later = try segment(beginningWith: before)
        }
        try checkSegments(before: later.segment.startState, arrivedSince: time, from: first)
        return result
    }

    /// Follows the log backwards through the segments that were closed at a time or later. Only these can have a transaction that was committed
    /// then, also if the commit times are out of order. Usually there is none. It ends at an object that cannot be read, whose name has its times.
    ///
    /// - Parameters:
    ///   - start: the state that a segment begins with.
    ///   - time: microseconds since 1970.
    ///   - first: the first index of the first segment that counts.
    /// - Throws: ``ArchiveError``: `missing` if one of them has no object.
    package func checkSegments(before start: LogState, arrivedSince time: UInt64, from first: UInt64) throws(ArchiveError) {
        var start = start
        for _ in 0..<Self.maxCheckedSegments {
            let index = start.segment.firstIndex
            guard start.segmentBeganAt > time / 1_000_000, index >= max(first, 1) else { return }
            guard try !names(at: index).isEmpty else { throw missing(index) }
            do { start = try segment(beginningWith: index).segment.startState } catch {
                guard error.isDamage else { throw error }
                return
            }
        }
    }

    /// The name of the newest segment; nil if there is none.
    package func lastName() throws(ArchiveError) -> SegmentName? { try bisect { _ in true }.passed }

    /// Finds the last name that passes a test and the first one that fails it. The range of indexes is halved until its names fit into a page.
    private func bisect(
        _ passes: (SegmentName) throws(ArchiveError) -> Bool
    ) throws(ArchiveError) -> (passed: SegmentName?, failed: SegmentName?, page: [SegmentName]) {
        var (passed, failed): (SegmentName?, SegmentName?) = (nil, nil)
        var (low, high) = (indexes.lowerBound, indexes.upperBound)
        var page = try list(limit: Self.bisectedNames).map(\.name)
        while page.count >= Self.bisectedNames, let last = page.last {
            // If the end is not known, the steps grow with the indexes that were seen.
            let middle = low + min((high - low) / 2, last.firstIndex)
            let name = try list(middle..<high, limit: 1).first?.name
            if let name, try passes(name) {
                (passed, low) = (name, name.firstIndex + 1)
                page = try list(low..<high, limit: Self.bisectedNames).map(\.name)
            } else {
                (failed, high) = (name ?? failed, middle)
                page.removeAll { $0.firstIndex >= high }
            }
        }
        let position = try page.firstPosition { name throws(ArchiveError) in try !passes(name) }
        return (position > 0 ? page[position - 1] : passed, position < page.count ? page[position] : failed, page)
    }
}
