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
        var remedy: SchemaGap.Remedy

        init(_ reason: String, by statement: Int? = nil, remedy: SchemaGap.Remedy = .none) {
            self.reason = reason
            self.statement = statement
            self.remedy = remedy
        }
    }

    /// The columns of a table, or why they are not known.
    typealias Layouts = Result<TableLayout, Gap>

    struct Step: Sendable {
        var statement: Int
        /// What ALTER TABLE changed; a reason if that is not understood.
        var edits: Result<[ColumnEdit], Gap>
    }

    struct Life: Sendable {
        /// The last name that the table had.
        var name: TableName
        /// The columns that the table had at first.
        var origin: Layouts
        /// The columns that it has after the last statement.
        var latest: Layouts
        /// Whether the same columns are stored elsewhere, too: in ``origin``, in ``marks``, or in a table that was created LIKE this one.
        var isLatestShared = true
        /// The statements that changed its columns.
        var steps: [Step] = []
        /// The columns after every ``TableLineage/stride`` steps.
        var marks: [Layouts] = []
        /// The numbers of the statement that created it, of the one that dropped it, and of the last one that changed anything.
        var birth: Int?
        var end: Int?
        var lastChange: Int
        /// The number of the last ALTER TABLE that changed no column, but may have shifted times; -1 if there is none.
        var lastRebuild = -1
        /// The numbers of the statements that removed or added rows without row events.
        var emptyings: [TableStatement.Emptying: [Int]] = [:]
        /// The table whose definition it was created with.
        var model: Int?
        /// Whether its CREATE TABLE spells out the definition of ``model``, instead of saying LIKE.
        var repeatsModel = false
        /// The table whose rows an online schema change copies into it.
        var source: Int?
        /// The position from which it has rows; nil if none were seen, or if they were not awaited.
        var filledAfter: Int?
        /// Whether gh-ost, pt-online-schema-change or LHM has created it as a copy of ``source``.
        var isOfTool = false
        var isOfGhost = false
        /// The names that it left to tables which may have its rows, those that it left to other tables, and those that it got from others.
        /// Each list is in the order in which the names were taken.
        var handovers: [Handover] = []
        var reuses: [Handover] = []
        var inherited: [Handover] = []
        /// What the user has said about its earlier names that no other table has taken, and the statements that renamed it.
        var answers: [TableName: (statement: Int, isCopied: Bool)] = [:]
        /// The first table that has this one as its ``model`` and got one of its names.
        var twin: Int?

        /// How many of its steps are before a position.
        func stepCount(before count: Int) -> Int { steps.partitionPoint(where: { $0.statement >= count }) }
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
    var former = FormerTables([])
    /// Whether the rows of a table were copied to the next table with its name, according to the user; nil to let the log decide.
    var isCopied: @Sendable (_ database: String, _ table: String) -> Bool? = { _, _ in nil }
    /// Whether the first rows of every new table are awaited, because it may be such a copy.
    var awaitsAllRows = false
    private var temporaries: Set<TemporaryName> = []
    /// The names of the tables that tools for online schema changes have created for their work.
    private(set) var shadows: Set<TableName> = []
    /// The tables that may be copies, and have no rows yet.
    private(set) var unfilled: Set<Int> = []
    private(set) var memo = Memo()

    static let unseen = Gap("the table's CREATE TABLE is not in the binlog", remedy: .schema)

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
        let nextClearing = database.clearings[database.clearings.partitionPoint(where: { $0 >= count })...].first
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

    /// Whether the log shows that no table has the name at a position.
    func isAbsent(_ name: TableName, after count: Int) -> Bool {
        guard let database = databases[name.database] else { return false }
        return database.holders[name.table]?.last(notAfter: count).map { $0.life == nil } ?? (database.clearings.first ?? .max < count)
    }

    /// The statement that gave a name to the table that has it after the last statement. Nil if no statement did, or if no table has the name.
    func lastNaming(of name: TableName) -> Int? {
        guard let holder = databases[name.database]?.holders[name.table]?.last, holder.life != nil, holder.after > 0 else { return nil }
        return holder.after - 1
    }

    /// Whether a statement has a name that meets a condition.
    func hasName(where isMeant: (_ database: String, _ table: String) -> Bool) -> Bool {
        databases.contains { database, tables in tables.holders.keys.contains { isMeant(database, $0) } }
    }

    // MARK: - Statements

    /// Applies the actions of the statement with the number `index`. The numbers grow by one.
    mutating func take(_ actions: [TableStatement.Action], _ index: Int, threadID: UInt32) {
        prepareChange()
        for action in actions { take(action, index, threadID: threadID) }
        // A name that a table has only in the middle of a statement does not count.
        for action in actions { if let name = action.tables.last { noteHandover(of: name, index) } }
    }

    /// Notes that a trigger repeats the changes of one table in another one.
    mutating func takeTrigger(on source: TableName, into target: TableName, isOfTool: Bool) {
        guard source != target, let copy = holder(of: target), lives[copy].birth != nil, lives[copy].source == nil else { return }
        prepareChange()
        let original = life(of: source)
        lives[copy].source = original
        unfilled.insert(copy)
        guard isOfTool else { return }
        lives[copy].isOfTool = true
        if lives[copy].model == nil { (lives[copy].model, lives[copy].repeatsModel) = (original, true) }
        if ShadowName.isOfTriggerTool(target.table) { shadows.insert(target) }
    }

    /// Notes that rows are written to a table after `count` statements, which are all up to now.
    mutating func takeRows(of name: TableName, after count: Int) {
        guard let life = holder(of: name), unfilled.remove(life) != nil else { return }
        prepareChange()
        lives[life].filledAfter = lives[life].filledAfter ?? count
    }

    private mutating func prepareChange() {
        // A copy of the lineage may go on with other statements.
        if isKnownUniquelyReferenced(&memo) { memo.forgetCourses() } else { memo = Memo() }
    }

    private mutating func take(_ action: TableStatement.Action, _ index: Int, threadID: UInt32) {
        func isHidden(_ name: TableName) -> Bool { temporaries.contains(TemporaryName(threadID: threadID, name: name)) }
        let hidden = "the statement may refer to a temporary table of the same name"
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
            guard ShadowName.isOfGhost(name.table) else { return }
            lives[lives.count - 1].source = source
            lives[lives.count - 1].isOfTool = true
            lives[lives.count - 1].isOfGhost = true
            unfilled.insert(lives.count - 1)
            shadows.formUnion([name, TableName(database: name.database, table: ShadowName.changelog(ofGhost: name.table))])
        case .alter(let name, let edits) where edits.isEmpty:
            let life = life(of: name)
            lives[life].lastRebuild = index
        case .alter(let name, let edits):
            alter(name, isHidden(name) ? .failure(Gap(hidden, by: index)) : .success(edits), index)
        case .unknown(let name, let reason): alter(name, .failure(Gap(reason, by: index)), index)
        case .empty(let name, let kind):
            let life = life(of: name)
            lives[life].emptyings[kind, default: []].append(index)
            if kind == .truncation, lives[life].source != nil, lives[life].inherited.last?.former != lives[life].source {
                lives[life].filledAfter = nil
                unfilled.insert(life)
            }
            lives[life].lastChange = index
        case .rename(let name, let newName, let mayBeMissing):
            let isKnown = holder(of: name) != nil
            if mayBeMissing && !isKnown || isHidden(name) {
                let reason = isHidden(name) ? hidden : "it is unknown whether the statement had an effect"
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

    private func isAbsent(_ name: TableName) -> Bool { isAbsent(name, after: .max) }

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
        let origin: Result<TableLayout, Gap> = (isAbsent(name) ? nil : former[name]).map { .success($0) } ?? .failure(Self.unseen)
        lives.append(Life(name: name, origin: origin, latest: origin, lastChange: -1))
        let last = databases[name.database]?.holders[name.table]?.last?.after
        hold(name, lives.count - 1, (last ?? (databases[name.database]?.clearings.last).map { $0 + 1 } ?? 0) - 1)
        return lives.count - 1
    }

    private mutating func begin(_ name: TableName, _ layout: Layouts, _ index: Int) {
        if let life = holder(of: name) { end(life, index) }
        var life = Life(name: name, origin: layout, latest: layout, lastChange: index)
        life.birth = index
        lives.append(life)
        if awaitsAllRows { unfilled.insert(lives.count - 1) }
        hold(name, lives.count - 1, index)
    }

    private mutating func end(_ life: Int, _ index: Int) {
        unfilled.remove(life)
        lives[life].end = index
        lives[life].lastChange = index
        setLatest(.failure(Self.unseen), of: life)
    }

    private mutating func setLatest(_ layout: Layouts, of life: Int) {
        if !lives[life].isLatestShared { byteCount -= lives[life].latest.byteEstimate }
        byteCount += layout.byteEstimate
        lives[life].latest = layout
        lives[life].isLatestShared = false
    }

    private mutating func alter(_ name: TableName, _ edits: Result<[ColumnEdit], Gap>, _ index: Int) {
        let life = life(of: name)
        if lives[life].birth == nil, lives[life].steps.isEmpty, former.isOfToday(name),
            case .success(let before) = lives[life].origin,
            case .success(let after) = lives[life].origin.applying(Step(statement: index, edits: edits)),
            before.columns.compactMap(\.definition).isDeclared(like: after.columns.compactMap(\.definition)),
            after.columns.contains(where: { $0.redefined == index })
        {
            // The user's definition already has the effect of the statement, so it may be from after the statement.
            let gap = Gap("the old schema already includes the effect of this statement", by: index, remedy: .oldSchema)
            (lives[life].origin, lives[life].latest) = (.failure(gap), .failure(gap))
        }
        lives[life].steps.append(Step(statement: index, edits: edits))
        lives[life].lastChange = index
        setLatest(lives[life].latest.applying(lives[life].steps[lives[life].steps.count - 1]), of: life)
        guard lives[life].steps.count % Self.stride == 0 else { return }
        lives[life].marks.append(lives[life].latest)
        lives[life].isLatestShared = true
    }

    private mutating func rename(_ name: TableName, to newName: TableName, _ index: Int) {
        let life = life(of: name)
        if let other = holder(of: newName), other != life { end(other, index) }
        hold(name, nil, index)
        hold(newName, life, index)
        if let answer = isCopied(name.database, name.table) { lives[life].answers[name] = (index, answer) }
        lives[life].name = newName
        lives[life].lastChange = index
    }

    /// Notes that a statement gave a name to a table, if another table had the name before.
    private mutating func noteHandover(of name: TableName, _ index: Int) {
        guard let holders = databases[name.database]?.holders[name.table], let last = holders.last, last.after == index + 1,
            let heir = last.life, let place = holders.dropLast().lastIndex(where: { $0.life != nil }), let former = holders[place].life,
            former != heir
        else { return }
        if let known = lives[heir].inherited.last, known.former == former {
            // At its next swap, a copy may be put aside under the name that its original had in the end. It gets no rows by that.
            if known.name == name ? known.taken == index : showsCopy(known) { return }
        }
        var handover = Handover(name: name, former: former, heir: heir, released: holders[place + 1].after - 1, taken: index)
        lives[former].answers[name] = nil
        handover.isCopied = answer(to: handover)
        if leavesRows(handover) { lives[former].reuses.append(handover) } else { lives[former].handovers.append(handover) }
        lives[heir].inherited.append(handover)
        if lives[former].twin == nil, lives[heir].model == former { lives[former].twin = heir }
    }

    /// What the user has said about a handover. The user may name the table as it was called at the time of a change, before it was renamed.
    private func answer(to handover: Handover) -> Bool? {
        if let answer = isCopied(handover.name.database, handover.name.table) { return answer }
        let former = lives[handover.former]
        let earlier = former.answers.values.filter { $0.statement < handover.released }.max { $0.statement < $1.statement }
        if let earlier { return earlier.isCopied }
        let isCopy = former.inherited.last { $0.name == handover.name }?.isCopied == true
        return isCopy && lives[handover.heir].birth != handover.taken ? true : nil
    }
}

extension [TableLineage.Holder] {
    /// The holder of the name after `count` statements. The holders are in the order of the log.
    fileprivate func last(notAfter count: Int) -> TableLineage.Holder? { self[..<self.partitionPoint(where: { $0.after > count })].last }
}

extension Array {
    /// How many elements are before the first one that meets a condition. All elements after that one must meet it, too.
    package func partitionPoint(where isReached: (Element) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if isReached(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
