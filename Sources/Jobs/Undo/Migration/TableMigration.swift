import Common

/// How the rows of a table that was altered become rows of the table as it is today.
///
/// Each value gets the form that it would have if its row had been in the table when the statements ran. So an output needs to know nothing
/// of ALTER TABLE: it gets a TABLE_MAP and row events of today's table.
///
///     let migration = TableMigration(map, today, for: .sql, isMariaDB: false, knowsZone: false)
///     try migrator.migrate(event, header, plan, by: migration)  // see ``RowMigrator``
///
/// ``ValueConversion`` has the rules for one value and one statement, ``ColumnMigration`` follows a column through all statements, and
/// ``AddedColumn`` finds the values of new columns. Two threads must not use a migration at the same time.
final class TableMigration {
    /// What is made of the rows.
    enum Target: Sendable {
        case sql
        /// Row events for a server. It compares the types of their columns with its own.
        case binlog
    }

    /// Where a column of today gets its values.
    enum Source {
        /// From a column of the event.
        case kept(Int, ColumnMigration)
        case added(AddedColumn.Fill)
        /// The server computes them.
        case computed
    }

    /// The table at the time of the rows.
    let former: TableMapEvent
    /// The table today. For a binlog, it ends with the last column that rows can have.
    private(set) var map: TableMapEvent
    /// Why no row can be migrated, with the names of the columns that are the reason.
    private(set) var refusals: [(column: String, refusal: MigrationRefusal)] = []
    /// Whether the rows are right as they are.
    private(set) var isNeedless = false
    /// One for each column of ``map``.
    private(set) var sources: [Source] = []
    /// For each column of ``map``, whether its value is needed to find a row.
    private(set) var findsRows: [Bool] = []
    /// Whether all rows need the values of added columns, and not only those that are inserted again. If a table has no key, MariaDB finds the
    /// row of an event by all columns, and takes today's default for one that the event does not have.
    private(set) var fillsAllRows = false
    /// The format of the values of each column of ``map``.
    private(set) var kinds: [ColumnKind] = []
    /// The columns of the event by which messages name a row.
    private(set) var shownKey = [0]
    /// The columns of the event that are gone.
    private(set) var dropped: [(index: Int, statement: LoggedStatement)] = []
    private let isMariaDB: Bool
    /// The plans for the rows of ``map``, by the columns that they have.
    private var plans: [[UInt8]: RowPlan] = [:]
    private static let maxPlans = 64

    /// `VECTOR_DIMENSIONALITY` in the optional metadata of a TABLE_MAP.
    private static let dimensionsField: UInt8 = 13

    /// - Parameters:
    ///   - former: A TABLE_MAP, completed with what is known of its time.
    ///   - today: What became of it.
    ///   - knowsZone: Whether the user has named the time zone in which the rows were written.
    init(_ former: TableMapEvent, _ today: TableToday, for target: Target, isMariaDB: Bool, knowsZone: Bool) {
        self.former = former
        self.isMariaDB = isMariaDB
        map = former
        (map.database, map.table, map.fate, map.columns) = (today.database, today.table, nil, [])
        if !isMariaDB, today.columns.first?.origin != 0 { map.flags &= ~TableMapEvent.generatedKeyFlag }
        for (index, fate) in today.fates.enumerated() where !former.columns[index].isGenerated {
            if case .dropped(let statement) = fate { dropped.append((index, statement)) }
        }
        let migrations = today.columns.map { take($0, of: today, for: target) }
        leaveOutComputed(today, migrations, for: target, knowsZone: knowsZone)
        map.primaryKey = key(of: today)
        let key = map.primaryKey.map(\.column)
        if !key.isEmpty { shownKey = key.compactMap { today.columns[$0].origin } }
        kinds = migrations.map(\.type.kind)
        let hasKey = !key.isEmpty && key.allSatisfy { !map.columns[$0].isGenerated }
        findsRows = map.columns.indices.map { !map.columns[$0].isGenerated && (!hasKey || key.contains($0)) }
        fillsAllRows = target == .binlog && isMariaDB && !hasKey
        if target == .binlog { prepareRowEvents(today, migrations) }
        if let last = dropped.last, !sources.contains(where: { if case .kept = $0 { true } else { false } }) {
            let problem = "was dropped, as were all other columns that the rows had"
            refusals.append((name(ofFormer: last.index), MigrationRefusal(problem: problem, statement: last.statement, remedy: .none)))
        }
        isNeedless =
            (map.database, map.table) == (former.database, former.table) && map.primaryKey == former.primaryKey
            && map.columns.count == former.columns.count
            && sources.enumerated().allSatisfy { index, source in
                guard case .kept(index, let migration) = source, case let old = former.columns[index] else { return false }
                return migration.conversions.isEmpty && today.columns[index].stages.isEmpty && old.name == map.columns[index].name
                    && (migration.nullRefusal == nil || !old.isNullable)
            }
        if isNeedless { refusals = [] }
    }

