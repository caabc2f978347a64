import Common
import LogFormat

/// A place in the upstream's binlog files: a file's name and a 64-bit offset in it.
///
/// Other modules make, move and compare it for each event, so those functions are inlinable.
@usableFromInline
package struct UpstreamPosition: Hashable, Sendable {
    @usableFromInline package var file: [UInt8]
    @usableFromInline package var offset: UInt64

    @inlinable
    package init(file: [UInt8], offset: UInt64) {
        self.file = file
        self.offset = offset
    }

    /// Whether this place is at or after `other` in the order in which a server writes its files.
    ///
    /// The file names of one server differ in the number after the last dot. If the base names differ, an administrator has renamed the files, and
    /// this place counts as the later one. Names that begin with an epoch (``ServedNames``) are ordered by the epoch first. The suffix
    /// of a ``FileNumbering`` does not make another base name.
    @inlinable
    package func isAtOrAfter(_ other: UpstreamPosition) -> Bool {
        file == other.file ? offset >= other.offset : isInLaterFile(than: other)
    }

    /// ``isAtOrAfter(_:)`` for a place in another file.
    @usableFromInline
    func isInLaterFile(than other: UpstreamPosition) -> Bool {
        let (epoch, otherEpoch) = (ServedNames.epoch(of: file), ServedNames.epoch(of: other.file))
        guard epoch == otherEpoch else { return epoch > otherEpoch }
        guard let mine = BinlogName(file), let theirs = BinlogName(other.file), mine.stem == theirs.stem else { return true }
        return (mine.number, mine.base.count) > (theirs.number, theirs.base.count)
    }

    /// Whether the file names show which of the two places comes first.
    package func isComparable(to other: UpstreamPosition) -> Bool {
        if file == other.file || ServedNames.epoch(of: file) != ServedNames.epoch(of: other.file) { return true }
        guard let mine = BinlogName(file), let theirs = BinlogName(other.file) else { return false }
        return mine.stem == theirs.stem
    }

    /// The names of the files that a server writes after one of its files, up to another one.
    ///
    /// - Parameter limit: if there are more files, or the names do not show their order, only the last name is returned.
    package static func files(after first: [UInt8], through last: [UInt8], atMost limit: UInt64) -> [[UInt8]] {
        guard let from = BinlogName(first), let to = BinlogName(last), from.base.elementsEqual(to.base), from.number < to.number,
            to.number - from.number <= limit
        else { return [last] }
        let digits = first.count - from.base.count - 1
        return (from.number + 1...to.number).map { number in
            let text = String(number)
            let zeros = Array(repeating: UInt8(ascii: "0"), count: max(0, digits - text.utf8.count))
            return from.base + [UInt8(ascii: ".")] + zeros + text.utf8
        }
    }

    /// Whether this place is in the file that a server writes after one of its files.
    package func isInNextFile(after file: [UInt8]) -> Bool {
        guard let mine = BinlogName(self.file), let theirs = BinlogName(file), mine.base.elementsEqual(theirs.base) else { return false }
        return mine.number > 0 && mine.number - 1 == theirs.number
    }

    /// Moves to the beginning of an event. Only the low 32 bits of the event's end are known, so this is the nearest place that fits them and is not
    /// before the current one.
    @inlinable
    package mutating func advance(toStartOf eventLength: UInt32, endingAt end32: UInt32) {
        offset = EventHeader.start(ofLength: eventLength, endingAt: end32, notBefore: offset)
    }
}
