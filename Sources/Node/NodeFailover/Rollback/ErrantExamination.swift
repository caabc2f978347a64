import LogFormat
import Common
import MySQLClient
import MySQLWire
import NodeBase

/// Finds out from a former primary's binlog whether its errant transactions may have been confirmed to a client. The leader rolls them back
/// automatically only if no client would notice their loss. Otherwise the server is held for an operator.
///
/// No client notices the loss of a transaction that changes no data, or whose commit waited for an ACK until the server crashed. The binlog
/// proves such a crash if all of the following hold:
/// - All errant changes are at the end of one file, after which the server has started another file. The file ends neither with a STOP
///   event (a clean shutdown confirms all waiting commits), nor with a ROTATE event (which waits until all commits complete).
/// - The file has a transaction of the cluster before them. So the server did not write them after a restart that Kingbus has not seen.
/// - No two are from the same connection. A client commits again only after its previous commit was confirmed.
/// - They were written soon after the server's last response to Kingbus; see ``LastAnswer``.
struct ErrantExamination {
    private let errant: GTIDSet
    /// The transactions of the cluster that the server has.
    private let shared: GTIDSet
    private let lastResponse: LastAnswer?
    private var checksum = ChecksumAlgorithm.none
    private var fileNumber = 0
    /// Whether the server has a transaction of the cluster in the current file, or in a later one. The dump skips those transactions, but
    /// the PREVIOUS_GTIDS event shows whether the earlier files have all of them.
    private var fileHasShared = false
    /// The errant transaction to which the next event belongs, and whether it was written too long after the last response.
    private var current: GTID?
    private var isCurrentLate = false
    private var seen = GTIDSet()
    /// The transactions that change data, and the file with the first one.
    private var changes = GTIDSet()
    private var firstFile: Int?
    private var hasLateChange = false
    private var order = CommitOrder()
    /// The first reason that was found why a commit may have been confirmed.
    private var objection: String?

    /// `executed` has all transactions of the server. For `respondedAt`, see ``RegisteredServer/answeredAt``.
    init(_ errant: GTIDSet, executed: GTIDSet, respondedAt: UInt64? = nil) {
        lastResponse = respondedAt.map(LastAnswer.init)
        self.errant = errant
        shared = executed.subtracting(errant)
    }

    mutating func beginFile() {
        fileNumber += 1
        current = nil
        fileHasShared = false
        order = CommitOrder()
    }

    /// Adds the next event of a dump of the errant transactions: the whole event, or its first ``StatementHead/eventBytes``. The dump may
    /// also have other transactions, which the server has committed meanwhile.
    mutating func add(_ event: RawSpan) throws(CodecError) {
        let header = try EventHeader(decoding: event)
        switch header.type {
        case .formatDescription: checksum = try FormatDescriptionEvent(decoding: event).checksum ?? .none
        case .previousGTIDs: fileHasShared = try !shared.isSubset(of: PreviousGTIDsEvent(decoding: event, checksum: checksum).gtidSet())
        case .gtid, .gtidTagged:
            let transaction = try GTIDEvent(decoding: event, checksum: checksum)
            isCurrentLate = lastResponse?.covers(transaction) == false
            current = transaction.gtid.flatMap { errant.contains($0) ? $0 : nil }
            if let current { seen.insert(current) }
        case .stop: if firstFile == fileNumber { object("it was shut down while commits waited for an ACK") }
        case .rotate: if firstFile == fileNumber { object("their commits completed on this server") }
        case .xid, .ignorable, .rowsQuery: break
        case .query, .transactionPayload:
            guard let current else { return }
            let statement = try StatementHead(of: event, checksum: checksum)
            if let statement { order.take(statement, of: current) }
            if order.reported != nil { object("a client committed again after one of them, so its earlier commit had been confirmed") }
            if statement == nil { object("the session of a compressed transaction cannot be identified") }
            if header.type == .transactionPayload || statement?.isHarmless != true { recordChange() }
        default: recordChange()
        }
    }

    private mutating func object(_ reason: String) { objection = objection ?? reason }

