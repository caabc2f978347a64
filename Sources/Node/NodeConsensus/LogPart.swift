import Common
import LogFormat
import LogStore

/// The facts about one segment of the log or the archive that decide whether retention may purge it.
package struct LogPart: Hashable, Sendable {
    package var firstIndex: UInt64
    package var byteCount: UInt64
    fileprivate let executed: CompactGTIDSet
    /// ``LogState/segmentBeganAt`` of the segment.
    package var beganAt: UInt64

    package init(firstIndex: UInt64, byteCount: UInt64, executedBefore: GTIDSet, beganAt: UInt64 = 0) {
        self.firstIndex = firstIndex
        self.byteCount = byteCount
        executed = CompactGTIDSet(executedBefore)
        self.beganAt = beganAt
    }

    /// All transactions before its first event.
    package var executedBefore: GTIDSet { executed.whole }
}

/// How many segments each rule allows to purge. Only whole segments at the beginning of the log are purged, and never the last one.
extension [LogPart] {
    /// - Parameter limit: segments are purged while the log is larger than this, in bytes.
    package func excess(beyondBytes limit: UInt64) -> Int {
        var left = reduce(0) { $0 + $1.byteCount }
        return dropLast().prefix { part in
            defer { left -= part.byteCount }
            return left > limit
        }.count
    }

    /// Counts the segments whose last event arrived more than `age` seconds ago. That time is not stored, so the
    /// later time at which the next segment began is used.
    ///
    /// The times come from the clocks of different leaders, and a clock may have been wrong. A time is ignored if it is in the future, or
    /// before the time of an earlier segment. The next possible time is taken instead. So a segment may be kept for too long, but is never
    /// purged too early. The times in the events cannot be used, because clients can set them (`SET TIMESTAMP`).
    ///
    /// `now` is in seconds since 1970. If the next segment has no time, as in a log of release 0.1.0, `fileTime` gives the time at which a
    /// segment's file was last written. A copied file is newer than its events, which only delays the purge until a later segment expires.
    package func expired(olderThan age: UInt64, at now: UInt64, fileTime: (LogPart) -> UInt64?) -> Int {
        var earliest: UInt64 = 0
        for (place, part) in dropLast().enumerated() {
            if part.beganAt <= now { earliest = Swift.max(earliest, part.beganAt) }
            var end = self[(place + 1)...].first { $0.beganAt > 0 && $0.beganAt >= earliest && $0.beganAt <= now }?.beganAt
            if self[place + 1].beganAt == 0, let written = fileTime(part), written >= earliest { end = Swift.min(end ?? written, written) }
            guard let end, end <= now, now - end > age else { return place }
            earliest = end
        }
        return dropLast().count
    }

    /// - Parameter set: segments are purged if all of their transactions are in this set.
    package func covered(by set: GTIDSet) -> Int {
        zip(self, dropFirst()).prefix { part, next in next.executed.subtracting(part.executed).isSubset(of: set) }.count
    }
}

extension LogPart {
    package init(_ segment: Segment) {
        firstIndex = segment.firstIndex
        byteCount = segment.byteCount
        executed = segment.executedBefore
        beganAt = Self.possibleTime(segment.beganAt, formatDescription: segment.formatDescription)
    }

    /// - Parameter state: what the segment's first entry carries.
    package init(after state: LogState, byteCount: UInt64) {
        self.init(
            firstIndex: state.index + 1, byteCount: byteCount, executedBefore: state.executed,
            beganAt: Self.possibleTime(state.segmentBeganAt, formatDescription: state.formatDescription))
    }

    /// No event can arrive before the upstream has begun its file. An earlier time comes from a wrong clock, and becomes 0.
    private static func possibleTime(_ time: UInt64, formatDescription: [UInt8]) -> UInt64 {
        let format = try? EventHeader(decoding: formatDescription.span.bytes)
        return time >= UInt64(format?.timestamp ?? 0) ? time : 0
    }
}
