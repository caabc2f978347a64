import Common
import LogFormat

/// Finds the transactions that have committed rows, in the order of their commits. It reads each one to its end, and decodes no rows.
final class CommitFinder {
    /// A transaction as far as it was read.
    struct Transaction {
        var gtid: String?
        var commitMicroseconds: UInt64
        /// The place of its first event, and the place after its last one.
        var start: EventStream.Position
        var end: EventStream.Position
        /// Whether it is committed by a later transaction. Its rows may then be before those that were returned last.
        fileprivate(set) var isPrepared = false
        /// The parts of a prepared transaction that are in compressed files, by the indexes of these files.
        fileprivate(set) var copies: [Int: FileCopier.Copy] = [:]
        /// Nil without a GTID of MySQL.
        fileprivate var mysqlGTID: GTID?
        fileprivate var hasRows = false
        /// The first reason why its rows are not known.
        fileprivate var problem: RowChangeError?
        /// The XID of its XA START.
        fileprivate var xid: [UInt8]?
        fileprivate var ending = Ending.commit

        fileprivate var name: String { gtid.map { "transaction \($0)" } ?? "a transaction without a GTID" }
    }

    fileprivate enum Ending {
        case commit, prepare, rollback
        /// It is the XA COMMIT or XA ROLLBACK of an earlier transaction.
        case decision(xid: [UInt8], isCommit: Bool)
    }

    /// More than servers can have prepared at once.
    private static let maxPreparedXA = 1 << 16

    private let paths: [String]
    private let events: EventStream
    private let copier = FileCopier()
    private var boundary = TransactionBoundary()
    private var relay = RelayLogState()
    private var sequence: FileSequence = FileSequence()
    /// Nil between transactions.
    private var open: Transaction?
    /// XA transactions that are prepared and not decided, by their XIDs.
    private var prepared: [[UInt8]: Transaction] = [:]
    /// Whether the last event was of a transaction whose beginning was not read.
    private var lacksBeginning = false

    /// - Parameter paths: at least one before ``next()`` is called.
    init(paths: [String]) {
        self.paths = paths
        events = EventStream(paths: paths)
    }

    /// The next transaction; nil after the last one.
    ///
    /// - Throws: After an error that ``RowChangeError/isOfOneTransaction``, the next call continues after that transaction.
    func next() throws(RowChangeError) -> Transaction? {
        while true {
            let header: EventHeader?
            do { header = try events.next() } catch {
                abandon()
                throw error
            }
            if let header {
                if let committed = try take(header) { return committed }
                continue
            }
            if let name = open?.name, !relay.isRelayLog || !events.hasNextFile {
                abandon()
                throw events.error(.incomplete, "the file ends in the middle of \(name)")
            }
            guard events.hasNextFile else { return nil }
            events.moveToNextFile()
            relay.begin(events.path)
        }
    }

    private func abandon() {
        boundary.reset()
        open = nil
    }

    // MARK: - Where transactions begin and end

    /// - Returns: The transaction with rows that the event commits; nil if there is none.
    private func take(_ header: EventHeader) throws(RowChangeError) -> Transaction? {
        guard let action = try action(of: header) else {
            // If a transaction continues in this file, its own events show whether a part is missing.
            guard let missing = try sequence.take(header, in: events), open == nil else { return nil }
            throw events.error(.incomplete, "files are missing before this one (\(missing)); also specify them")
        }
        guard action != .aborts else {
            try interrupt(by: header)
            return nil
        }
        if action == .begins || action == .whole { open = try begin(header) }
        guard var transaction = open else { return nil }
        try judge(header, in: &transaction)
        while let inner = try events.nextInPayload() { try judge(inner, in: &transaction) }
        guard action == .ends || action == .whole else {
            open = transaction
            return nil
        }
        open = nil
        sequence.take(transaction.mysqlGTID)
        transaction.end = events.nextPosition
        return try end(transaction)
    }

    /// The role of an event in its transaction; nil if it is to be skipped.
    private func action(of header: EventHeader) throws(RowChangeError) -> TransactionBoundary.Action? {
        if try events.decode({ StoredHeader.matches(header, head: $0) }) {
            throw events.error(
                .unsupported,
                "the file is a segment of a Kingbus node's log and may contain uncommitted entries; fetch the binlog from the node")
        }
        if header.type == .formatDescription || header.type == .startV3, let format = events.nextPosition.format {
            relay.take(format, header, isFirst: events.position.format == nil)
        }
        let role = try events.decode { (event) throws(CodecError) in
            try relay.role(of: header, head: event, checksum: events.checksum, after: boundary)
        }
        switch role {
        case .outside: return nil
        case .interrupts: return .aborts
        case .lacksBeginning:
            guard !lacksBeginning else { return nil }
            lacksBeginning = true
            throw events.error(.incomplete, "the relay log starts in the middle of a transaction; also specify the previous relay log")
        case .usual, .resumes:
            lacksBeginning = false
            let action = try events.decode { (event) throws(CodecError) in
                try boundary.consume(header, head: event, checksum: events.checksum)
            }
            return action == .outside ? nil : action
        }
    }

