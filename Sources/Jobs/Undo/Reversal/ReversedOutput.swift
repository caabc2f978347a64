import Common

/// Takes the changes to undo, from the last transaction to the first.
protocol ReversedOutput: ~Copyable {
    /// Whether it uses ``addTable(_:id:checksum:)``.
    static var takesTables: Bool { get }
    /// Whether it takes the rows of a table that was altered as they would be today; see ``TableMigration``. Otherwise it takes them as they
    /// are in the log.
    static var takesMigratedRows: Bool { get }
    /// Whether it also takes rows with values that cannot be migrated. These values are missing.
    static var skipsRefusedValues: Bool { get }
    /// Whether it uses ``note(thread:isOfBegin:)`` and ``note(statement:)``, and takes the places of the events that begin a transaction.
    static var takesOrigins: Bool { get }
    /// Takes the thread of the transaction, after its rows.
    mutating func note(thread: UInt64, isOfBegin: Bool)
    /// Takes the text of a statement, after its rows, if the binlog has it.
    mutating func note(statement: RawSpan)
    /// Begins events of a format.
    mutating func enter(_ format: FileFormat) throws(ToolError)
    /// Begins a transaction of tables that could not roll back. The binlog ends it with a COMMIT statement, and not with an XID event.
    mutating func beginWithoutRollback()
    /// Takes the migration of the next row events; nil if they need none.
    mutating func note(migration: TableMigration?)
    /// Begins a statement. The row events that follow belong to it.
    mutating func beginStatement()
    /// Takes a TABLE_MAP event of the statement, if the table is selected.
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm)
    /// Writes the output up to now if there is much of it. This is called before each row event.
    mutating func makeRoom() throws(ToolError)
    /// Takes a row event of the statement, which is to be undone.
    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError)
    /// Takes the place of the next row event, or of the compressed event that holds it.
    mutating func move(to place: EventPlace)
    /// Notes a row event with rows that are kept because `--where` does not select them.
    mutating func keepRows(of plan: RowPlan)
    /// Notes a row event that is kept because its table or its kind of change is not selected.
    mutating func skipEvent()
    mutating func endStatement()
    mutating func endTransaction()
    /// Takes the GTID event of the transaction, after its rows.
    mutating func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError)
    /// Ends the output, or the current work unit of a ``SharedOutput``.
    mutating func finish() throws(ToolError)
}

extension ReversedOutput where Self: ~Copyable {
    static var takesTables: Bool { true }
    static var takesMigratedRows: Bool { true }
    static var skipsRefusedValues: Bool { false }
    static var takesOrigins: Bool { false }
    func note(thread: UInt64, isOfBegin: Bool) {}
    func note(statement: RawSpan) {}
    func beginWithoutRollback() {}
    func note(migration: TableMigration?) {}
    func move(to place: EventPlace) {}
    func keepRows(of plan: RowPlan) {}
    func skipEvent() {}
    func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) {}
}

/// An output for several threads. Each thread has its own instance, which writes the output of a ``WorkUnit`` when it is that work unit's
/// turn.
protocol SharedOutput: ReversedOutput, SendableMetatype, ~Copyable {
    /// Begins a work unit with its number in the queue.
    mutating func begin(_ number: Int)
}
