import Synchronization

/// Applies and undoes the steps of tables.
///
/// A log may alter a table thousands of times, and each TABLE_MAP in between needs all steps before and after it. So the results are kept after
/// every ``stride`` steps and at each copy of the table, and a question replays only the steps up to the next result that is known.
extension TableLineage {
    static let stride = 8

    /// The columns of a table on the way back from today.
    struct Past: Equatable, Sendable {
        var layout: Layouts
        /// The ALTERs of a schema file that led to these columns.
        var revisions: ArraySlice<TableSchema.Revision> = []

        static func == (left: Past, right: Past) -> Bool { left.revisions.count == right.revisions.count && left.layout == right.layout }

        fileprivate mutating func undo(_ step: Step) {
            // If the file has the same ALTER as the log, it also has the columns before that ALTER.
            if let revision = revisions.popLast(), step.edits == .success(revision.edits) {
                layout = .success(TableLayout(columns: revision.columns.map { TableLayout.Column($0) }))
            } else {
                revisions = []
                layout = layout.undoing(step)
            }
        }
    }

    /// The results that are kept. Several threads use them.
    final class Memo: Sendable {
        fileprivate let results = Mutex(Results())

        /// How many questions were answered, and how many steps and copies were passed for them.
        var workCount: Int { results.withLock { $0.workCount } }

        func countWork() { results.withLock { $0.workCount += 1 } }
        func course(from stop: Stop) -> Course? { results.withLock { $0.courses[stop] } }
        func keep(_ course: Course, from stop: Stop) { results.withLock { $0.courses[stop] = course } }

        /// Forgets the results that depend on the end of the log.
        func forgetCourses() { results.withLock { ($0.courses, $0.courseEnds.layouts, $0.births) = ([:], [:], [:]) } }
    }

    fileprivate struct Results {
        /// If the results take more memory, by a rough estimate, they are forgotten.
        private static let maxBytes = 64 << 20

        var ends = Ends<Steps>()
        var courseEnds = Ends<Stop>()
        var courses: [Stop: Course] = [:]
        /// The columns with which lives began, on the way back from today.
        var births: [Int: Past] = [:]
        var trails: [Trail.Key: Trail] = [:]
        var workCount = 0
        var byteCount = 0

        mutating func makeRoom() { if byteCount > Self.maxBytes { self = Results(workCount: workCount) } }
    }

    fileprivate struct Steps: Hashable {
        var life: Int
        var indices: Range<Int>
    }

    fileprivate struct Start<Way: Hashable & Sendable>: Hashable {
        var way: Way
        var layout: TableLayout
    }

    /// The columns at the end of a way, by the columns at its beginning. Both lack their ``TableLayout/Past``.
    fileprivate struct Ends<Way: Hashable & Sendable> {
        var layouts: [Start<Way>: Layouts] = [:]

        /// Keeps the end for each start that was passed, and puts back what was removed there.
        ///
        /// - Returns: The estimated bytes of the new results.
        mutating func keep(_ end: inout Layouts, for passed: [(start: Start<Way>, past: TableLayout.Past)]) -> Int {
            var byteCount = 0
            for (start, past) in passed.reversed() {
                if layouts.updateValue(end, forKey: start) == nil { byteCount += start.layout.byteEstimate + end.byteEstimate }
                guard case .success(var layout) = end else { continue }
                layout.prepend(past)
                end = .success(layout)
            }
            return byteCount
        }
    }

    /// The columns of a life on the way back from one of its steps.
    fileprivate struct Trail {
        struct Key: Hashable {
            var life: Int
            /// The table whose columns the way begins with.
            var heir: Int
        }

        /// The number of steps at which the way begins, and the columns there.
        var top: Int
        var beginning: Past
        /// By the number of steps before them: a multiple of ``TableLineage/stride``. Only those from ``bottom`` on are valid.
        var marks: [Int: Past] = [:]
        var bottom = Int.max
    }

    // MARK: - Forward

    /// The columns of a table at a position, according to its CREATE TABLE and the statements after it.
    func forward(_ life: Int, after count: Int) -> Layouts {
        let table = lives[life]
        let end = table.stepCount(before: count)
        let known = end / Self.stride
        memo.results.withLock { $0.workCount += 1 + end % Self.stride }
        return table.steps[known * Self.stride..<end].reduce(known > 0 ? table.marks[known - 1] : table.origin) { $0.applying($1) }
    }

