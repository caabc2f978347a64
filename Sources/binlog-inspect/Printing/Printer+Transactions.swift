import BinlogInput
import Common

/// The selected changes of a transaction, for its line in `--format transactions`. One thread at a time uses it.
final class TransactionChanges {
    /// The rows of one kind in one table.
    fileprivate struct Part {
        let table: TablePrinting
        let kind: ChangeKind
        var rowCount: UInt64 = 0
        /// For each column of an update, whether a row has changed it.
        var isChanged: [Bool]
    }

    /// More parts are not listed, but their rows are counted.
    fileprivate static let maxParts = 32

    fileprivate var parts: [Part] = []
    fileprivate var hasMoreParts = false
    fileprivate var rowCount: UInt64 = 0
    /// The first statement, in UTF-8; empty if the log has none.
    fileprivate var statement: [UInt8] = []
    /// The account that has changed privileges.
    fileprivate var invoker: String?
    /// The number of statements that are logged as text.
    fileprivate var statementCount = 0
}

/// One line for each transaction: `--format transactions`.
extension Printer {
    static let transactionsHeading = "# time (UTC)  GTID  thread  rows  changes -- first statement\n"

    private mutating func openChanges() -> TransactionChanges {
        let changes = transaction.counts.changes ?? TransactionChanges()
        transaction.counts.changes = changes
        return changes
    }

    /// Adds the selected rows of an event to the line of their transaction.
    mutating func add(_ rows: inout RowReader, _ table: TablePrinting) throws(CodecError) {
        let kind = rows.event.action.kind
        let place = transaction.counts.changes?.parts.firstIndex {
            $0.kind == kind && $0.table.textName == table.textName && $0.table.names.count == table.names.count
        }
        var part =
            place.flatMap { transaction.counts.changes?.parts[$0] }
            ?? TransactionChanges.Part(
                table: table, kind: kind, isChanged: Array(repeating: false, count: kind == .update ? table.names.count : 0))
        let earlierCount = part.rowCount
        while try rows.next() {
            guard isMatch(rows, table) else { continue }
            part.rowCount += 1
            for column in part.isChanged.indices where !part.isChanged[column] && rows.changes(column: column) {
                part.isChanged[column] = true
            }
        }
        guard part.rowCount > earlierCount else { return }
        let changes = openChanges()
        changes.rowCount += part.rowCount - earlierCount
        if changes.statement.isEmpty { changes.statement = transaction.query }
        if let place {
            changes.parts[place] = part
        } else if changes.parts.count < TransactionChanges.maxParts {
            changes.parts.append(part)
        } else {
            changes.hasMoreParts = true
        }
    }

    /// Adds a statement that is logged as text, and prints the line of its transaction if it ends that.
    mutating func add(statement query: borrowing QueryEvent, _ header: EventHeader, _ place: Place) {
        let words = StatementWords(query.query)
        let kind = ChangeKind(words)
        // The transaction that an XA COMMIT or XA ROLLBACK decides may have had selected rows.
        let decidesXA = words.first == "XA" && (words[1] == "COMMIT" || words[1] == "ROLLBACK")
        var isSelected = decidesXA && !transaction.isInside
        if let kind { isSelected = isWanted(query, kind) }
        if isSelected {
            let changes = openChanges()
            changes.statementCount += 1
            if changes.statement.isEmpty {
                scratch.removeAll()
                clientText.append(converting: query.query, from: charset, to: &scratch)
                if query.query.changesPrivileges { changes.invoker = query.invoker }
                changes.statement = scratch.bytes.array
            }
        }
        let rollsBack = words.first == "ROLLBACK" && !words.words.contains("TO") || decidesXA && words[1] == "ROLLBACK"
        guard !transaction.isInside || words.first == "COMMIT" || rollsBack || decidesXA else { return }
        printTransaction(header, place, mark: rollsBack && transaction.isInside ? "rolled back" : nil)
    }

    /// Prints the line of a transaction that ends with an XID or an XA PREPARE.
    mutating func endTransaction(_ header: EventHeader, _ event: RawSpan, _ place: Place, _ checksum: ChecksumAlgorithm) throws(CodecError)
    {
        guard header.type == .xaPrepare else { return printTransaction(header, place, mark: nil) }
        let prepare = try XAPrepareEvent(decoding: event, checksum: checksum)
        var xid = ByteSink(capacity: 64)
        EventText.appendXID(of: prepare, to: &xid)
        printTransaction(header, place, mark: prepare.isOnePhase ? nil : "prepared as \(xid.string)")
    }

    private mutating func printTransaction(_ header: EventHeader, _ place: Place, mark: String?) {
        transaction.isInside = false
        guard let changes = transaction.counts.changes.take() ?? (selectsAll ? TransactionChanges() : nil), !isEnough else { return }
        lines += 1
        scratch.removeAll()
        scratch.append(microsecondTime: transaction.time ?? header.commitTime(recorded: transaction.commitTime))
        scratch.append("  ")
        if transaction.gtid.isEmpty {
            scratch.append(text: "\(path):\(transaction.offset ?? place.offset)")
        } else {
            scratch.append(contentsOf: transaction.gtid)
        }
        scratch.append(" ")
        if let thread = transaction.clientThread { scratch.append(spacePadded: thread, width: 7) } else { scratch.append("      -") }
        scratch.append(" ")
        scratch.append(spacePadded: changes.rowCount, width: 8)
        for (index, part) in changes.parts.enumerated() {
            if index > 0 { scratch.append(";") } else { scratch.append(" ") }
            scratch.append(" ")
            scratch.append(utf8: part.kind.rawValue)
            scratch.append(" ")
            scratch.append(contentsOf: part.table.textName)
            if changes.parts.count > 1 {
                scratch.append(" ")
                scratch.append(decimal: part.rowCount)
            }
            var isFirst = true
            for column in part.isChanged.indices where part.isChanged[column] {
                if exchange(&isFirst, with: false) { scratch.append(" (") } else { scratch.append(", ") }
                scratch.append(utf8: part.table.names[column])
            }
            if !isFirst { scratch.append(")") }
        }
        if changes.hasMoreParts { scratch.append("; and more") }
        if changes.statementCount > (changes.parts.isEmpty ? 1 : 0) { scratch.append(text: "  [statements: \(changes.statementCount)]") }
        if let invoker = changes.invoker { scratch.append(text: "  [by \(invoker.onOneLine)]") }
        if let mark { scratch.append(text: "  [\(mark)]") }
        if place.isUncommitted { scratch.append("  [uncommitted]") }
        let statement = changes.statement
        if !statement.isEmpty {
            scratch.append("  -- ")
            if options.showsWholeStatements || statement.span.bytes.changesPrivileges {
                scratch.append(whole: statement.span.bytes)
            } else {
                scratch.append(excerpt: statement.span.bytes, limit: Self.maxQueryBytes)
            }
        }
        sink.append(scratch)
        sink.append("\n")
    }
}
