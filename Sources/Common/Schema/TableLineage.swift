/// Which table had which name at each position of a log, and which statements changed it.
///
/// The life of a table is the time from its CREATE TABLE to its DROP TABLE, whatever names the table has. If the log has no CREATE TABLE for it,
/// the table is older than the log, or it was created while the binlog was off. A position is a number of statements: "after 3" means after the
/// third one.
struct TableLineage: Sendable {
    /// Why something is not known, and the statement that is the reason.
    struct Gap: Error, Hashable, Sendable {
        var reason: String
        var statement: Int?

        init(_ reason: String, by statement: Int? = nil) {
            self.reason = reason
            self.statement = statement
        }
    }

    struct Step: Sendable {
        var statement: Int
        /// What ALTER TABLE changed; a reason if that is not understood.
        var edits: Result<[ColumnEdit], Gap>
    }

    struct Life: Sendable {
        /// The last name that the table had.
        var name: TableName
        /// The columns that the table had at first.
        var origin: Result<TableLayout, Gap>
        /// The columns that it has after the last statement.
        var latest: Result<TableLayout, Gap>
        /// Whether the same columns are stored elsewhere, too: in ``origin``, or in a table that was created LIKE this one.
        var isLatestShared = true
        /// The statements that changed its columns.
        var steps: [Step] = []
        /// The numbers of the statement that created it, of the one that dropped it, of the last one that removed or added rows without row
        /// events, and of the last one that changed anything.
        var birth: Int?
        var end: Int?
        var emptied: Int?
        var lastChange: Int
        /// The table that it was created LIKE.
        var model: Int?
        /// A copy that was created LIKE this table and got its name later. The columns of the copy show those of this table. It is not known
        /// whether the copy has the rows.
        var successor: Successor?
    }

    struct Successor: Sendable {
        var life: Int
        /// The statement that renamed both.
        var statement: Int
    }

    /// The table that has a name from a position on.
    fileprivate struct Holder: Sendable {
        var after: Int
        /// Nil if no table has the name.
        var life: Int?
    }

    private struct Database: Sendable {
        var holders: [String: [Holder]] = [:]
        /// The names of the tables that exist after the last statement.
        var taken: Set<String> = []
        /// The numbers of the statements after which the database had no tables.
        var clearings: [Int] = []
    }

    private struct TemporaryName: Hashable, Sendable {
        var threadID: UInt32
        var name: TableName
    }

    private var databases: [String: Database] = [:]
    private(set) var lives: [Life] = []
    /// Estimated bytes that all columns take in memory. Columns that several tables share are counted once.
    private(set) var byteCount = 0
    private var temporaries: Set<TemporaryName> = []

    static let unseen = Gap("the log does not have the statement that created the table")

    // MARK: - Who has a name

    enum Found {
        case life(Int)
        /// No statement of the log concerns it.
        case unchanged
        /// No table can have the name at that position. The number is that of the statement that shows it.
        case none(Int)
        /// A later statement shows that the table no longer exists, although no statement dropped it by its name. The number is that of the
        /// later statement.
        case gone(Int)
    }

    func find(_ name: TableName, after count: Int) -> Found {
        guard let database = databases[name.database] else { return .unchanged }
        let holders = database.holders[name.table] ?? []
        if let holder = holders.last(notAfter: count) { return holder.life.map { .life($0) } ?? .none(holder.after - 1) }
        let nextClearing = database.clearings.first { $0 >= count }
        let next = [nextClearing, holders.first.map { $0.after - 1 }].compactMap(\.self).min()
        return next.map { .gone($0) } ?? .unchanged
    }

    /// Whether a statement after a position concerns the table that has the name at that position.
    func hasChanged(_ name: TableName, after count: Int) -> Bool {
        guard let database = databases[name.database] else { return false }
        if let last = database.clearings.last, last >= count { return true }
        guard let holders = database.holders[name.table] else { return false }
        guard let life = holders.last(notAfter: count)?.life else { return true }
        return lives[life].lastChange >= count
    }

    /// The last statement that concerns the table that has the name at a position. It is before the position if no later statement concerns the
    /// table.
    func lastChange(of name: TableName, after count: Int) -> Int? {
        switch find(name, after: count) {
        case .unchanged: return nil
        case .none(let statement), .gone(let statement): return statement
        case .life(let life):
            let last = lives[path(of: life, after: count).life].lastChange
            return last >= 0 ? last : nil
        }
    }

