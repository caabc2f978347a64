import Common

/// Finds the files that are missing between two consecutive paths. Files of unrelated servers have no such gap.
///
/// A file lists the GTIDs that were executed before it. Without GTIDs of MySQL, only the numbers in the names show a missing file.
struct FileSequence {
    private struct File {
        /// The name without the directory, the number and the ending of a compressed file.
        let stem: Substring
        let number: UInt64
        let serverID: UInt32
    }

    /// The last file; nil if its name has no number.
    private var file: File?
    /// The GTIDs that the last file lists or contains; empty if its last transaction has none.
    private var executed: GTIDSet = GTIDSet()
    /// The place of the current file's PREVIOUS_GTIDS. A relay log may have its source's, too.
    private var listOffset: UInt64 = 0
    /// The GTIDs up to the first one that was read. A copy that was made by GTIDs lacks the earlier transactions of its first file.
    private var earlier: GTIDSet = GTIDSet()

    /// Takes a complete transaction.
    mutating func take(_ gtid: GTID?) {
        guard let gtid else { return executed = GTIDSet() }
        if earlier.isEmpty { earlier.insert(source: gtid.source, tag: gtid.tag, range: 1...gtid.number) }
        executed.insert(gtid)
    }

    /// Takes the current event, which is outside of a transaction.
    ///
    /// - Returns: what is missing before the current file, as a phrase; nil if the event does not show a gap.
    mutating func take(_ header: EventHeader, in events: EventStream) throws(RowChangeError) -> String? {
        if events.position.format == nil {
            listOffset = events.nextPosition.offset
            let last = file
            file = events.path.split(separator: "/").last?.wholeMatch(of: /(.*)\.([0-9]+)(?:\.[a-z]+)?/).flatMap { match in
                UInt64(match.2).map { File(stem: match.1, number: $0, serverID: header.serverID) }
            }
            guard executed.isEmpty, let last, let file, file.stem == last.stem, file.serverID == last.serverID else { return nil }
            return file.number > last.number && file.number - last.number > 1 ? "those after number \(last.number)" : nil
        }
        guard header.type == .previousGTIDs, events.position.offset == listOffset else { return nil }
        let previous = try events.decode { (event) throws(CodecError) in
            try PreviousGTIDsEvent(decoding: event, checksum: events.checksum).gtidSet()
        }
        defer { executed = previous }
        let missing = previous.subtracting(executed).subtracting(earlier)
        return executed.isEmpty || missing.isEmpty || !executed.isSubset(of: previous) ? nil : "those with \(missing)"
    }
}
