import BinlogInput
import Common

/// The obstacles to undoing changes in a table that was altered after these changes.
final class AlteredTable {
    /// How the output identifies columns.
    enum Output {
        /// By their names today, as SQL does.
        case names
        /// By their positions, as row events do.
        case places
    }

    private let map: TableMapEvent
    private let output: Output
    private let isFoundByName: Bool
    private let name: String
    /// Obstacles to undoing any change.
    private var ofAll: [Obstacle] = []
    /// Obstacles to inserting a row again.
    private var ofNewRows: [Obstacle] = []
    /// Obstacles to storing a value in a column.
    private var ofColumns: [Int: Obstacle] = [:]
    /// Obstacles to storing NULL in a column.
    private var ofNulls: [Int: Obstacle] = [:]
    /// Columns whose values the alteration may have changed. A condition on such a column may not find the row.
    private var uncertainColumns: Set<Int> = []
    /// The columns of the key by which rows are found; empty if there is none.
    private let key: [Int]

    /// - Parameters:
    ///   - map: with ``TableMapEvent/fate``.
    ///   - isFoundByName: Whether the server finds columns by the names in row events.
    ///   - cause: the last statement that changed the table.
    init(_ map: TableMapEvent, _ fate: TableFate, for output: Output, isFoundByName: Bool, cause: LoggedStatement?) {
        self.map = map
        self.output = output
        self.isFoundByName = isFoundByName
        name = "`\(map.database)`.`\(map.table)`"
        key = map.renamed.primaryKey.map(\.column)
        switch fate {
        case .dropped(let statement, nil): ofAll = [Obstacle(reason: "\(name) is gone: \(statement)")]
        case .dropped(let statement, let other?): ofAll = [MovedRows.obstacle(to: map, droppedBy: statement, recreatedBy: other)]
        case .replaced(let statement): ofAll = [MovedRows.obstacle(to: map, replacedBy: statement)]
        case .unknown(let gap):
            let statement = gap.statement == nil ? cause.map { ": \($0)" } ?? "" : ""
            ofAll = [Obstacle(reason: "it is not known whether \(name) still exists: \(gap)\(statement)", needsSchema: true)]
        case .exists(let today):
            takeAdditions(today)
            takeMandatory(today)
            if output == .names { takeNames(today) } else { takePlaces(today, cause) }
        }
    }

    // MARK: - Alterations

    /// When a column is added, existing rows get a value in it. A row that is inserted again must get the same value.
    private func takeAdditions(_ today: TableToday) {
        for column in today.columns where column.origin == nil {
            guard let addition = column.addition, !UndoTable.canFill(column) else { continue }
            ofNewRows.append(
                Obstacle(reason: "`\(column.name)` of \(name) was added, and new rows get another value in it: \(addition.statement)"))
        }
    }

    private func takeMandatory(_ today: TableToday) {
        for (index, fate) in today.fates.enumerated() where map.columns[index].isNullable {
            guard case .kept(let kept) = fate, case let column = today.columns[kept.index], column.isMandatory else { continue }
            let cause = column.redefinedBy.map { ": \($0)" } ?? ", according to the schema"
            ofNulls[index] = Obstacle(reason: "\(shown(index)) does not accept NULL today\(cause)")
        }
    }

    /// The former name of a column.
    private func shown(_ index: Int) -> String { "`\(map.columns[index].name ?? "@\(index + 1)")` of \(name)" }

    private func takeNames(_ today: TableToday) {
        for (index, fate) in today.fates.enumerated() {
            let column = shown(index)
            switch fate {
            case .dropped(let statement): ofColumns[index] = Obstacle(reason: "\(column) is gone: \(statement)")
            case .kept(let kept):
                guard let obstacle = kept.obstacleToText else { continue }
                uncertainColumns.insert(index)
                ofColumns[index] = Obstacle(
                    reason: "\(column) has changed since then, \(obstacle)\(Self.cause(kept, in: today))", needsSchema: kept.isUndecided)
            }
        }
    }

    private func takePlaces(_ today: TableToday, _ cause: LoggedStatement?) {
        if (today.database, today.table) != (map.database, map.table) {
            let statement = cause.map { ": \($0)" } ?? ""
            ofAll.append(
                Obstacle(
                    reason: "\(name) is `\(today.database)`.`\(today.table)` today, which only sql output takes into account\(statement)"))
        }
        let found = today.fates.enumerated().compactMap { obstacle(to: $0, $1, in: today) }
        // One obstacle is enough. If a column was dropped or moved, other columns may have another position only because of that.
        if let first = found.first(where: { !$0.needsSchema }) ?? found.first { ofAll.append(first) }
    }