    /// The columns at the end of a course.
    ///
    /// - Parameter today: The columns of a table today.
    func follow(_ layout: TableLayout, from first: Stop, today: (TableName) -> Past) -> Layouts {
        var current = Layouts.success(layout)
        var passed: [(start: Start<Stop>, past: TableLayout.Past)] = []
        var passedBytes = 0
        var next: Stop? = first
        while let stop = next, case .success(var layout) = current {
            if stop != first, passedBytes <= TableHistory.maxBytes {
                let past = layout.removePast()
                let start = Start(way: stop, layout: layout)
                passed.append((start, past))
                passedBytes += layout.byteEstimate
                if let end = memo.results.withLock({ $0.courseEnds.layouts[start] }) {
                    current = end
                    break
                }
            }
            let passage = passage(from: stop)
            do throws(Gap) {
                for leg in passage.legs { layout = try applying(leg, to: layout, today: today) }
                current = .success(layout)
            } catch { current = .failure(error) }
            next = passage.next
        }
        guard !passed.isEmpty else { return current }
        return memo.results.withLock { [current] results in
            var end = current
            results.makeRoom()
            let byteCount = results.courseEnds.keep(&end, for: passed)
            results.byteCount += byteCount
            return end
        }
    }

    private func applying(_ leg: Leg, to layout: TableLayout, today: (TableName) -> Past) throws(Gap) -> TableLayout {
        switch leg {
        case .steps(let life, let steps):
            let end: Layouts = memo.results.withLock { apply(steps, of: life, to: layout, &$0) }
            return try end.get()
        case .unknown(let gap): throw gap
        case .copyToToday(let handover): return try layout.copied(to: today(lives[handover.heir].name).layout.get(), by: handover.taken)
        case .copy(let handover, let stepCount):
            let heir = lives[handover.heir]
            var copy = layout
            let past = copy.removePast()
            if heir.model != handover.former { copy = try copy.copied(to: heir.origin.get(), by: handover.taken) }
            copy = try applying(.steps(life: handover.heir, 0..<stepCount), to: copy, today: today)
            copy.mergeChanges(from: layout, to: heir, heir.steps[..<stepCount])
            copy.prepend(past)
            return copy
        }
    }

    /// Later steps overwrite what earlier steps have noted about a column. So replays that begin at different steps soon have equal columns, and
    /// the rest is done once.
    private func apply(_ steps: Range<Int>, of life: Int, to layout: TableLayout, _ results: inout Results) -> Layouts {
        results.makeRoom()
        var current = Layouts.success(layout)
        var passed: [(start: Start<Steps>, past: TableLayout.Past)] = []
        var passedBytes = 0
        for index in steps {
            guard case .success(var layout) = current else { break }
            if index % Self.stride == 0, steps.upperBound - index > Self.stride, passedBytes <= TableHistory.maxBytes {
                let past = layout.removePast()
                let start = Start(way: Steps(life: life, indices: index..<steps.upperBound), layout: layout)
                passed.append((start, past))
                passedBytes += layout.byteEstimate
                current = .success(layout)
                if let end = results.ends.layouts[start] {
                    current = end
                    break
                }
            }
            current = current.applying(lives[life].steps[index])
            results.workCount += 1
        }
        let byteCount = results.ends.keep(&current, for: passed)
        results.byteCount += byteCount
        return current
    }

    // MARK: - Backwards

