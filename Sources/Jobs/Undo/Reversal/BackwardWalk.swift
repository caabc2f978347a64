import BinlogInput
import Common

/// The options of a ``BackwardWalk``.
struct WalkOptions: Sendable {
    var filter = RowFilter()
    var rewrite = DatabaseRewrite()
    var schema: SchemaStore?
    /// The changes of tables, when all of them are known.
    var history: TableHistory?
    /// The statements that give names to columns, without a schema.
    var naming: TableHistory?
    var shadows = ShadowTables()
    /// What the rows of altered tables are migrated for.
    var target = TableMigration.Target.sql
    /// The limit for a compressed transaction in memory.
    var maxMemory = 16 << 20
    var temporaryFolder = "/tmp"
    var blockBytes = BlockList.defaultBlockBytes
    /// Whether tables that no schema describes are taken to depend on the time zone.
    var hasWriterZone = false
    /// See ``UndoEngine/usesDefaults``.
    var usesDefaults = false
    /// See ``UndoEngine/undoneOwnTables``.
    var undoneOwnTables: [String] = []
}

/// Reads work units from the last block to the first, and passes on their events from the last to the first.
struct BackwardWalk<Output: ReversedOutput & ~Copyable>: ~Copyable {
    private(set) var output: Output
    private let options: WalkOptions
    private let filter: RowFilter
    // These values are copied from the options once. All threads share the options' objects, so it would be slow to read them for every
    // event.
    private let selectsKinds: Bool
    private let hasConditions: Bool
    private let renames: Bool
    private let selector = Selector()
    private let buffers = Buffers()
    private let migrator = RowMigrator()
    private var migrations: TableMigrations
    /// The migration for the rows of the last plan; nil if they need none.
    private var migration: TableMigration?

    private var format: FileFormat?
    /// The file of the tables that the decoder knows.
    private var input: PlannedInput?
    private var layout: EventLayout
    private var isMariaDB = false
    private var decoder: TwinDecoder
    private let expander = Expander()
    private let payload: ExpandedPayload

    /// The bytes of the current block. They are in a class so that they can be borrowed while the walk changes.
    private final class Buffers {
        var bytes = ByteSink(capacity: BlockList.defaultBlockBytes)
        var tables = ByteSink(capacity: 1 << 10)
    }

    /// The bytes of an event that was decompressed. They are in a class for the same reason.
    private final class Expander {
        var reader = CompressedEventReader()
    }

    /// The bytes of an event that has only the selected rows. They are in a class for the same reason.
    private final class Selector {
        var rows = RowSelection()
    }

    private let definitions: Definitions

    /// What is known about tables from other sources. It is a class because it is passed along for each TABLE_MAP, and seldom used.
    private final class Definitions {
        private let schema: SchemaStore?
        private let history: TableHistory?
        private let naming: TableHistory?
        private let hasWriterZone: Bool

        init(_ options: WalkOptions) {
            schema = options.schema
            history = options.history
            naming = options.naming
            hasWriterZone = options.hasWriterZone
        }

        func complete(_ map: inout TableMapEvent, at order: UInt64) {
            _ = schema?.match(&map, at: order)
            if let naming, !UndoTable.knowsNames(of: map) { try? naming.complete(&map, at: order) }
            map.fate = history?.change(of: map, at: order)
            if schema?.markUses(in: &map) != true, hasWriterZone { map.markAllTimestamps() }
            let wasRebuilt = history?.wasRebuilt(database: map.database, table: map.table, since: order) ?? false
            map.markShiftedTimes(wasRebuilt: wasRebuilt)
        }
    }

    /// Whether the current block ends inside a statement that continues in the block that was read before.
    private var isStatementBegun = false
    /// The tables of the statement that were passed on.
    private var statementTables = TableIDs()
    /// The tables that the decoder knows, if the output takes tables.
    private var judgedTables = TableCache<JudgedTable>(maxCount: RowDecoder.maxTables, maxWeight: RowDecoder.maxColumns)

    private struct JudgedTable {
        var id: UInt64
        /// Whether its changes are undone.
        var isWanted = false
        var migration: TableMigration?
    }