    /// The statement that gave a name to the table that has it after the last statement. Nil if no statement did, or if no table has the name.
    func lastNaming(of name: TableName) -> Int? {
        guard let holder = databases[name.database]?.holders[name.table]?.last, holder.life != nil, holder.after > 0 else { return nil }
        return holder.after - 1
    }

    /// The statement after a position that gave a table's name to another table, while the first table was renamed.
    ///
    /// A table that is created later with the name does not count. In an online schema change, the new table is filled before it gets the name.
    ///
    /// - Returns: nil also if the table has its old name again after the last statement.
    func replacement(of life: Int, named name: TableName, after count: Int) -> Int? {
        let holders = databases[name.database]?.holders[name.table] ?? []
        guard lives[life].name != name,
            let next = holders.first(where: { $0.after > count && $0.life != nil && $0.life != life }), let other = next.life
        else { return nil }
        let statement = next.after - 1
        return lives[other].birth != statement && lives[life].end ?? .max > statement ? statement : nil
    }

    /// The changes to a table's columns after a position. If a copy got the table's name, the changes to the copy are included, and `life` is
    /// that of the copy.
    func path(of life: Int, after count: Int) -> (steps: [Step], life: Int) {
        var (life, count) = (life, count)
        var steps: [Step] = []
        while let next = lives[life].successor, next.statement >= count, let birth = lives[next.life].birth {
            steps += lives[life].steps.filter { $0.statement >= count && $0.statement < birth }
            life = next.life
            // The copy had the table's columns when it was created.
            count = birth
        }
        steps += lives[life].steps.drop { $0.statement < count }
        return (steps, life)
    }

    // MARK: - Statements

    /// Applies an action of the statement with the number `index`. The numbers grow by one.
    mutating func take(_ action: TableStatement.Action, _ index: Int, threadID: UInt32) {
        func isHidden(_ name: TableName) -> Bool { temporaries.contains(TemporaryName(threadID: threadID, name: name)) }
        let hidden = "it may be about a temporary table of the same name"
        switch action {
        case .create(let name, let definition, let keepsExisting):
            if keepsExisting, mayExist(name) { return }
            let columns = definition.schema(named: name).columns.map { TableLayout.Column($0) }
            let layout = TableLayout(columns: columns, charset: definition.charset)
            byteCount += layout.byteEstimate
            begin(name, .success(layout), index)
        case .createUnknown(let name, let reason, let keepsExisting):
            if !keepsExisting || !mayExist(name) { begin(name, .failure(Gap(reason, by: index)), index) }
        case .createLike(let name, let model, let keepsExisting):
            if keepsExisting, mayExist(name) { return }
            if isHidden(model) { return begin(name, .failure(Gap(hidden, by: index)), index) }
            let source = life(of: model)
            lives[source].isLatestShared = true
            begin(name, lives[source].latest, index)
            lives[lives.count - 1].model = source
        case .alter(let name, let edits):
            alter(name, isHidden(name) ? .failure(Gap(hidden, by: index)) : .success(edits), index)
        case .unknown(let name, let reason): alter(name, .failure(Gap(reason, by: index)), index)
        case .empty(let name):
            let life = life(of: name)
            lives[life].emptied = index
            lives[life].lastChange = index
        case .rename(let name, let newName, let mayBeMissing):
            let isKnown = holder(of: name) != nil
            if mayBeMissing && !isKnown || isHidden(name) {
                let reason = isHidden(name) ? hidden : "whether it had an effect is not known"
                for name in [name, newName] { alter(name, .failure(Gap(reason, by: index)), index) }
            } else {
                rename(name, to: newName, index)
            }
        case .drop(let name):
            // DROP TABLE IF EXISTS often names a table that does not exist.
            if isAbsent(name) { return }
            end(life(of: name), index)
            hold(name, nil, index)
        case .dropDatabase(let name), .createDatabase(let name):
            for table in databases[name]?.taken ?? [] {
                let name = TableName(database: name, table: table)
                if let life = holder(of: name) { end(life, index) }
                hold(name, nil, index)
            }
            databases[name, default: Database()].clearings.append(index)
        case .createTemporary(let name): temporaries.insert(TemporaryName(threadID: threadID, name: name))
        case .dropTemporary(let name): temporaries.remove(TemporaryName(threadID: threadID, name: name))
        }
    }

    private func holder(of name: TableName) -> Int? { databases[name.database]?.holders[name.table]?.last?.life }

    /// Whether the log shows that no table has the name.
    private func isAbsent(_ name: TableName) -> Bool {
        guard let database = databases[name.database] else { return false }
        return database.holders[name.table]?.last.map { $0.life == nil } ?? !database.clearings.isEmpty
    }