    /// Ends the open transaction, which does not continue with the current event. That event is read again.
    private func interrupt(by header: EventHeader) throws(RowChangeError) {
        guard let transaction = open else { return boundary.reset() }
        // After a new connection, a replica of MySQL asks for the whole transaction again.
        let next = try begin(header).gtid
        abandon()
        events.repeatEvent(header)
        if next == nil || next != transaction.gtid { throw events.error(.incomplete, "the rest of \(transaction.name) is missing") }
    }

    private func begin(_ header: EventHeader) throws(RowChangeError) -> Transaction {
        var transaction = Transaction(
            commitMicroseconds: UInt64(header.timestamp) * 1_000_000, start: events.position, end: events.position)
        try events.decode { (event) throws(CodecError) in
            if header.type.opensGroup {
                let group = try GTIDEvent(decoding: event, checksum: events.checksum)
                (transaction.gtid, transaction.mysqlGTID) = (group.gtid?.description, group.gtid)
                transaction.commitMicroseconds = group.commitTime ?? transaction.commitMicroseconds
            } else if header.type == .mariaDBGTID {
                transaction.gtid = try MariaDBGTIDEvent(decoding: event, checksum: events.checksum).gtid.description
                transaction.xid = boundary.xaRun?.xid
            }
        }
        return transaction
    }

    /// - Returns: The transaction with rows that is committed now; nil if there is none.
    private func end(_ last: Transaction) throws(RowChangeError) -> Transaction? {
        var transaction = last
        switch last.ending {
        case .commit: break
        case .rollback: return nil
        case .prepare:
            guard let xid = last.xid else { throw events.error(.damaged, "XA PREPARE without a matching XA START") }
            guard prepared.count < Self.maxPreparedXA else {
                throw events.error(.unsupported, "more than \(Self.maxPreparedXA) XA transactions are in the PREPARED state")
            }
            transaction.isPrepared = true
            if events.hasCompressedFile, last.hasRows, last.problem == nil { transaction.copies = try copies(of: last) }
            prepared[xid] = transaction
            return nil
        case .decision(let xid, let isCommit):
            let earlier = prepared.removeValue(forKey: xid)
            guard isCommit else { return nil }
            guard let earlier else {
                throw events.error(
                    .incomplete,
                    "the rows of \(last.name) were logged with its XA PREPARE, which was not read; also specify the earlier files")
            }
            transaction = earlier
            (transaction.gtid, transaction.commitMicroseconds) = (last.gtid, last.commitMicroseconds)
        }
        if let problem = transaction.problem { throw problem }
        return transaction.hasRows ? transaction : nil
    }

    private func copies(of transaction: Transaction) throws(RowChangeError) -> [Int: FileCopier.Copy] {
        let (start, end) = (transaction.start, transaction.end)
        var copies: [Int: FileCopier.Copy] = [:]
        for file in start.file...end.file {
            let range = (file == start.file ? start.offset : UInt64(BinlogMagic.byteCount))..<(file == end.file ? end.offset : .max)
            do { copies[file] = try copier.copy(range, of: paths[file], at: file) } catch {
                throw RowChangeError(error, path: paths[file], offset: range.lowerBound)
            }
        }
        return copies
    }

    // MARK: - What transactions change

    private func judge(_ header: EventHeader, in transaction: inout Transaction) throws(RowChangeError) {
        var problem: String?
        switch header.type {
        case .query, .queryCompressed:
            try events.expand(header)
            problem = try events.decode { (event) throws(CodecError) in
                Self.judge(try QueryEvent(decoding: event, checksum: events.checksum), in: &transaction)
            }
        case .xaPrepare:
            let isOnePhase = try events.decode { (event) throws(CodecError) in
                try XAPrepareEvent(decoding: event, checksum: events.checksum).isOnePhase
            }
            if !isOnePhase { transaction.ending = .prepare }
        case .executeLoadQuery, .load, .newLoad, .execLoad: problem = "a LOAD DATA that was logged as a statement"
        case .incident: problem = "an INCIDENT event: changes are missing from the binlog"
        case .partialRowData: problem = "a fragmented row event, which cannot be decoded"
        default: if header.rowsType != nil { transaction.hasRows = true }
        }
        if let problem, transaction.problem == nil {
            transaction.problem = events.error(.unknownRows, "\(transaction.name) contains \(problem)")
        }
    }

    /// - Returns: What hides changes of rows; nil if the statement does not.
    private static func judge(_ query: borrowing QueryEvent, in transaction: inout Transaction) -> String? {
        switch StatementEffect(query.query) {
        case .none: return nil
        case .undone:
            // Servers log this only if a table without transactions was involved. The binlog does not show which tables these are.
            return transaction.hasRows ? "a ROLLBACK, which may have rolled back only some of its rows" : nil
        case .xa:
            switch XAStatement(query.query) {
            case .start(let xid)?: transaction.xid = xid
            case .commit(let xid)?: if transaction.xid == nil { transaction.ending = .decision(xid: xid, isCommit: true) }
            case .rollback(let xid)?: transaction.ending = transaction.xid == nil ? .decision(xid: xid, isCommit: false) : .rollback
            case nil: break
            }
            return nil
        case .change(let kind):
            let words = StatementWords(query.query)
            let fillsTable = words.first == "CREATE" && (words[1] == "TABLE" || words[3] == "TABLE") && query.hasSelect
            return kind == .ddl && !fillsTable ? nil : "a statement without row images: \(query.excerpt)"
        }
    }
}
