import Common

/// The length of a segment file, and the terms of its entries. It depends only on the log, so the file has the same length on every node.
///
/// A segment entry carries the extent of the segment before it. So recovery does not have to read the earlier files. It knows how long they
/// must be, which terms their entries have, and whether a file between two others is missing.
public struct SegmentExtent: Hashable, Sendable {
    /// Index of the segment entry that begins the file; 0 before the first.
    public var firstIndex: UInt64 = 0
    /// Bytes of the file, from its magic number to the end of its last entry.
    public var byteCount: UInt64 = 0
    /// The first entry of each term in this file. The first one is the segment entry.
    public var termRuns: [TermRun] = []

    public init() {}

    init(firstIndex: UInt64, byteCount: UInt64, term: UInt64) {
        self.firstIndex = firstIndex
        self.byteCount = byteCount
        termRuns = [TermRun(firstIndex: firstIndex, term: term)]
    }

    mutating func append(_ header: EntryHeader, checksum: ChecksumAlgorithm) {
        byteCount &+= header.storedByteCount(checksum: checksum)
        if termRuns.last?.term != header.term { termRuns.append(TermRun(firstIndex: header.index, term: header.term)) }
    }
}

extension LogState {
    /// The term of the entry before a log that begins with this state; empty for a cluster's first entry.
    public var termRunsBefore: [TermRun] { index > 0 ? [TermRun(firstIndex: index, term: term)] : [] }
}

/// Entries of one term that follow each other.
public struct TermRun: Hashable, Sendable {
    public var firstIndex: UInt64
    public var term: UInt64

    public init(firstIndex: UInt64, term: UInt64) {
        self.firstIndex = firstIndex
        self.term = term
    }
}
