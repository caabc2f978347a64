import BinlogReader
import Common
import LogFormat

/// How far some binlog files reach. A server that has executed more has changes that these files do not show.
package struct LogReach {
    /// An event by which a file can be recognised on its server, whatever name its copy has.
    package struct Landmark {
        /// The header of the file's FORMAT_DESCRIPTION event.
        package let format: EventHeader
        /// The header of the event.
        package let header: EventHeader
        /// The file's path.
        package let path: String
    }

    private let filter: TransactionFilter
    /// The complete transactions of the files, and all that were executed before the first selected one.
    package private(set) var gtids = GTIDSet()
    /// Those that the filter may select.
    package private(set) var selected = GTIDSet()
    /// The transactions after the first selected one that are missing between two files.
    package private(set) var skipped = GTIDSet()
    /// The last transaction of each domain of MariaDB.
    package private(set) var position = MariaDBGTIDPosition()
    /// Whether transactions of MariaDB are missing between two files, after the first selected one.
    package private(set) var skipsMariaDB = false
    /// Nil if no transaction is selected, or if the index of a segment has shown them all.
    package private(set) var firstSelected: TransactionHead?
    /// The GTID of the first selected transaction; nil if it has none, or if an earlier one may be selected that was not read.
    package private(set) var opening: GTID?
    /// The last complete transaction, and its last event.
    package private(set) var last: (head: TransactionHead, end: Landmark)?
    /// A relay log does not list all that was executed before it.
    package private(set) var hasRelayLog = false
    private var open: TransactionHead?
    private var format: EventHeader?

    package init(selecting filter: TransactionFilter) { self.filter = filter }

    /// Whether the filter may select a transaction of the files.
    package var hasSelected: Bool { firstSelected != nil || !selected.isEmpty }

    /// Takes the transactions that were executed before a file.
    mutating func take(previous: GTIDSet) {
        if hasSelected { skipped.formUnion(previous.subtracting(gtids)) } else { gtids.formUnion(previous) }
    }

    /// Takes transactions that are known not to matter.
    mutating func take(omitted: GTIDSet) { gtids.formUnion(omitted) }

    /// Takes transactions that are not read.
    mutating func take(_ mark: SegmentIndex.Mark) {
        gtids.formUnion(mark.gtids)
        guard mark.mayHave(since: filter.since, until: filter.until) else { return }
        selected.formUnion(filter.included?.intersection(mark.gtids) ?? mark.gtids)
    }

    /// Takes the event that the reader is at.
    mutating func take(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) {
        let checksum = walk.reader.checksum
        if header.flags.contains(.relayLog) { hasRelayLog = true }
        switch header.type {
        case .formatDescription: format = header
        case .previousGTIDs where walk.entry == nil:
            try walk.loadWhole()
            take(previous: try PreviousGTIDsEvent(decoding: walk.reader.head, checksum: checksum).gtidSet())
        case .gtidList:
            try walk.loadWhole()
            for gtid in try GTIDListEvent(decoding: walk.reader.head, checksum: checksum).position.gtids where !position.includes(gtid) {
                if hasSelected { skipsMariaDB = true }
                position.advance(to: gtid)
            }
        default: break
        }
        let action = try walk.advance(header)
        if let head = try walk.begunTransaction(header, action) { open = head }
        // In a relay log, a transaction may have begun in the file before.
        guard action == .ends || action == .whole || header.type == .xid, let head = open, let format else { return }
        open = nil
        last = (head, Landmark(format: format, header: header, path: walk.reader.path))
        if let gtid = head.gtid { gtids.insert(gtid) }
        if let gtid = head.mariaDBGTID { position.advance(to: gtid) }
        guard filter.wants(head) else { return }
        // A copy that was made by GTIDs lacks the earlier transactions of its first file.
        if !hasSelected, let gtid = head.gtid {
            gtids.insert(source: gtid.source, tag: gtid.tag, range: 1...gtid.number)
            opening = gtid
        }
        if let gtid = head.gtid { selected.insert(gtid) }
        if firstSelected == nil { firstSelected = head }
    }
}
