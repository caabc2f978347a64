import Common

/// The earlier events of the open transaction that are needed to print its next events: the GTID event, BEGIN, and the text, the tables
/// and, for SQL output, the variables of the current statement.
struct TransactionContext: ~Copyable {
    /// The maximum size of the transaction's first statement, usually BEGIN. A longer one is not kept.
    private static let maxBeginBytes = 64 << 10
    /// The maximum size of a ROWS_QUERY or ANNOTATE_ROWS event. A longer one is not kept. Its text is printed with every row.
    static let maxStatementBytes = 4 << 20
    /// The limit for everything that is kept. The largest tables that a statement can join need far less.
    static let maxBytes = 8 << 20
    /// The limit for the variables of one statement. This is also the default limit of a server for one packet. More is an error.
    static let maxVariableBytes = 64 << 20

    private let keepsVariables: Bool
    private var bytes = ByteSink(capacity: 1 << 10)
    /// Whether the first statement of the transaction is kept: BEGIN, or the statement in its place. It has the thread id of the
    /// connection.
    private var hasStatement = false
    /// The number of bytes that belong to the whole transaction. After them are those of the statement.
    private var transactionCount = 0
    private var variableBytes = 0

    /// - Parameter keepsVariables: whether to keep the variables of statements that are logged as text.
    init(keepsVariables: Bool) { self.keepsVariables = keepsVariables }

    mutating func removeAll() {
        bytes.removeAll(keeping: Self.maxBeginBytes)
        transactionCount = 0
        variableBytes = 0
        hasStatement = false
    }

    func append(to other: inout ByteSink) { other.append(bytes.bytes) }

    /// Takes the transaction's next event.
    ///
    /// - Throws: `unsupported` if the variables of a statement are too large.
    mutating func take(_ header: EventHeader, _ event: RawSpan, isOpen: Bool) throws(CodecError) {
        guard isOpen else { return removeAll() }
        switch header.type {
        case .gtid, .anonymousGTID, .gtidTagged, .mariaDBGTID: keep(event, ofTransaction: true)
        case .query where !hasStatement && transactionCount == bytes.count && event.byteCount <= Self.maxBeginBytes:
            hasStatement = true
            keep(event, ofTransaction: true)
        case .query, .queryCompressed: endStatement()
        case .intvar, .rand, .userVar: if keepsVariables { try keep(variable: event) }
        case .rowsQuery, .annotateRows: if event.byteCount <= Self.maxStatementBytes { keep(event, ofTransaction: false) }
        case .tableMap: keep(event, ofTransaction: false)
        default: if isStatementEnd(header, event) { endStatement() }
        }
    }

    private mutating func endStatement() {
        bytes.truncate(to: transactionCount)
        variableBytes = 0
    }

    private mutating func keep(variable event: RawSpan) throws(CodecError) {
        variableBytes += event.byteCount
        guard variableBytes <= Self.maxVariableBytes else {
            throw CodecError(.unsupported, at: 0, "the variables of a statement exceed \(Self.maxVariableBytes) bytes")
        }
        bytes.append(event)
    }

    private mutating func keep(_ event: RawSpan, ofTransaction isWhole: Bool) {
        guard bytes.count - variableBytes + event.byteCount <= Self.maxBytes else { return }
        bytes.append(event)
        if isWhole { transactionCount = bytes.count }
    }

    /// Whether a row event is the last one of its statement: a flag after a table id of six bytes, as all servers since 5.1 write it.
    private func isStatementEnd(_ header: EventHeader, _ event: RawSpan) -> Bool {
        let flagsOffset = EventHeader.byteCount + 6
        guard header.rowsType != nil, event.byteCount > flagsOffset else { return false }
        return RowsEvent.Flags(rawValue: UInt16(event.byte(at: flagsOffset))).contains(.statementEnd)
    }
}
