import Archive
import BinlogReader
import Common
import LogFormat
import LogStore

/// Where an input begins whose log had transactions before it.
package struct LogBeginning {
    /// Seconds since 1970. The input has all transactions that were committed after this second.
    private let time: UInt64
    /// The transactions of MySQL before it; empty if they have no GTIDs.
    package let missing: GTIDSet

    /// Asks a server about a file.
    ///
    /// - Parameter name: empty for the oldest one.
    /// - Returns: nil if the log begins there, or if the file cannot be read.
    package init?(of server: BinlogServer, firstFile name: String) {
        guard let head = try? server.head(of: name), let format = head.format,
            !head.previous.isEmpty || !head.state.isEmpty || NumberedName(head.name)?.number ?? 1 > 1
        else { return nil }
        (time, missing) = (UInt64(format.timestamp), head.previous)
    }

    /// Reads the first events of a file, or of a node's data directory.
    ///
    /// - Returns: nil if the log begins there, and for all other inputs.
    package init?(ofLocal input: String) {
        guard [.file, .directory].contains(InputKind(of: input)), InputKind.isReadableTwice(input),
            let path = InputKind.files(of: input)?.first
        else { return nil }
        let base = SegmentBase(of: path)
        guard let (time, previous) = try? Self.read(path, isSegment: base != nil) else { return nil }
        let missing = base?.executed ?? previous
        guard !missing.isEmpty || base == nil && NumberedName(ofFile: path)?.number ?? 1 > 1 else { return nil }
        (self.time, self.missing) = (time, missing)
    }

    /// Reads the first segment of an archive.
    ///
    /// - Returns: nil if the log begins there, or if the segment cannot be read.
    package init?(of archive: ArchiveInput) {
        guard let start = try? (archive.end.catalog.firstSegment()?.segment ?? archive.end.tails.first?.segment)?.startState,
            !start.executed.isEmpty
        else { return nil }
        (time, missing) = (min(archive.firstSecond ?? start.segmentBeganAt, CompactTime.latest), start.executed)
    }

    /// The time of a binlog file is that of its first event. A segment has the first event of a server's file, which is older.
    private static func read(_ path: String, isSegment: Bool) throws -> (time: UInt64, previous: GTIDSet)? {
        var walk = FileWalk(reader: try EventReader(ByteInput(path: path, expands: true)), bounds: nil)
        var time: UInt64?
        while let header = try walk.reader.next() {
            if try walk.place(header) == .entry {
                guard let entry = try walk.entryEvent() else { break }
                walk.enter(entry)
            } else if let head = try walk.begunTransaction(header, walk.advance(header)) {
                return (time ?? head.commitTime / 1_000_000, GTIDSet())
            } else if !isSegment {
                time = time ?? UInt64(header.timestamp)
                if header.type == .previousGTIDs, let time {
                    try walk.loadWhole()
                    return (time, try PreviousGTIDsEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).gtidSet())
                }
            }
            try walk.reader.finish(verifying: false)
        }
        return time.map { ($0, GTIDSet()) }
    }

    /// Whether the input begins before `--since`.
    func isBefore(_ filter: TransactionFilter) -> Bool { time < (filter.since ?? 0) / 1_000_000 }
}