    /// The plan for rows of ``map``.
    ///
    /// - Parameter columns: One bit for each column that they have.
    func plan(for event: RowsEvent, columns: [UInt8]) throws(CodecError) -> RowPlan {
        if let plan = plans[columns] { return plan }
        if plans.count >= Self.maxPlans { plans.removeAll() }
        let plan = try RowPlan(table: map, event: event, isMariaDB: isMariaDB, namesLabels: true)
        plans[columns] = plan
        return plan
    }

    /// The name that a column had, or its number.
    func name(ofFormer index: Int) -> String { former.columns[index].name ?? "@\(index + 1)" }

    private func take(_ column: TableToday.Column, of today: TableToday, for target: Target) -> ColumnMigration {
        let migration: ColumnMigration
        var mapped: TableMapEvent.Column
        if let origin = column.origin, case .kept(let kept) = today.fates[origin] {
            let old = former.columns[origin]
            let differs = kept.isUndecided || kept.changes.contains { $0.aspect != .position && $0.aspect != .name }
            migration = ColumnMigration(
                from: ValueType(old), through: column.settledStages, to: column, differs: differs, isMariaDB: isMariaDB)
            mapped = migration.type.column
            mapped.name = old.name == nil ? nil : column.name
            mapped.use = mapped.isTimestamp ? old.use : old.use.subtracting(.zoned)
            mapped.isNullable = !column.isMandatory && (old.isNullable || !column.stages.isEmpty)
            sources.append(.kept(origin, migration))
        } else {
            let added = AddedColumn(column, for: target, isMariaDB: isMariaDB)
            migration = added.migration
            mapped = migration.type.column
            mapped.name = column.name
            mapped.isNullable = !column.isMandatory
            if mapped.isTimestamp, today.columns.contains(where: { $0.definition?.isGenerated == true }) { mapped.use.insert(.zoned) }
            if case .expression(let text) = added.fill { mapped.insertedExpression = text }
            sources.append(.added(added.fill))
        }
        if let definition = column.definition { mapped.isGenerated = definition.isGenerated }
        if let origin = column.origin, former.columns[origin].isHidden { mapped.isGenerated = true }
        map.columns.append(mapped)
        return migration
    }

    /// The old value of a generated column is right only if neither its expression nor a value that an expression reads may have changed.
    /// Another length of a string keeps or refuses each value. So does another size of an integer, but it can change the result of an
    /// expression. SQL only compares with the old value, so there that is not a risk.
    ///
    /// That comparison is all that shows a wrong guess of the time zone. So it is made after any conversion, until the user names the zone.
    private func leaveOutComputed(_ today: TableToday, _ migrations: [ColumnMigration], for target: Target, knowsZone: Bool) {
        let checksZone = target == .sql && !knowsZone && map.dependsOnTimeZone
        let changesValues = migrations.indices.contains { index in
            guard let origin = today.columns[index].origin else { return false }
            // Other expressions may read a generated column whose own expression has changed.
            if map.columns[index].isGenerated, today.columns[index].stages.contains(where: { $0.declared != nil }) { return true }
            guard !migrations[index].conversions.isEmpty, !former.columns[origin].use.contains(.unread) else { return false }
            let (old, new) = (ValueType(former.columns[origin]), migrations[index].type)
            guard old.family == new.family else { return true }
            guard old.family == .string else { return target != .sql || old.family != .integer }
            return old.isFixed || new.isFixed || old.charset != new.charset && (target != .sql || old.charset != .unknown)
        }
        for (index, column) in today.columns.enumerated() where map.columns[index].isGenerated {
            let isRedefined = column.origin == nil || column.stages.contains { $0.declared != nil }
            if isRedefined || changesValues && !checksZone || !migrations[index].conversions.isEmpty { sources[index] = .computed }
        }
    }

