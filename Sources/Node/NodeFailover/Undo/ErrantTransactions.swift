import Common
import MySQLClient
import MySQLWire
import NodeBase

/// The transactions that only one server has, and what its binary log shows about them. It has no values of rows or statements, so it can be shown
/// to a client that may only read.
package struct ErrantTransactions: Sendable {
    package struct Transaction: Hashable, Sendable {
        package var gtid: GTID
        /// When it began: seconds since 1970.
        package var time: UInt64
        package var changesData = false
        /// The first words of its statements, and the tables whose rows it changes. At most ``maxParts``.
        package var parts: [String] = []
    }

    /// The most transactions that are listed one by one.
    package static let maxListed = 100
    private static let maxParts = 5

    package let gtids: GTIDSet
    /// Those that change rows or definitions.
    package private(set) var changing = GTIDSet()
    package private(set) var listed: [Transaction] = []
    /// Those that were read to their end.
    private var read = GTIDSet()
    private var current: Transaction?
    private var checksum = ChecksumAlgorithm.none

    init(_ gtids: GTIDSet) { self.gtids = gtids }

    /// Those that the binary log no longer has, or for which there was no time. They may change anything.
    package var unread: GTIDSet { gtids.subtracting(read) }

    /// Takes in the next event of a dump.
    ///
    /// - Parameter event: the whole event, or its first ``StatementHead/eventBytes``.
    mutating func take(_ event: RawSpan) throws(CodecError) {
        let header = try EventHeader(decoding: event)
        switch header.type {
        case .formatDescription: checksum = try FormatDescriptionEvent(decoding: event).checksum ?? .none
        case .previousGTIDs, .rotate, .stop, .xid, .ignorable, .rowsQuery: break
        case .gtid, .gtidTagged, .anonymousGTID:
            endTransaction()
            guard let gtid = try GTIDEvent(decoding: event, checksum: checksum).gtid, gtids.contains(gtid) else { return }
            current = Transaction(gtid: gtid, time: UInt64(header.timestamp))
        case .query:
            guard let statement = try StatementHead(of: event, checksum: checksum) else { return }
            note(statement.kind, changesData: !statement.isHarmless)
        case .tableMap:
            let table = try? TableMapEvent(decoding: event, checksum: checksum)
            note(table.map { "rows of \($0.database).\($0.table)" }, changesData: true)
        case .transactionPayload: note("compressed changes", changesData: true)
        default: note(nil, changesData: true)
        }
    }

    /// The last event was the end of a transaction.
    mutating func endTransaction() {
        guard let transaction = current.take() else { return }
        read.insert(transaction.gtid)
        if transaction.changesData { changing.insert(transaction.gtid) }
        if listed.count < Self.maxListed { listed.append(transaction) }
    }

    private mutating func note(_ part: String?, changesData: Bool) {
        if changesData { current?.changesData = true }
        guard let part, let parts = current?.parts, parts.count < Self.maxParts, !parts.contains(part) else { return }
        current?.parts.append(part)
    }
}

extension ErrantTransactions {
    /// Those of a server's transactions that its binary log shows to change no data.
    ///
    /// - Throws: ``ServerTaskError`` if the binary log cannot be read to their end.
    static func harmless(among gtids: GTIDSet, at target: ServerTarget) throws(ServerTaskError) -> GTIDSet {
        var found = ErrantTransactions(gtids.subtracting(try ServerSession(at: target).gtidSet("gtid_purged")))
        try found.read(at: target)
        guard !target.tools.stopper.isStopped else { throw ServerTaskError(reason: "the reading of its binlog was interrupted") }
        return found.gtids.subtracting(found.changing).subtracting(found.unread)
    }

    /// Reads the transactions from the server, until the target's stopper ends that.
    ///
    /// - Throws: ``ServerTaskError`` if the binary log cannot be read.
    mutating func read(at target: ServerTarget) throws(ServerTaskError) {
        guard !gtids.isEmpty else { return }
        do {
            let binlog = try ServerBinlog(
                at: target.url, password: target.password, wanted: .init(included: gtids), follows: false, stopper: target.tools.stopper)
            try target.checkIdentity(binlog.serverIdentity, at: target.name)
            while !unread.isEmpty, try binlog.nextFile() != nil {
                _ = try binlog.read(Int(BinlogDumpGTIDCommand.firstEventPosition))
                while let event = try binlog.nextEvent() { try take(event.span.bytes) }
                endTransaction()
            }
        } catch {
            guard !target.tools.stopper.isStopped else { return }
            throw ServerTaskError(reason: "its binlog cannot be read: \((error as? ClientError)?.reason ?? "\(error)")")
        }
    }
}
