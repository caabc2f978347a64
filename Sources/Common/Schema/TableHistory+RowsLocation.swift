/// Where the rows that a table had at a position are at the end of the log.
package struct RowsLocation: Hashable, Sendable {
    package struct Name: Hashable, Sendable {
        package var database: String
        package var table: String
    }

    /// The name of the table that has them; nil if it was dropped, or if that is not known.
    package var database: String?
    package var table: String?
    /// The statement that created another table with a name that this table had before.
    package var nameReusedBy: LoggedStatement?
    /// The name that another table took, in ``TableFate/replaced(by:)`` or else in ``nameReusedBy``.
    package var takenName: Name?
    /// The last TRUNCATE TABLE and the last EXCHANGE PARTITION since then, and the last statement of any kind that removed or added rows without
    /// row events.
    package var truncatedBy: LoggedStatement?
    package var exchangedBy: LoggedStatement?
    package var emptiedBy: LoggedStatement?
    /// If the rows were copies of the rows of another table: the statement by which this table took its place.
    package var swappedInBy: LoggedStatement?
    /// If inserted rows may be such copies, because the table was empty when it took the place of the other one: that statement.
    package var swappedInEmptyBy: LoggedStatement?
}

extension TableHistory {
    /// Follows the rows of a table. Unlike ``fate(of:at:)``, this does not look at columns, and takes little time.
    ///
    /// - Parameter order: The position at which the table has this name.
    package func locateRows(database: String, table: String, since order: UInt64) -> RowsLocation {
        let (one, other) = readings(database, table, at: order)
        let found = one.locateRows(database, table, order)
        return other.map { $0.locateRows(database, table, order) == found } ?? true ? found : RowsLocation()
    }

    private func locateRows(_ database: String, _ table: String, _ order: UInt64) -> RowsLocation {
        let (name, count) = (name(database, table), count(upTo: order))
        guard !isFull else { return RowsLocation() }
        switch lives.find(name, after: count) {
        case .unchanged: return RowsLocation(database: database, table: table)
        case .none, .gone: return RowsLocation()
        case .life(let life):
            let course = lives.course(from: lives.stop(at: life, named: name, after: count))
            let taken = (course.replacement ?? course.reuse).map { RowsLocation.Name(database: $0.name.database, table: $0.name.table) }
            let last = lives.lives[course.life]
            guard last.end == nil, course.replacement == nil else { return RowsLocation(takenName: taken) }
            let today = last.name == name ? TableName(database: database, table: table) : spellings[last.name] ?? last.name
            let swap = lives.pendingHandover(to: life, named: name, after: count)
            func statement(_ index: Int?) -> LoggedStatement? { index.map { statements[$0] } }
            return RowsLocation(
                database: today.database, table: today.table, nameReusedBy: statement(course.reuse?.taken), takenName: taken,
                truncatedBy: statement(course.emptyings[.truncation]), exchangedBy: statement(course.emptyings[.exchange]),
                emptiedBy: statement(course.emptyings.values.max()), swappedInBy: statement(swap?.taken),
                swappedInEmptyBy: statement(lives.handoverBeforeCopy(to: life, after: count)?.taken))
        }
    }

    /// Whether a statement names a table that meets a condition.
    package func hasTable(where isMeant: (_ database: String, _ table: String) -> Bool) -> Bool { lives.hasName(where: isMeant) }

    /// Whether a tool for online schema changes has created a table of this name for its work, according to the statements up to now.
    package func isShadow(database: String, table: String) -> Bool {
        lives.shadows.contains(name(database, table)) || folded.contains { $0.isShadow(database: database, table: table) }
    }

    /// The first position at which the last statement may have changed the result of ``complete(_:at:)`` for the tables with a name.
    ///
    /// - Parameter earliest: Positions before this one do not matter.
    package func firstOrder(changedByLastStatementIn database: String, table: String, notBefore earliest: UInt64) -> UInt64 {
        let count = count(upTo: earliest)
        let position = ([self] + folded).map { $0.firstPosition(changedIn: $0.name(database, table), notBefore: count) }.min() ?? count
        return position >= statements.count ? .max : position > count ? statements[position - 1].order : earliest
    }

    private func firstPosition(changedIn name: TableName, notBefore earliest: Int) -> Int {
        let last = statements.count - 1
        guard !isFull, last >= 0 else { return earliest }
        let life: Int
        switch lives.find(name, after: last) {
        case .life(let found): life = found
        case .none: return last
        case .unchanged, .gone: return earliest
        }
        let table = lives.lives[life]
        // The columns of a table also show those of its model.
        let beginning = table.model == nil ? max(earliest, table.birth ?? 0) : earliest
        guard table.end == nil, table.name == name else { return beginning }
        guard table.steps.last?.statement == last else { return statements.count }
        return lives.firstPosition(changedByLastStepOf: life, notBefore: beginning, today: today(name))
    }

    /// A measure of the work that all answers have needed: the number of answers, and of the ALTERs and copies that were passed for them.
    package var workCount: Int { folded.reduce(lives.memo.workCount) { $0 + $1.workCount } }
}
