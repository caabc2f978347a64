/// Where the rows of a table are at the end of the log. They stay in a table that is renamed, and they move to a copy that takes its name.
extension TableLineage {
    /// Another table got a name that a table had before.
    struct Handover: Hashable, Sendable {
        var name: TableName
        /// The table that had the name, and the table that got it.
        var former: Int
        var heir: Int
        /// The statement that renamed or dropped the former table, and the statement that gave the name to the heir.
        var released: Int
        var taken: Int
    }

    /// A part of the changes that lead from the earlier columns of a table to its last ones.
    enum Leg {
        /// Steps of one life, by their indexes.
        case steps(life: Int, Range<Int>)
        /// The rows were copied to a table with a definition of its own. Columns are matched by their names.
        case copy(to: Layouts, statement: Int)
    }

    struct Course {
        /// The table that has the rows in the end.
        var life: Int
        var legs: [Leg] = []
        /// The statement by which an existing table took the name of ``life``, if it is not known whether the rows were copied to it.
        var replacement: Int?
        /// The statement that created another table with a former name of ``life``.
        var reuse: Int?
        /// The last statement of each kind that removed or added rows without row events.
        var emptyings: [TableStatement.Emptying: Int] = [:]
        /// Whether the rows were followed to another table only because the user said that they were copied.
        var hasUsedAnswer = false
        /// For each copy, the statements from its creation until it took the name.
        var copyings: [Range<Int>] = []
    }

    /// Follows the rows that a table had at a position.
    ///
    /// - Parameters:
    ///   - name: The table's name at that position.
    ///   - isCopied: Whether the rows are in the next table with the name, according to the user; nil to let the log decide.
    ///   - today: The columns of a table today.
    func course(of life: Int, named name: TableName, after count: Int, isCopied: Bool?, today: (TableName) -> Layouts) -> Course {
        var course = Course(life: life)
        var (name, count) = (name, count)
        var first = lives[life].stepCount(before: count)
        while let handover = copy(in: &course, named: name, after: count, isCopied: isCopied) {
            let (table, heir) = (lives[course.life], lives[handover.heir])
            let end = max(handover.released, heir.birth ?? 0) + 1
            course.add(table, steps: first..<max(first, table.stepCount(before: end)), statements: count..<end)
            first = 0
            if let birth = heir.birth, heir.model == course.life {
                if table.stepCount(before: end) > table.stepCount(before: birth) {
                    let gap = Gap("it was altered while its rows were copied", by: table.steps[table.stepCount(before: birth)].statement)
                    course.legs.append(.copy(to: .failure(gap), statement: handover.taken))
                }
            } else if heir.birth != nil, case .success = heir.origin {
                course.legs.append(.copy(to: heir.origin, statement: handover.taken))
            } else {
                // The changes of the heir up to now are part of the difference between the two tables.
                first = heir.stepCount(before: handover.taken)
                course.legs.append(.copy(to: today(heir.name), statement: handover.taken))
            }
            if let birth = heir.birth, birth < handover.taken { course.copyings.append(birth..<handover.taken) }
            (course.life, name, count) = (handover.heir, handover.name, handover.taken + 1)
        }
        let table = lives[course.life]
        course.add(table, steps: first..<table.steps.count, statements: count..<Int.max)
        return course
    }

    /// The handover after a position by which the rows of the course's table move to another table. If there is none, this notes in the course
    /// what other tables did with its names.
    private func copy(in course: inout Course, named name: TableName, after count: Int, isCopied: Bool?) -> Handover? {
        let table = lives[course.life]
        // A table that has its name again was only put aside for a while.
        guard table.end != nil || table.name != name else { return nil }
        for handover in table.handovers[table.handovers.partitionPoint(where: { $0.taken >= count })...] where handover.released >= count {
            // The answer was given for the first swap. A later table that is created with the name is more likely a rotation.
            let isRotation = isCopied == true && course.hasUsedAnswer && lives[handover.heir].birth == handover.taken
            if movesRows(handover, isCopied: isRotation ? nil : isCopied) {
                if !showsCopy(handover) { course.hasUsedAnswer = true }
                return handover
            }
            guard table.end ?? .max > handover.taken else { continue }
            // In an online schema change, the new table is filled before it gets the name. A table that is created with the name is empty.
            if isCopied == nil, lives[handover.heir].birth != handover.taken {
                course.replacement = handover.taken
                return nil
            }
            course.reuse = handover.taken
            // An online schema change may have replaced the table under its new name.
            guard let last = table.handovers.last, last != handover, last.released >= count, movesRows(last, isCopied: isCopied) else {
                return nil
            }
            return last
        }
        return nil
    }

    /// Whether the rows are in the heir after a handover. The user's answer is for all swaps of a table. So it must not deny the copy of a tool
    /// for online schema changes, or the rows would be looked for in the table that the tool has put aside.
    private func movesRows(_ handover: Handover, isCopied: Bool?) -> Bool {
        if lives[handover.heir].isOfTool, showsCopy(handover) { return true }
        return isCopied ?? showsCopy(handover)
    }

    /// Whether the log shows that the rows of the former table were copied to the heir before it got the name.
    private func showsCopy(_ handover: Handover) -> Bool {
        let heir = lives[handover.heir]
        return heir.source == handover.former && heir.filledAfter ?? .max <= handover.taken
    }

    /// The handover that a table was being filled for at a position; nil if it was an ordinary table then.
    ///
    /// - Parameter isCopied: See ``course(of:named:after:isCopied:today:)``, for the table with a name.
    func pendingHandover(to life: Int, named name: TableName, after count: Int, isCopied: (TableName) -> Bool?) -> Handover? {
        let inherited = lives[life].inherited
        guard let next = inherited[inherited.partitionPoint(where: { $0.taken >= count })...].first else { return nil }
        return isCopied(next.name) ?? (showsCopy(next) || ShadowName.isOfTool(name.table)) ? next : nil
    }
}

extension TableLineage.Course {
    /// Adds what happened to the table ``life`` while it had the rows.
    fileprivate mutating func add(_ table: TableLineage.Life, steps: Range<Int>, statements: Range<Int>) {
        if !steps.isEmpty { legs.append(.steps(life: life, steps)) }
        for (kind, all) in table.emptyings {
            guard let last = all[..<all.partitionPoint(where: { $0 >= statements.upperBound })].last, statements.contains(last) else {
                continue
            }
            emptyings[kind] = last
        }
    }
}