    /// The columns of a table at a position, according to the schema of today and the statements after the position. If these do not show them,
    /// a table that was created with the same definition and took its name may do so.
    func backward(_ life: Int, after count: Int, today: (TableName) -> Past) -> Layouts {
        var descents: [(key: Trail.Key, steps: Range<Int>)] = []
        var (life, bottom) = (life, lives[life].stepCount(before: count))
        var past: Past
        while true {
            let table = lives[life]
            past = table.end.map { Past(layout: .failure(Gap(Self.droppedUnseen, by: $0, remedy: .oldSchema))) } ?? today(table.name)
            past = undoing(bottom..<table.steps.count, Trail.Key(life: life, heir: life), from: past)
            guard case .failure = past.layout, let heir = table.twin, let birth = lives[heir].birth,
                case let top = table.stepCount(before: birth), top >= bottom
            else { break }
            descents.append((Trail.Key(life: life, heir: heir), bottom..<top))
            if lives[heir].repeatsModel, case .success = lives[heir].origin {
                past = Past(layout: lives[heir].origin)
                break
            }
            (life, bottom) = (heir, 0)
            memo.countWork()
            guard let known = memo.results.withLock({ $0.births[heir] }) else { continue }
            past = known
            break
        }
        for (index, descent) in descents.enumerated().reversed() {
            past = undoing(descent.steps, descent.key, from: past)
            guard index > 0 else { continue }
            memo.results.withLock { results in
                results.births[descent.key.life] = past
                results.byteCount += past.layout.byteEstimate
            }
        }
        return past.layout
    }

    private static let droppedUnseen = "the table was dropped later, and its CREATE TABLE is not in the binlog"

    private func undoing(_ steps: Range<Int>, _ key: Trail.Key, from beginning: Past) -> Past {
        memo.results.withLock { results in
            results.makeRoom()
            var (past, index) = (beginning, steps.upperBound)
            func undoStep() {
                index -= 1
                past.undo(lives[key.life].steps[index])
                results.workCount += 1
            }
            if steps.count > Self.stride {
                var trail = results.trails.removeValue(forKey: key) ?? Trail(top: index, beginning: beginning)
                // In a log that is still being read, new steps move the top. The marks are valid again from the first one that is unchanged.
                var isValid = trail.top == index && trail.beginning == beginning
                (trail.top, trail.beginning) = (index, beginning)
                let goal = (steps.lowerBound + Self.stride - 1) / Self.stride * Self.stride
                while index > goal {
                    if isValid, case let known = max(goal, trail.bottom), known < index, let mark = trail.marks[known] {
                        (past, index) = (mark, known)
                        continue
                    }
                    undoStep()
                    guard index % Self.stride == 0 else { continue }
                    let old = trail.marks.updateValue(past, forKey: index)
                    if old == nil { results.byteCount += past.layout.byteEstimate }
                    isValid = isValid || index >= trail.bottom && old == past
                }
                trail.bottom = isValid ? min(trail.bottom, goal) : goal
                results.trails[key] = trail
            }
            while index > steps.lowerBound { undoStep() }
            return past
        }
    }

    /// The first position at which the last step of a table changes the result of ``backward(_:after:today:)``.
    ///
    /// - Parameter earliest: Positions before this one do not matter.
    func firstPosition(changedByLastStepOf life: Int, notBefore earliest: Int, today: Past) -> Int {
        let steps = lives[life].steps
        var (old, new) = (today, today)
        for index in steps.indices.reversed() {
            let position = steps[index].statement + 1
            if position <= earliest { return earliest }
            if index < steps.count - 1 {
                if old == new { return position }
                if case (.failure, .failure) = (old.layout, new.layout) { return position }
                old.undo(steps[index])
            }
            new.undo(steps[index])
            memo.results.withLock { $0.workCount += 1 }
        }
        return earliest
    }
}

extension Result<TableLayout, TableLineage.Gap> {
    var byteEstimate: Int { if case .success(let layout) = self { layout.byteEstimate } else { 0 } }

    /// The columns after one more step.
    func applying(_ step: TableLineage.Step) -> Self {
        following(step) { layout, edits throws(TableLayout.Misfit) in try layout.apply(edits, by: step.statement) }
    }

    /// The columns before a step.
    fileprivate func undoing(_ step: TableLineage.Step) -> Self {
        following(step) { layout, edits throws(TableLayout.Misfit) in try layout.undo(edits, by: step.statement) }
    }

    private func following(
        _ step: TableLineage.Step, _ change: (inout TableLayout, [ColumnEdit]) throws(TableLayout.Misfit) -> Void
    ) -> Self {
        guard case .success(var layout) = self else { return self }
        switch step.edits {
        case .failure(let gap): return .failure(gap)
        case .success(let edits):
            do throws(TableLayout.Misfit) { try change(&layout, edits) } catch {
                return .failure(TableLineage.Gap(error.reason, by: step.statement, remedy: layout.isNumbered ? .schema : error.remedy))
            }
            return .success(layout)
        }
    }
}
