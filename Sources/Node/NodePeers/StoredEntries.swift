import LogFormat
import LogStore

/// Reads entries from disk, mostly in order. It keeps a cursor, so that the next entry needs no search.
///
///     var stored = StoredEntries(catalog: log.catalog)
///     let entry = try stored.entry(at: 812, term: 3)
///     try entry.payload.read(at: 0, into: buffer)
///
/// For another entry, it reads headers from the nearest remembered place, or from the beginning of the segment. ``approach(_:steps:)`` does
/// this in parts.
struct StoredEntries: ~Copyable {
    /// How many entries are between two remembered places.
    private static let markDistance: UInt64 = 256

    private let catalog: SegmentCatalog
    private var cursor: SegmentReader?
    /// Places in the cursor's segment from which the search can begin, in ascending order.
    private var marks: [(index: UInt64, offset: UInt64)] = []
    /// The next entry at the cursor.
    private var nextIndex: UInt64 = 0

    init(catalog: SegmentCatalog) { self.catalog = catalog }

    /// The entry at `index`, if it was written in `term`.
    ///
    /// - Throws: ``LogError`` if the log does not have this entry any more, or if it cannot be read.
    mutating func entry(at index: UInt64, term: UInt64) throws -> StoredEntry {
        if let entry = try? read(index), entry.header.term == term { return entry }
        // The entries in the cursor's buffer, or at the remembered places, may have been replaced.
        forget()
        let entry = try read(index)
        guard entry.header.term == term else {
            throw LogError(
                .io, file: entry.payload.segment.path, index: index, "the entry has term \(entry.header.term) instead of \(term)")
        }
        return entry
    }

    /// Moves the cursor past at most `steps` entries towards this one. Returns whether ``entry(at:term:)`` now finds it without a search.
    mutating func approach(_ index: UInt64, steps: Int) throws -> Bool {
        try place(before: index)
        var left = steps
        while nextIndex < index {
            if left == 0 { return false }
            left -= 1
            _ = try step()
        }
        return true
    }

    private mutating func read(_ index: UInt64) throws -> StoredEntry {
        while try !approach(index, steps: .max) {}
        let entry = try step()
        guard entry.header.index == index else { throw missing(index) }
        return entry
    }

    /// Moves the cursor to a place before the entry, from which it can read on.
    private mutating func place(before index: UInt64) throws {
        guard let segment = catalog.segment(holding: index) else { throw missing(index) }
        if cursor?.segment.firstIndex == segment.firstIndex, cursor?.segment === segment {
            if nextIndex == index { return }
            let mark = marks.last { $0.index <= index }
            if nextIndex < index, (mark?.index ?? 0) <= nextIndex { return }
            if let mark { return begin(segment, at: mark.offset, index: mark.index) }
        } else {
            marks = []
        }
        begin(segment, at: segment.firstEntryOffset, index: segment.firstIndex)
    }

    private mutating func begin(_ segment: Segment, at offset: UInt64, index: UInt64) {
        cursor = SegmentReader(segment: segment, at: offset, index: index)
        nextIndex = index
    }

    private mutating func step() throws -> StoredEntry {
        // The term shows whether the header belongs to the right entry, so no limit is needed.
        guard let header = try cursor?.nextEntry(through: .max), let segment = cursor?.segment, let start = cursor?.entryOffset,
            let offset = cursor?.offset
        else { throw missing(nextIndex) }
        nextIndex = header.index &+ 1
        if header.index >= (marks.last?.index ?? 0) + Self.markDistance { marks.append((header.index, start)) }
        return StoredEntry(
            header: header, payload: StoredPayload(segment: segment, offset: offset, byteCount: header.payloadLength))
    }

    /// Closes a file that is purged. Purged files are removed when nothing refers to them. Call this from time to time.
    mutating func releasePurged() { if cursor?.segment.successor != nil { forget() } }

    private mutating func forget() {
        cursor = nil
        marks = []
    }

    private func missing(_ index: UInt64) -> LogError {
        LogError(.io, file: catalog.segment(holding: index)?.path ?? "the log", index: index, "the entry is missing")
    }
}