    private func mayExist(_ name: TableName) -> Bool { !isAbsent(name) }

    private mutating func hold(_ name: TableName, _ life: Int?, _ index: Int) {
        var database = databases.removeValue(forKey: name.database) ?? Database()
        if database.holders[name.table]?.last?.after == index + 1 { database.holders[name.table]?.removeLast() }
        database.holders[name.table, default: []].append(Holder(after: index + 1, life: life))
        if life == nil { database.taken.remove(name.table) } else { database.taken.insert(name.table) }
        databases[name.database] = database
    }

    /// The table that a statement refers to. If none is known, a new life begins: the table is older than the log, or the log does not have its
    /// CREATE TABLE.
    private mutating func life(of name: TableName) -> Int {
        if let life = holder(of: name) { return life }
        lives.append(Life(name: name, origin: .failure(Self.unseen), latest: .failure(Self.unseen), lastChange: -1))
        let last = databases[name.database]?.holders[name.table]?.last?.after
        hold(name, lives.count - 1, (last ?? (databases[name.database]?.clearings.last).map { $0 + 1 } ?? 0) - 1)
        return lives.count - 1
    }

    private mutating func begin(_ name: TableName, _ layout: Result<TableLayout, Gap>, _ index: Int) {
        if let life = holder(of: name) { end(life, index) }
        var life = Life(name: name, origin: layout, latest: layout, lastChange: index)
        life.birth = index
        lives.append(life)
        hold(name, lives.count - 1, index)
    }

    private mutating func end(_ life: Int, _ index: Int) {
        lives[life].end = index
        lives[life].lastChange = index
        setLatest(.failure(Self.unseen), of: life)
    }

    private mutating func setLatest(_ layout: Result<TableLayout, Gap>, of life: Int) {
        if !lives[life].isLatestShared { byteCount -= lives[life].latest.byteEstimate }
        byteCount += layout.byteEstimate
        lives[life].latest = layout
        lives[life].isLatestShared = false
    }

    private mutating func alter(_ name: TableName, _ edits: Result<[ColumnEdit], Gap>, _ index: Int) {
        let life = life(of: name)
        lives[life].steps.append(Step(statement: index, edits: edits))
        lives[life].lastChange = index
        setLatest(lives[life].latest.applying(lives[life].steps[lives[life].steps.count - 1]), of: life)
    }

    private mutating func rename(_ name: TableName, to newName: TableName, _ index: Int) {
        let life = life(of: name)
        // The table that had the new name before this statement, which may have renamed it, too.
        let holders = databases[newName.database]?.holders[newName.table] ?? []
        let former = holders.last?.after == index + 1 ? holders.dropLast().last?.life : holders.last?.life
        if let other = holder(of: newName), other != life { end(other, index) }
        hold(name, nil, index)
        hold(newName, life, index)
        lives[life].name = newName
        lives[life].lastChange = index
        guard let former, lives[life].model == former, let birth = lives[life].birth, lives[former].end == nil else { return }
        if (lives[former].steps.last?.statement ?? -1) < birth {
            lives[former].successor = Successor(life: life, statement: index)
        }
    }
}

extension Result<TableLayout, TableLineage.Gap> {
    fileprivate var byteEstimate: Int { if case .success(let layout) = self { layout.byteEstimate } else { 0 } }

    /// The columns after one more step.
    func applying(_ step: TableLineage.Step) -> Self {
        following(step) { layout, edits throws(TableLayout.Misfit) in try layout.apply(edits, by: step.statement) }
    }

    /// The columns before a step.
    func undoing(_ step: TableLineage.Step) -> Self {
        following(step) { layout, edits throws(TableLayout.Misfit) in try layout.undo(edits) }
    }

    private func following(
        _ step: TableLineage.Step, _ change: (inout TableLayout, [ColumnEdit]) throws(TableLayout.Misfit) -> Void
    ) -> Self {
        guard case .success(var layout) = self else { return self }
        switch step.edits {
        case .failure(let gap): return .failure(gap)
        case .success(let edits):
            do throws(TableLayout.Misfit) { try change(&layout, edits) } catch {
                return .failure(TableLineage.Gap(error.reason, by: step.statement))
            }
            return .success(layout)
        }
    }
}

extension [TableLineage.Holder] {
    /// The holder of the name after `count` statements. The holders are in the order of the log.
    fileprivate func last(notAfter count: Int) -> TableLineage.Holder? {
        var (low, high) = (0, self.count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle].after <= count { low = middle + 1 } else { high = middle }
        }
        return low > 0 ? self[low - 1] : nil
    }
}