    /// The plan of the last rows, and whether these are undone.
    private var lastPlan: RowPlan?
    private var isLastPlanWanted = false
    /// The condition of `--where` for the rows of the last plan.
    private var condition: TableCondition?
    private var judgedPlans = PlanCache<JudgedPlan>()

    private struct JudgedPlan {
        var isWanted: Bool
        var condition: TableCondition?
        var migration: TableMigration?
    }

    /// The place of the current event, or of the compressed event that holds it.
    private var order: UInt64 = 0

    init(_ output: consuming Output, _ options: WalkOptions) {
        self.output = output
        self.options = options
        filter = options.filter
        selectsKinds = !options.filter.changes.isEmpty
        hasConditions = !options.filter.conditions.isEmpty
        renames = !options.rewrite.isEmpty
        definitions = Definitions(options)
        payload = ExpandedPayload(maxMemory: options.maxMemory, temporaryFolder: options.temporaryFolder, blockBytes: options.blockBytes)
        migrations = TableMigrations(for: options.target, knowsZone: options.hasWriterZone)
        let format = FormatDescriptionEvent(serverVersion: "", postHeaderLengths: [], checksum: nil)
        decoder = TwinDecoder(format)
        layout = EventLayout(format)
    }

    /// Undoes a whole plan.
    mutating func run(_ plan: Plan) throws(ToolError) {
        for unit in plan.units.reversed() { try run(unit) }
        try output.finish()
    }

    /// Undoes whole transactions.
    private mutating func run(_ unit: WorkUnit) throws(ToolError) {
        if unit.format !== format || unit.input !== input { try enter(unit) }
        for block in unit.blocks.reversed() {
            buffers.tables.removeAll()
            for table in block.tables { try (table.input ?? unit.input).file.read(table.offset, table.length, into: &buffers.tables) }
            buffers.bytes.removeAll(keeping: Self.keptBytes)
            let input = block.input ?? unit.input
            try input.file.read(block.offset, block.length, into: &buffers.bytes)
            do throws(ToolError) {
                try undo(
                    buffers.bytes.unsafeBytes.bytes, block, of: unit, tables: buffers.tables.unsafeBytes.bytes,
                    checksum: unit.format.checksum)
            } catch {
                guard error.file.isEmpty else { throw error }
                throw ToolError(.damaged, file: input.path, offset: block.offset + (error.offset ?? 0), error.reason)
            }
        }
        output.endTransaction()
    }

    private mutating func enter(_ unit: WorkUnit) throws(ToolError) {
        let next = unit.format
        format = next
        input = unit.input
        decoder = TwinDecoder(next.description, after: decoder)
        layout = next.layout
        isMariaDB = next.isMariaDB
        lastPlan = nil
        judgedTables.removeAll()
        judgedPlans.removeAll()
        migrations.enter(next)
        try output.enter(next)
    }

    // MARK: - Blocks

    /// Memory that is kept from one block to the next.
    private static var keptBytes: Int { BlockList.defaultBlockBytes }

    /// An event of a block that is needed.
    private struct Event {
        enum Kind {
            case gtid, query, text, table, rows, payload, end
            /// An end that is a COMMIT statement.
            case commit
        }

        var kind: Kind
        var statement: Int32
        var start: Int
        var length: Int
    }