    private mutating func recordChange() {
        guard let current, !changes.contains(current) else { return }
        changes.insert(current)
        hasLateChange = hasLateChange || isCurrentLate
        firstFile = firstFile ?? fileNumber
        if firstFile != fileNumber || !fileHasShared {
            object("Kingbus had not seen the server's commits wait for an ACK since the server started")
        }
    }

    /// Why an operator has to decide about the transactions; nil if they can be rolled back. `unprovedReason` says why a crash proves
    /// nothing, and is nil if the server's commits waited for the cluster when it was last seen.
    func reasonToKeep(unprovedReason: String?) -> String? {
        let unseen = errant.subtracting(seen)
        guard unseen.isEmpty else {
            return "its binary log no longer has transactions that only it has (errant transactions): \(unseen.brief). "
                + Remedy(needsCopy: true).hint(at: nil)
        }
        guard let firstFile else { return nil }
        let late = hasLateChange ? LastAnswer.objection : nil
        // If the changes are in the newest file, the server has not restarted since, so no crash has interrupted their commits.
        let reason = unprovedReason ?? objection ?? (firstFile == fileNumber ? "their commits completed on this server" : late)
        return reason.map {
            "it has transactions that may have been reported to clients, and that no other server has (\($0)): \(changes.brief)"
        }
    }
}

extension ErrantExamination {
    /// Reads the transactions from the server without changing it. Throws an error that needs an operator unless they can be rolled back.
    static func run(_ errant: GTIDSet, unprovedReason: String?, at target: ServerTarget) throws(ServerTaskError) {
        var examination = ErrantExamination(
            errant, executed: try ServerSession(at: target).gtidSet("gtid_executed"), respondedAt: target.respondedAt)
        do {
            let binlog = try ServerBinlog(
                at: target.url, password: target.password, wanted: .init(included: errant), follows: false, stopper: target.tools.stopper)
            while try binlog.nextFile() != nil {
                examination.beginFile()
                _ = try binlog.read(Int(BinlogDumpGTIDCommand.firstEventPosition))
                while let event = try binlog.nextEvent() { try examination.add(event.span.bytes) }
            }
        } catch let error as ClientError where error.code != .server(.fatalErrorReadingBinlog) {
            throw ServerTaskError(reason: "its binlog cannot be read: \(error.reason)")
        } catch {
            // Later attempts would usually fail at the same event, so the server is held.
            let reason = (error as? ClientError)?.reason ?? "\(error)"
            throw ServerTaskError(
                reason: "its binlog cannot be read: \(reason). Its errant transactions \(errant.brief) may have been confirmed to "
                    + "clients, and a re-clone deletes them. \(Remedy(needsCopy: true).hint(at: nil))", needsOperator: true)
        }
        if let reason = examination.reasonToKeep(unprovedReason: unprovedReason) {
            throw ServerTaskError(reason: reason, needsOperator: true, holdCause: .ownTransactions)
        }
    }
}

extension ServerBinlog {
    /// The longest PREVIOUS_GTIDS event that is read, in bytes.
    private static let maxSetBytes = 16 << 20

    /// The beginning of the next event; nil at the end of the file. The rest of the event is skipped.
    func nextEvent() throws -> [UInt8]? {
        var event = try read(EventHeader.byteCount)
        guard !event.isEmpty else { return nil }
        let header = try EventHeader(decoding: event.span.bytes)
        let length = Int(header.eventLength)
        event += try read(min(length, header.type == .previousGTIDs ? Self.maxSetBytes : StatementHead.eventBytes) - event.count)
        var rest = length - event.count
        while rest > 0, case let count = try read(min(rest, 1 << 20)).count, count > 0 { rest -= count }
        return event
    }

    /// The next `count` bytes; fewer at the end of the file.
    func read(_ count: Int) throws -> [UInt8] {
        guard count > 0 else { return [] }
        return try [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            let bytes = UnsafeMutableRawBufferPointer(buffer)
            while filled < count, case let more = try read(into: UnsafeMutableRawBufferPointer(rebasing: bytes[filled..<count])), more > 0 {
                filled += more
            }
        }
    }
}
