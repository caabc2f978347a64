import BinlogInput
import BinlogReader
import Common
import LogFormat
import LogStore

/// The checks of `--verify` that need more than one event: the chain of log entries, and missing or repeated transactions.
struct InputCheck {
    private var ledger = GTIDLedger()
    /// The state of a log after the last segment that was read.
    private var logState: LogState?

    // MARK: - Log entries

    /// Checks the entries of the next file, if it is a segment.
    var verifier: SegmentVerifier { SegmentVerifier(after: logState) }

    /// Takes the end of a file that was read with ``verifier``.
    mutating func end(_ reader: borrowing EventReader) { logState = reader.logState }

    /// Forgets the log that was read before a data directory or an archive.
    mutating func beginLog() { logState = nil }

    /// Checks a data directory after its files were read, in the same way as a node does when it starts. This includes durable entries that
    /// are not printed because they are not committed.
    func endDirectory(_ path: String) throws(ToolError) {
        do throws(LogError) { try StoredLog(directory: path).checkStart(after: logState) } catch {
            var error = ToolError(error)
            if error.code == .damaged { error.hint = nil }
            throw error
        }
    }

    // MARK: - GTIDs

    /// Takes the set of transactions that were executed before a file, from its PREVIOUS_GTIDS or GTID_LIST event. The reader must have
    /// loaded the whole event.
    ///
    /// - Returns: The transactions in this set that are in none of the earlier files, as text; nil if there are none.
    mutating func begin(after header: EventHeader, _ reader: borrowing EventReader) throws(CodecError) -> String? {
        if header.type == .previousGTIDs {
            let missing = ledger.begin(after: try PreviousGTIDsEvent(decoding: reader.head, checksum: reader.checksum).gtidSet())
            return missing.isEmpty ? nil : "\(missing)"
        }
        let missing = ledger.begin(after: try GTIDListEvent(decoding: reader.head, checksum: reader.checksum).position)
        return missing.isEmpty ? nil : missing.joined(separator: "; ")
    }

    /// Takes a transaction that has ended.
    ///
    /// - Returns: Whether it is there for the first time.
    mutating func end(_ transaction: TransactionHead) -> Bool {
        if let gtid = transaction.gtid { return ledger.take(gtid) }
        return transaction.mariaDBGTID.map { ledger.take($0) } ?? true
    }

    /// One line for missing GTIDs of MySQL, and one for missing GTIDs of MariaDB.
    var gaps: [String] {
        var gaps = ledger.gaps.isEmpty ? [] : ["GTIDs not found in any file: \(ledger.gaps)"]
        if case let numbers = ledger.mariaDBGaps, !numbers.isEmpty {
            gaps.append("GTID sequence numbers not found in any file: \(numbers.joined(separator: "; "))")
        }
        return gaps
    }
}