    /// - Parameter source: The input and format of the block; nil for a decompressed payload.
    /// - Throws: errors without a file, with the offset in the block.
    private mutating func undo(
        _ bytes: RawSpan, _ block: Block, of source: WorkUnit?, tables: RawSpan, checksum: ChecksumAlgorithm
    ) throws(ToolError) {
        let (events, lastStatement) = try events(in: bytes, checksum)
        let wasBegun = isStatementBegun
        let place = (block.input ?? source?.input)?.place
        /// The statement that the output has begun; -1 if this block has no rows of it yet.
        var statement: Int32 = wasBegun ? lastStatement : -1
        for index in events.indices.reversed() {
            let event = events[index]
            let span = bytes.extracting(event.start..<event.start + event.length)
            if let place { order = place.order(at: block.offset + UInt64(event.start)) }
            if Output.takesOrigins, event.kind == .gtid || event.kind == .query, let source {
                output.move(to: EventPlace(unit: source, laterInput: block.input, offset: block.offset + UInt64(event.start)))
            }
            do throws(CodecError) {
                switch event.kind {
                case .query:
                    let query = try QueryEvent(decoding: span, checksum: checksum)
                    output.note(thread: UInt64(query.threadID), isOfBegin: query.query.spells("BEGIN"))
                case .text:
                    if try EventHeader(decoding: span).type == .rowsQuery {
                        output.note(statement: try RowsQueryEvent(decoding: span, checksum: checksum).text)
                    } else {
                        output.note(statement: try AnnotateRowsEvent(decoding: span, checksum: checksum).text)
                    }
                case .table: break
                case .end:
                    output.endTransaction()
                    statement = -1
                case .commit:
                    output.endTransaction()
                    output.beginWithoutRollback()
                    statement = -1
                case .gtid: try output.name(span, EventHeader(decoding: span), checksum: checksum)
                case .payload: break
                case .rows:
                    guard event.statement != statement else { break }
                    statement = event.statement
                    output.endStatement()
                    output.beginStatement()
                    statementTables.removeAll()
                    decoder.beginStatement()
                    if statement == 0 { try addTables(tables, checksum) }
                    try addTables(of: index, events, in: bytes, checksum)
                }
            } catch { throw Self.damage(error, at: event.start) }
            if event.kind == .rows || event.kind == .payload, let source {
                output.move(to: EventPlace(unit: source, laterInput: block.input, offset: block.offset + UInt64(event.start)))
            }
            if event.kind == .rows { try undoRows(span, checksum, at: event.start) }
            if event.kind == .payload { try undoPayload(span, checksum, at: event.start) }
        }
        isStatementBegun = block.beginsInStatement && (statement == 0 || wasBegun && lastStatement == 0)
    }

    /// Finds the events of a block, and the number of its last statement, which may continue after the block or be empty.
    private func events(in bytes: RawSpan, _ checksum: ChecksumAlgorithm) throws(ToolError) -> ([Event], Int32) {
        var events: [Event] = []
        var statement: Int32 = 0
        var cursor = EventCursor(bytes)
        do throws(CodecError) {
            while let header = try cursor.next() {
                let kind: Event.Kind
                var endsStatement = false
                switch header.type {
                case .tableMap: kind = .table
                case .rowsQuery where Output.takesOrigins, .annotateRows where Output.takesOrigins: kind = .text
                case .transactionPayload: kind = .payload
                case .gtid, .anonymousGTID, .gtidTagged, .mariaDBGTID: kind = .gtid
                case .query:
                    endsStatement = header.endsTransaction(cursor.event, checksum)
                    guard endsStatement || Output.takesOrigins else { continue }
                    kind =
                        try !endsStatement
                        ? .query : QueryEvent(decoding: cursor.event, checksum: checksum).query.spells("COMMIT") ? .commit : .end
                default:
                    endsStatement = header.endsStatement(cursor.event, layout, checksum)
                    if header.rowsType != nil { kind = .rows } else if endsStatement { kind = .end } else { continue }
                }
                events.append(Event(kind: kind, statement: statement, start: cursor.start, length: Int(header.eventLength)))
                if endsStatement { statement += 1 }
            }
        } catch { throw Self.damage(error, at: cursor.start) }
        return (events, statement)
    }

    private static func damage(_ error: CodecError, at offset: Int) -> ToolError {
        ToolError(.damaged, file: "", offset: UInt64(offset), error.reason)
    }

    // MARK: - Tables

    /// Adds the TABLE_MAP events of the statement of the event at `index`.
    private mutating func addTables(of index: Int, _ events: [Event], in bytes: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        var first = index
        while first > 0, events[first - 1].statement == events[index].statement { first -= 1 }
        for earlier in first..<index where events[earlier].kind == .table {
            let event = events[earlier]
            try addTable(bytes.extracting(event.start..<event.start + event.length), checksum)
        }
    }

    private mutating func addTables(_ bytes: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        var cursor = EventCursor(bytes)
        while try cursor.next() != nil { try addTable(cursor.event, checksum) }
    }