    /// Why a row event would not store the values of a column correctly; nil if it would.
    private func obstacle(to index: Int, _ fate: ColumnFate, in today: TableToday) -> Obstacle? {
        let column = shown(index)
        switch fate {
        case .dropped(let statement): return Obstacle(reason: "\(column) is gone: \(statement)")
        case .kept(let kept) where kept.index != index:
            let cause = Self.cause(kept, .position, in: today)
            return Obstacle(reason: "\(column) has another position today, which only sql output takes into account\(cause)")
        case .kept(let kept):
            let change = kept.changes.first { !isHarmless($0, kept) }
            // If the former definition of the column is not known, its change is not known either. The same bytes may be other text today.
            guard change != nil || kept.isUndecided else { return nil }
            let reason = kept.obstacleToRow ?? "which only sql output takes into account"
            let cause = Self.cause(kept, change?.aspect, in: today)
            return Obstacle(reason: "\(column) has changed since then, \(reason)\(cause)", needsSchema: kept.isUndecided)
        }
    }

    /// Whether the server reads row events as before, although the column has changed.
    private func isHarmless(_ change: KeptColumn.Change, _ column: KeptColumn) -> Bool {
        switch change.aspect {
        case .position: true
        case .name: !isFoundByName
        case .labels: column.obstacleToRow == nil
        case .type, .sign, .charset, .generation: false
        }
    }

    /// The statement that changed a column, as text for the end of a reason. If the column's former definition is not known, this is the
    /// last statement that defined the column.
    private static func cause(_ column: KeptColumn, _ aspect: ColumnAspect? = nil, in today: TableToday) -> String {
        let changes = column.changes.filter { aspect == nil ? $0.aspect != .position && $0.aspect != .name : $0.aspect == aspect }
        let definition = column.isUndecided && aspect != .position ? today.columns[column.index].redefinedBy : nil
        return (changes.lazy.compactMap(\.statement).first ?? definition).map { ": \($0)" } ?? ", according to the schema"
    }

    // MARK: - Changes

    /// The obstacles to undoing the rows of an event.
    func obstacles(to event: RowsEvent, of bytes: RawSpan, _ plan: RowPlan) throws(CodecError) -> [Obstacle] {
        var found = ofAll
        // Without a key, a row is found by all its known values.
        let isFoundWhole = output == .names && event.action != .delete && (key.isEmpty || key.contains { ofColumns[$0] != nil })
        // SQL output sets only columns that the change has changed. Obstacles in other columns do not matter.
        var changeable: [Int: Obstacle] = [:]
        if event.action == .delete {
            found += ofNewRows + ofColumns.sorted { $0.key < $1.key }.filter { event.beforeColumns[bit: $0.key] }.map(\.value)
        } else {
            if isFoundWhole { found += uncertainColumns.sorted().compactMap { ofColumns[$0] } }
            if output == .names, event.hasBefore { changeable = ofColumns }
        }
        guard !changeable.isEmpty || !ofNulls.isEmpty else { return found }
        var changed: Set<Int> = []
        var nulls: Set<Int> = []
        var rows = try RowReader(bytes, event: event, plan: plan)
        while try rows.next() {
            for column in changeable.keys where !changed.contains(column) && changes(column, rows) { changed.insert(column) }
            for column in ofNulls.keys where !nulls.contains(column) {
                let after = rows.afterIndex(of: column)
                if let before = rows.beforeIndex(of: column), rows.before(before).isNull {
                    if after == nil || output == .places || changes(column, rows) { nulls.insert(column) }
                }
                if isFoundWhole, let after, rows.after(after).isNull { nulls.insert(column) }
            }
        }
        return found + changed.sorted().compactMap { changeable[$0] } + nulls.sorted().compactMap { ofNulls[$0] }
    }

    private func changes(_ column: Int, _ rows: borrowing RowReader) -> Bool {
        guard let after = rows.afterIndex(of: column), let before = rows.beforeIndex(of: column) else { return false }
        return !rows.after(after).isSame(as: rows.before(before))
    }
}
