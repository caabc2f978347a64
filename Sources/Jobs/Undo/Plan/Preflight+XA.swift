import BinlogInput
import BinlogReader
import Common
import LogFormat

/// XA transactions. Their changes are in the log before it is known whether they are committed.
///
/// The preflight does not judge their events when it first reads them. If it finds the XA COMMIT, it reads the events again, and treats the
/// transaction as if it were at the position of the XA COMMIT, because other transactions could not see its changes earlier. A prepared
/// transaction keeps its locks. So transactions between its XA PREPARE and its XA COMMIT could neither change the same rows nor refer to
/// them, and it does not matter which changes are undone first.
extension Preflight {
    /// More than servers can have prepared at once.
    private static let maxPreparedXA = 1 << 16

    /// Takes an event into account for what is known about XA transactions.
    ///
    /// - Returns: Whether the event must not be judged now.
    mutating func takeXA(
        _ header: EventHeader, _ head: RawSpan, at offset: UInt64, _ checksum: ChecksumAlgorithm, _ input: PlannedInput
    ) throws(CodecError) -> Bool {
        switch header.type {
        case .mariaDBGTID:
            let event = try MariaDBGTIDEvent(decoding: head, checksum: checksum)
            guard event.flags.contains(.preparedXA) else { break }
            var xid: [UInt8] = []
            event.appendXID(to: &xid)
            beginXA(xid)
        case .query:
            // Servers do not write an XA COMMIT or XA ROLLBACK of another transaction after rows.
            let canDecide = planner.transaction.xa == nil && !planner.transaction.hasRows
            switch XAStatement(try QueryEvent(decoding: head, checksum: checksum).query) {
            case .start(let xid)?: beginXA(xid)
            case .commit(let xid)? where canDecide:
                decideXA(xid, isCommitted: true, header, at: offset, input)
                return true
            case .rollback(let xid)? where canDecide:
                decideXA(xid, isCommitted: false, header, at: offset, input)
                return true
            case .rollback?: planner.transaction.xa?.end = .rolledBack
            default: break
            }
        case .xaPrepare:
            let isOnePhase = try XAPrepareEvent(decoding: head, checksum: checksum).isOnePhase
            planner.transaction.xa?.end = isOnePhase ? .committed : .prepared
        default: break
        }
        return planner.transaction.xa != nil
    }

    private mutating func beginXA(_ xid: [UInt8]) {
        planner.transaction.xa = (xid, .committed)
        planner.unlistTransaction()
    }

    /// Ends the current transaction if it is an XA transaction.
    ///
    /// - Parameter end: the offset after its last event.
    mutating func endXA(at end: UInt64, _ input: PlannedInput) throws(CodecError) {
        let transaction = planner.transaction
        guard let (xid, ending) = transaction.xa else { return }
        planner.transaction.xa = nil
        guard ending != .rolledBack else { return }
        let run = XATransaction(
            xid: xid, gtid: transaction.gtid, mariaDBGTID: transaction.mariaDBGTID, format: planner.format,
            parts: parts(upTo: end, of: input), isWanted: !transaction.isKept, isLater: !planner.undone.isEmpty)
        for part in run.parts { part.input.retain() }
        guard ending == .prepared, options.mode != .rewind(.preparedXA) else { return xa.committed = (run, run.isWanted, nil) }
        guard xa.prepared.count + xa.undecided.count < Self.maxPreparedXA else {
            throw CodecError(.unsupported, at: 0, "more than \(Self.maxPreparedXA) XA transactions are prepared and unresolved")
        }
        // A server uses an XID again only after the transaction has ended.
        if let former = xa.prepared.updateValue(run, forKey: xid) { xa.undecided.append(former) }
    }

    /// Takes the XA COMMIT or XA ROLLBACK of a transaction that was prepared before.
    private mutating func decideXA(
        _ xid: [UInt8], isCommitted: Bool, _ header: EventHeader, at offset: UInt64, _ input: PlannedInput
    ) {
        planner.unlistTransaction()
        let isKept = planner.transaction.isKept
        // Only the inputs can select a transaction. It stays undecided, so the user is asked for the file with its XA COMMIT.
        if isInLater, isCommitted, xa.prepared[xid]?.isWanted == true { return }
        guard let run = xa.prepared.removeValue(forKey: xid) else {
            if isCommitted, hasSelected { lacksPrepare = true }
            // After an XA ROLLBACK there is nothing to undo, unless the transaction continues in the cluster.
            guard !isKept, isCommitted || options.mustBeTail || options.mode.isRewind else { return }
            return planner.block(
                at: offset, input,
                "the XA transaction \(Self.shown(xid)) ends here, but its XA PREPARE, which contains its changes, was not read: add the "
                    + "earlier binlog files, and also specify the GTID of the XA PREPARE if it is compressed")
        }
        if options.mustBeTail, !isKept, options.transactions.excludes(run.gtid, mariaDB: run.mariaDBGTID) {
            planner.block(
                at: offset, input,
                "the XA transaction \(Self.shown(xid)) ends here, but is still prepared in the cluster: it cannot be prepared again")
            return run.release()
        }
        if options.mode.isRewind, !isKept, !run.isWanted, let gtid = run.gtid {
            planner.plan.endedXA.append(Plan.EndedXA(xid: Self.shown(xid), gtid: gtid, path: run.input.path))
        }
        guard isCommitted else { return run.release() }
        xa.committed = (run, wants(run), run.isWanted ? reasonToKeep(run, header, at: offset) : nil)
    }