    /// The primary key of today; empty if there is none, if it is not known, or if the rows lack a part of it.
    private func key(of today: TableToday) -> [TableMapEvent.KeyPart] {
        let places: [Int?]
        if let names = today.primaryKey {
            places = names.map { name in today.columns.firstIndex { $0.origin != nil && $0.name.lowercased() == name.lowercased() } }
        } else {
            places = today.rekeyedBy == nil ? former.primaryKey.map { part in today.columns.firstIndex { $0.origin == part.column } } : []
        }
        let parts = places.compactMap { $0.map { TableMapEvent.KeyPart(column: $0, prefixLength: 0) } }
        return parts.count == places.count ? parts : []
    }

    /// A server accepts a TABLE_MAP without its last columns, but needs the exact type of each column before them.
    private func prepareRowEvents(_ today: TableToday, _ migrations: [ColumnMigration]) {
        // If the table has a generated primary key, MySQL takes an event with fewer columns for one without that key.
        let needsAll = !isMariaDB && map.hasGeneratedKey
        let count =
            sources.indices.last { index in
                switch sources[index] {
                case _ where needsAll: true
                case .added(.byDefault): false
                case .computed: today.columns[index].origin != nil
                default: true
                }
            }.map { $0 + 1 } ?? 0
        let cause = today.columns.lazy.compactMap(\.redefinedBy).first
        for (index, column) in today.columns.enumerated().prefix(count) {
            let name = column.origin.map(name(ofFormer:)) ?? column.name
            if case .computed = sources[index] {
                let problem = "is a generated column, and a row event requires its current value"
                refusals.append((name, MigrationRefusal(problem: problem, statement: column.redefinedBy ?? cause, remedy: .sql)))
            } else if !migrations[index].type.isDescribed {
                let remedy: MigrationRefusal.Remedy = today.primaryKey == nil ? .schema : .sql
                let problem = "was altered later, and a row event requires its current definition, which is unknown"
                refusals.append((name, MigrationRefusal(problem: problem, statement: column.redefinedBy, remedy: remedy)))
            }
        }
        map.columns.removeLast(sources.count - count)
        sources.removeLast(sources.count - count)
    }

    // MARK: - TABLE_MAP

    /// The TABLE_MAP event of ``map``, without a checksum. It has no names, so servers find the columns by their positions.
    ///
    /// - Parameter tableIDByteCount: See ``TableMapEvent/init(decoding:checksum:tableIDByteCount:isMariaDB:)``.
    func tableMapEvent(_ header: EventHeader, tableIDByteCount: Int) -> [UInt8] {
        var body: [UInt8] = []
        body.append(littleEndian: map.tableID, count: tableIDByteCount)
        body.append(littleEndian: map.flags)
        for name in [map.database.utf8.prefix(255), map.table.utf8.prefix(255)] { body += [UInt8(name.count)] + name + [0] }
        body.append(lengthEncoded: UInt64(map.columns.count))
        body += map.columns.map { [.enumeration, .set].contains($0.type) ? ColumnType.string.rawValue : $0.type.rawValue }
        body.append(lengthEncoded: map.columns.flatMap(\.metadataBytes))
        var nullable = [UInt8](repeating: 0, count: (map.columns.count + 7) / 8)
        for (index, column) in map.columns.enumerated() where column.isNullable { nullable[index / 8] |= 1 << (index % 8) }
        body += nullable
        // MySQL refuses a VECTOR without its number of dimensions.
        var dimensions: [UInt8] = []
        for column in map.columns where column.type == .vector { dimensions.append(lengthEncoded: column.dimensions ?? 0) }
        if !dimensions.isEmpty {
            body.append(Self.dimensionsField)
            body.append(lengthEncoded: dimensions)
        }
        var header = header
        header.eventLength = UInt32(EventHeader.byteCount + body.count)
        var event: [UInt8] = []
        header.encode(into: &event)
        return event + body
    }
}

extension TableMapEvent.Column {
    /// Its part of the metadata block of a TABLE_MAP.
    fileprivate var metadataBytes: [UInt8] {
        let (low, high) = (UInt8(truncatingIfNeeded: metadata), UInt8(truncatingIfNeeded: metadata >> 8))
        switch type {
        case .float, .double, .timestamp2, .dateTime2, .time2, .tinyBlob, .blob, .mediumBlob, .longBlob, .geometry, .json, .vector,
            .blobCompressed:
            return [low]
        case .varchar, .varcharCompressed: return [low, high]
        case .bit: return [low % 8, low / 8]
        case .newDecimal: return [high, low]
        case .enumeration, .set, .string, .varString: return [type.rawValue ^ (high & 3) << 4, low]
        default: return []
        }
    }
}