    private mutating func addTable(_ event: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        let idByteCount = layout.tableIDByteCount(.tableMap)
        if renames, let renamed = try options.rewrite.renamed(event, checksum: checksum, tableIDByteCount: idByteCount) {
            try addNamedTable(renamed.span.bytes, checksum)
        } else {
            try addNamedTable(event, checksum)
        }
    }

    /// Adds a table whose database has its new name.
    private mutating func addNamedTable(_ event: RawSpan, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        let (key, isKnown) = try decoder.find(event, checksum: checksum)
        if isKnown, !Output.takesTables { return }
        let table = if isKnown, let judged = judgedTables.find(key) { judged } else { try decodeTable(event, key: key, checksum) }
        guard table.isWanted, statementTables.insert(table.id) else { return }
        guard let migration = table.migration else { return output.addTable(event, id: table.id, checksum: checksum) }
        let today = migration.tableMapEvent(try EventHeader(decoding: event), tableIDByteCount: layout.tableIDByteCount(.tableMap))
        output.addTable(today.span.bytes, id: migration.map.tableID, checksum: .none)
    }

    private mutating func decodeTable(_ event: RawSpan, key: UInt64, _ checksum: ChecksumAlgorithm) throws(CodecError) -> JudgedTable {
        let map = try decoder.addTable(event, checksum: checksum) { [definitions, order] in definitions.complete(&$0, at: order) }
        var table = JudgedTable(id: map.tableID)
        guard Output.takesTables else { return table }
        table.isWanted = isWanted(map)
        if table.isWanted, Output.takesMigratedRows, map.fate != nil { table.migration = migrations.migration(of: map) }
        judgedTables.insert(table, for: key, weight: map.columns.count)
        return table
    }

    // MARK: - Rows

    private mutating func undoRows(_ event: RawSpan, _ checksum: ChecksumAlgorithm, at offset: Int) throws(ToolError) {
        do throws(ToolError) {
            let header = try Self.header(of: event)
            if header.type == header.rowsType { return try undo(event, header, checksum) }
            let expander = expander
            do throws(CodecError) { try expander.reader.decompress(event, checksum: checksum) } catch { throw Self.damage(error) }
            try expander.reader.withEvent { (expanded) throws(ToolError) in try undo(expanded, Self.header(of: expanded), .none) }
        } catch {
            guard error.file.isEmpty else { throw error }
            throw ToolError(.damaged, file: "", offset: UInt64(offset), error.reason)
        }
    }

    private mutating func undo(_ event: RawSpan, _ header: EventHeader, _ checksum: ChecksumAlgorithm) throws(ToolError) {
        let found: RowsHead?
        do throws(CodecError) { found = try decoder.head(of: event, header.type, checksum: checksum) } catch { throw Self.damage(error) }
        guard let head = found else { return }
        guard isWanted(head) else { return output.skipEvent() }
        guard hasConditions, let condition else { return try undo(event, header, (head.decoded(event, checksum: checksum), head.plan)) }
        try undo(event, header, (head.decoded(event, checksum: checksum), head.plan), where: condition)
    }