    /// Whether an XA transaction is wanted, when its XA COMMIT is read. `--gtid` may name either of its GTIDs; all other filters apply to
    /// the XA COMMIT.
    private func wants(_ run: XATransaction) -> Bool {
        let (transaction, filter) = (planner.transaction, options.transactions)
        let gtids = [(run.gtid, run.mariaDBGTID), (transaction.gtid, transaction.mariaDBGTID)]
        return transaction.isInPart && planner.runs?.isAfterUnfinished != true && gtids.contains { filter.includes($0, mariaDB: $1) }
            && !gtids.contains { filter.excludes($0, mariaDB: $1) }
    }

    /// Why an XA transaction is kept although its XA PREPARE is in the selected part of the log; nil if its XA COMMIT is not after that
    /// part.
    private func reasonToKeep(_ run: XATransaction, _ header: EventHeader, at offset: UInt64) -> String? {
        guard !planner.transaction.isInPart, options.transactions.wants(serverID: header.serverID) else { return nil }
        let option = if let stop, offset >= stop { "--stop-position" } else { "--until" }
        return "the XA transaction \(Self.shown(run.xid)) was prepared before \(option) and committed after it"
    }

    // MARK: - Transactions whose end is known

    /// Judges the XA transaction that the last event has committed.
    ///
    /// - Parameter input: the file that is being read.
    mutating func checkCommittedXA(_ input: PlannedInput) throws(ToolError) {
        guard let (run, isWanted, reason) = xa.committed else { return }
        xa.committed = nil
        let current = planner.format
        try check(run, isWanted: isWanted, isLater: planner.transaction.isLater, keptBy: isWanted ? nil : reason)
        if run.input !== input { planner.list.endUnit() }
        if run.input !== input || run.format !== current {
            // The ids of tables have another meaning here.
            planner.tables.removeAll()
            planner.format = current
        }
        run.release()
    }

    /// Judges the XA transactions whose XA COMMIT or XA ROLLBACK is in none of the inputs.
    mutating func checkUndecidedXA() throws(ToolError) {
        let undecided = (xa.undecided + xa.prepared.values).filter { $0.isWanted || $0.isLater }
        for run in undecided.sorted(by: { $0.order < $1.order }) {
            if options.mode.isRewind, run.isWanted {
                planner.plan.preparedXA.append(Self.shown(run.xid))
                continue
            }
            let blockerCount = planner.verdict.blockerCount
            try check(run, isWanted: run.isWanted)
            guard run.isWanted else { continue }
            let hasChanges = planner.transaction.hasRows || planner.verdict.blockerCount > blockerCount
            planner.forgetTransaction()
            guard hasChanges else { continue }
            planner.block(
                at: run.begin, run.input,
                "the XA transaction \(Self.shown(run.xid)) was prepared, and no input shows whether it was committed: add the later "
                    + "binlog files; if XA RECOVER still lists it, first run XA COMMIT or XA ROLLBACK on the server")
        }
    }

    /// Reads the events of an XA transaction again, and judges them.
    ///
    /// - Parameters:
    ///   - isLater: see ``Transaction/isLater``.
    ///   - reason: see ``Transaction/keptBy``.
    private mutating func check(
        _ run: XATransaction, isWanted: Bool, isLater: Bool = false, keptBy reason: String? = nil
    ) throws(ToolError) {
        // Changes that are kept matter only after others that are undone.
        guard isWanted || reason != nil || !planner.undone.isEmpty else { return }
        if run.format !== planner.format || planner.plan.inputs.last !== run.input { planner.tables.removeAll() }
        planner.format = run.format
        var next = Transaction(gtid: run.gtid, mariaDBGTID: run.mariaDBGTID, isKept: !isWanted, begin: run.begin)
        next.isDecidedXA = true
        next.isLater = isLater
        next.keptBy = reason
        planner.begin(next, of: run.input, run.format)
        for part in run.parts {
            if part.input !== run.input { planner.list.blocks.input = part.input }
            try check(part)
        }
    }

    private mutating func check(_ part: TransactionPart) throws(ToolError) {
        var bytes = ByteSink(capacity: EventReader.headBytes)
        var offset = part.events.lowerBound
        while offset < part.events.upperBound {
            let header = try Self.read(offset, of: part, into: &bytes)
            do throws(CodecError) {
                let head = bytes.bytes.extracting(0..<min(bytes.count, Int(header.eventLength)))
                if StoredHeader.matches(header, head: head) {
                    planner.list.blocks.pass(header, at: offset)
                } else {
                    try planner.take(header, head, at: offset, part.input)
                }
            } catch { throw Self.error(error, at: offset, part.input) }
            if header.type == .transactionPayload { try takePayload(header, at: offset, part.input) }
            offset += UInt64(header.eventLength)
        }
    }

    /// Reads as much of an event as is needed to judge it.
    private static func read(_ offset: UInt64, of part: TransactionPart, into bytes: inout ByteSink) throws(ToolError) -> EventHeader {
        bytes.removeAll(keeping: EventReader.headBytes)
        try part.input.file.read(offset, Int(min(UInt64(EventReader.headBytes), part.events.upperBound - offset)), into: &bytes)
        let header: EventHeader
        do throws(CodecError) { header = try EventHeader(decoding: bytes.bytes) } catch { throw Self.error(error, at: offset, part.input) }
        let length = Int(header.eventLength)
        if header.type == .tableMap || header.type == .queryCompressed, bytes.count < length, length <= ByteInput.maxPieceBytes {
            bytes.removeAll()
            try part.input.file.read(offset, length, into: &bytes)
        }
        return header
    }

    private static func error(_ error: CodecError, at offset: UInt64, _ input: PlannedInput) -> ToolError {
        ToolError(error.code == .unsupported ? .failure : .damaged, file: input.path, offset: offset, error.reason)
    }

    private static func shown(_ xid: [UInt8]) -> String { String(decoding: xid, as: UTF8.self).onOneLine }
}
