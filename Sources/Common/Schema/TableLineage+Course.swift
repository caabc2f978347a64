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
        /// Whether the heir got the rows, according to the user; nil to let the log decide.
        var isCopied: Bool?
    }

    /// A table that has the rows from a position on.
    struct Stop: Hashable, Sendable {
        var life: Int
        /// Its name at that position.
        var name: TableName
        var count: Int
        /// The index of the first step that the rows have not passed yet.
        var firstStep: Int
        /// Whether the rows were followed to it only because the user said that they were copied.
        var hasUsedAnswer = false
    }

    /// A part of the changes that lead from the earlier columns of a table to its last ones.
    enum Leg {
        /// Steps of one life, by their indexes.
        case steps(life: Int, Range<Int>)
        /// The rows were copied to a table whose CREATE TABLE is known. So many of its steps may have come before the copy.
        case copy(Handover, stepCount: Int)
        /// The rows were copied to a table of which only the definition of today is known.
        case copyToToday(Handover)
        case unknown(Gap)
    }

    struct Course: Sendable {
        /// The table that has the rows in the end.
        var life: Int
        /// The handover by which an existing table took a name of ``life``, if it is not known whether the rows were copied to it.
        var replacement: Handover?
        /// The handover by which a table without the rows took a name of ``life``.
        var reuse: Handover?
        /// The last statement of each kind that removed or added rows without row events.
        var emptyings: [TableStatement.Emptying: Int] = [:]
    }

    /// What happens to the rows while one table has them.
    struct Passage {
        var course: Course
        var legs: [Leg] = []
        /// Nil if the rows stay in the table.
        var next: Stop?
    }

    /// - Parameter name: The table's name at the position.
    func stop(at life: Int, named name: TableName, after count: Int) -> Stop {
        Stop(life: life, name: name, count: count, firstStep: lives[life].stepCount(before: count))
    }

    /// Follows the rows that a table had at a position. A table may be swapped thousands of times, so the rest of the course is kept for each
    /// copy.
    func course(from first: Stop) -> Course {
        var passed: [(stop: Stop, course: Course)] = []
        var stop = first
        var course: Course
        while true {
            let passage = passage(from: stop)
            course = passage.course
            guard let next = passage.next else { break }
            passed.append((stop, course))
            stop = next
            guard let known = memo.course(from: next) else { continue }
            course = known
            break
        }
        for (stop, earlier) in passed.reversed() {
            course.reuse = course.reuse ?? earlier.reuse
            course.emptyings.merge(earlier.emptyings) { later, _ in later }
            if stop != first { memo.keep(course, from: stop) }
        }
        return course
    }

    func passage(from stop: Stop) -> Passage {
        memo.countWork()
        let table = lives[stop.life]
        var passage = Passage(course: Course(life: stop.life))
        guard let handover = move(from: stop, noting: &passage.course) else {
            passage.add(table, from: stop, before: .max)
            return passage
        }
        let heir = lives[handover.heir]
        let end = max(handover.released, heir.birth ?? 0) + 1
        passage.add(table, from: stop, before: end)
        var isDefined = false
        if let birth = heir.birth, heir.model == stop.life {
            isDefined = true
            if case let step = table.stepCount(before: birth), table.stepCount(before: end) > step {
                passage.legs.append(
                    .unknown(Gap("the table was altered while its rows were being copied", by: table.steps[step].statement)))
            }
        } else if heir.birth != nil, case .success = heir.origin {
            isDefined = true
        }
        // If only the definition of today is known, the changes of the heir up to now are part of the difference between the two tables.
        let stepCount = heir.stepCount(before: isDefined ? max(handover.taken, heir.filledAfter ?? 0) : handover.taken)
        passage.legs.append(isDefined ? .copy(handover, stepCount: stepCount) : .copyToToday(handover))
        passage.next = Stop(
            life: handover.heir, name: handover.name, count: handover.taken + 1, firstStep: stepCount,
            hasUsedAnswer: stop.hasUsedAnswer || !showsCopy(handover))
        return passage
    }

    /// The handover by which the rows move to another table; nil if they stay. This notes in the course what other tables did with the names of
    /// the table before that.
    private func move(from stop: Stop, noting course: inout Course) -> Handover? {
        let table = lives[stop.life]
        // A table that has its name again was only put aside for a while.
        guard table.end != nil || table.name != stop.name else { return nil }
        func later(_ all: [Handover]) -> ArraySlice<Handover> { all[all.partitionPoint(where: { $0.taken >= stop.count })...] }
        let end = table.end ?? .max
        var reuse = later(table.reuses).first { $0.released >= stop.count }
        var move: Handover?
        for handover in later(table.handovers) where handover.released >= stop.count {
            // The answer was given for the first swap. A later table that is created with the name is more likely a rotation.
            if stop.hasUsedAnswer, lives[handover.heir].birth == handover.taken {
                if handover.taken < (reuse?.taken ?? .max) { reuse = handover }
            } else if movesRows(handover) {
                move = handover
                break
            } else if end > handover.taken {
                course.replacement = handover
                break
            }
        }
        if let reuse, reuse.taken < min(end, move?.taken ?? .max) { course.reuse = reuse }
        return move
    }

    /// Whether the rows are known to stay in the former table. In an online schema change, the new table is filled before it gets the name.
    /// A table that is created with the name is empty.
    func leavesRows(_ handover: Handover) -> Bool {
        !movesRows(handover) && (handover.isCopied == false || lives[handover.heir].birth == handover.taken)
    }

    /// Whether the rows are in the heir after a handover. The user's answer is for all swaps of a table. So it must not deny the copy of a tool
    /// for online schema changes, or the rows would be looked for in the table that the tool has put aside.
    private func movesRows(_ handover: Handover) -> Bool {
        if lives[handover.heir].isOfTool, showsCopy(handover) { return true }
        return handover.isCopied ?? showsCopy(handover)
    }

    /// Whether the log shows that the rows of the former table were copied to the heir before it got the name.
    func showsCopy(_ handover: Handover) -> Bool {
        let heir = lives[handover.heir]
        return heir.source == handover.former && heir.filledAfter ?? .max <= handover.taken
    }

    /// The handover that a table was being filled for at a position; nil if it was an ordinary table then.
    func pendingHandover(to life: Int, named name: TableName, after count: Int) -> Handover? {
        let inherited = lives[life].inherited
        guard let next = inherited[inherited.partitionPoint(where: { $0.taken >= count })...].first else { return nil }
        return next.isCopied ?? (showsCopy(next) || ShadowName.isOfTool(name.table)) ? next : nil
    }

    /// The last handover to a table before a position, if the table got its copy of the rows only after it had got the name. The log does not
    /// show where such a copy ends.
    func handoverBeforeCopy(to life: Int, after count: Int) -> Handover? {
        let table = lives[life]
        guard let last = table.inherited[..<table.inherited.partitionPoint(where: { $0.taken >= count })].last else { return nil }
        return last.isCopied == true && (table.filledAfter ?? 0) > last.taken ? last : nil
    }
}

extension TableLineage.Passage {
    /// Adds what happened to a table while it had the rows.
    ///
    /// - Parameter end: The first statement after that.
    fileprivate mutating func add(_ table: TableLineage.Life, from stop: TableLineage.Stop, before end: Int) {
        let stepCount = table.stepCount(before: end)
        if stop.firstStep < stepCount { legs.append(.steps(life: stop.life, stop.firstStep..<stepCount)) }
        for (kind, all) in table.emptyings {
            guard let last = all[..<all.partitionPoint(where: { $0 >= end })].last, last >= stop.count else { continue }
            course.emptyings[kind] = last
        }
    }
}