    /// Undoes the rows that `--where` selects.
    private mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan), where condition: TableCondition
    ) throws(ToolError) {
        let selector = selector
        let answer: RowSelection.Answer
        do throws(CodecError) { answer = try selector.rows.take(from: event, plan, condition) } catch { throw Self.damage(error) }
        if answer != .all { output.keepRows(of: plan.plan) }
        switch answer {
        case .none: return
        case .all: try undo(event, header, plan)
        case .some:
            try selector.rows.withEvent { (event) throws(ToolError) in
                var some = plan
                some.event.rows = plan.event.rows.lowerBound..<event.byteCount
                try undo(event, header, some)
            }
        }
    }

    private mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(ToolError) {
        guard let migration else { return try pass(event, header, plan) }
        let migrator = migrator
        do throws(CodecError) {
            try migrator.migrate(event, header, plan, flagsOffset: layout.rowFlagsOffset(header.type), by: migration)
        } catch { throw Self.damage(error) }
        let usesDefaults = options.usesDefaults
        if !Output.skipsRefusedValues,
            let finding = migrator.findings.first(where: { $0.kind == .refused || $0.kind == .unfilled && !usesDefaults })
        {
            // ``AlterationOutput`` has found nothing in the same rows.
            throw ToolError(.damaged, file: "", "the input has changed: a value of `\(finding.column)` \(finding.refusal.problem)")
        }
        for today in migrator.events.reversed() {
            try pass(UnsafeRawBufferPointer(rebasing: migrator.bytes[today.range]).bytes, today.header, today.plan)
        }
    }

    private mutating func pass(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(ToolError) {
        // This is not called for an event that is skipped. The event that was undone before may be the last one of its statement, and the
        // output must then mark it.
        try output.makeRoom()
        do throws(CodecError) { try output.undo(event, header, plan) } catch { throw Self.damage(error) }
    }

    private static func header(of event: RawSpan) throws(ToolError) -> EventHeader {
        do { return try EventHeader(decoding: event) } catch { throw damage(error) }
    }

    /// The error for damaged bytes, without their place.
    private static func damage(_ error: CodecError) -> ToolError { ToolError(.damaged, file: "", error.reason) }

    private mutating func isWanted(_ head: RowsHead) -> Bool {
        if lastPlan !== head.plan { move(to: head.plan) }
        return isLastPlanWanted && (!selectsKinds || filter.wants(ChangeKind(head.event.action)))
    }

    private mutating func move(to plan: RowPlan) {
        let judged = judgedPlans.find(plan) ?? judge(plan)
        (lastPlan, isLastPlanWanted, condition, migration) = (plan, judged.isWanted, judged.condition, judged.migration)
        output.note(migration: migration)
    }

    private mutating func judge(_ plan: RowPlan) -> JudgedPlan {
        var judged = JudgedPlan(isWanted: isWanted(plan.table))
        if judged.isWanted, Output.takesMigratedRows { judged.migration = migrations.migration(of: plan.table) }
        if judged.isWanted, hasConditions {
            var map = plan.table
            // A condition may use a later name of a column. The threads that follow the preflight must select the same rows as later passes.
            if options.history == nil { map.fate = (options.schema?.history ?? options.naming)?.change(of: map, at: order) }
            // A column that cannot be compared was refused when the table was first read.
            if case .matching(let condition)? = try? filter.rows(of: map) { judged.condition = condition }
            judged.isWanted = judged.condition != nil
        }
        judgedPlans.insert(judged, for: plan)
        return judged
    }

    private func isWanted(_ table: TableMapEvent) -> Bool {
        if isMariaDB && SequenceTable.matches(table) == true || RunProgress.isTable(table, undone: options.undoneOwnTables) {
            return false
        }
        if ShadowName.isOfTool(table.table), options.shadows.contains(table) { return false }
        return filter.wants(database: table.database, table: table.table)
    }

    private mutating func undoPayload(_ event: RawSpan, _ checksum: ChecksumAlgorithm, at offset: Int) throws(ToolError) {
        do throws(ToolError) {
            let payload = payload
            defer { payload.removeAll() }
            let blocks = try payload.expand(event, checksum: checksum, layout: layout)
            output.endTransaction()
            try output.makeRoom()
            isStatementBegun = false
            for block in blocks.reversed() {
                let (events, tables) = try payload.read(block)
                try undo(events.bytes, block, of: nil, tables: tables.bytes, checksum: .none)
            }
        } catch {
            guard error.file.isEmpty else { throw error }
            throw ToolError(.damaged, file: "", offset: UInt64(offset), error.reason)
        }
    }
}

extension BackwardWalk where Output: SharedOutput & ~Copyable {
    /// Undoes a work unit of a queue, and passes on the output.
    mutating func run(_ number: Int, _ unit: WorkUnit) throws(ToolError) {
        output.begin(number)
        try run(unit)
        try output.finish()
    }
}

extension ChangeKind {
    /// The kind of a row change.
    init(_ action: RowsEvent.Action) {
        switch action {
        case .insert: self = .insert
        case .update, .partialUpdate: self = .update
        case .delete: self = .delete
        }
    }
}
