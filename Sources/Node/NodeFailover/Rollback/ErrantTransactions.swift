import Common
import MySQLClient
import MySQLWire

/// A server's errant transactions (those that the cluster log lacks), and what its binlog shows about them. The admin API lists them for
/// the operator. They have no row values and no full statements, so a client with a read-only token may see them.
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
    /// The transactions that change rows or definitions.
    package private(set) var changing = GTIDSet()
    package private(set) var listed: [Transaction] = []
    /// When the first and the last of those that were read began.
    private(set) var times: ClosedRange<UInt64>?
    /// The transactions that were read completely.
    private var read = GTIDSet()
    private var current: Transaction?
    private var checksum = ChecksumAlgorithm.none

    init(_ gtids: GTIDSet) { self.gtids = gtids }

    /// The transactions that the binlog no longer has, or that were not reached before the timeout. They may change anything.
    package var unread: GTIDSet { gtids.subtracting(read) }

    /// Adds the next event of a binlog dump: the whole event, or its first ``StatementHead/eventBytes``.
    mutating func add(_ event: RawSpan) throws(CodecError) {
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
            addPart(statement.kind, changesData: !statement.isHarmless)
        case .tableMap:
            let table = try? TableMapEvent(decoding: event, checksum: checksum)
            addPart(table.map { "rows of \($0.database).\($0.table)" }, changesData: true)
        case .transactionPayload: addPart("compressed changes", changesData: true)
        default: addPart(nil, changesData: true)
        }
    }

    /// Completes the current transaction. Call this at the end of each file.
    mutating func endTransaction() {
        guard let transaction = current.take() else { return }
        read.insert(transaction.gtid)
        times = min(times?.lowerBound ?? .max, transaction.time)...max(times?.upperBound ?? 0, transaction.time)
        if transaction.changesData { changing.insert(transaction.gtid) }
        if listed.count < Self.maxListed { listed.append(transaction) }
    }

    private mutating func addPart(_ part: String?, changesData: Bool) {
        if changesData { current?.changesData = true }
        guard let part, let parts = current?.parts, parts.count < Self.maxParts, !parts.contains(part) else { return }
        current?.parts.append(part)
    }
}

extension ErrantTransactions {
    /// The subset of `gtids` that changes no data, according to the server's binlog. Throws if the binlog cannot be read completely.
    static func harmless(among gtids: GTIDSet, at target: ServerTarget) throws(ServerTaskError) -> GTIDSet {
        var found = ErrantTransactions(gtids.subtracting(try ServerSession(at: target).gtidSet("gtid_purged")))
        try found.read(at: target)
        guard !target.tools.stopper.isStopped else { throw ServerTaskError(reason: "the reading of its binlog was interrupted") }
        return found.gtids.subtracting(found.changing).subtracting(found.unread)
    }

    /// Reads the transactions from the server, until all are read or the target's stopper interrupts the reading.
    mutating func read(at target: ServerTarget) throws(ServerTaskError) {
        guard !gtids.isEmpty else { return }
        do {
            let binlog = try ServerBinlog(
                at: target.url, password: target.password, wanted: .init(included: gtids), follows: false, stopper: target.tools.stopper)
            try target.checkIdentity(binlog.serverIdentity, at: target.name)
            while !unread.isEmpty, try binlog.nextFile() != nil {
                _ = try binlog.read(Int(BinlogDumpGTIDCommand.firstEventPosition))
                while let event = try binlog.nextEvent() { try add(event.span.bytes) }
                endTransaction()
            }
        } catch {
            guard !target.tools.stopper.isStopped else { return }
            throw ServerTaskError(reason: "its binlog cannot be read: \((error as? ClientError)?.reason ?? "\(error)")")
        }
    }
}
