import Common

/// The names that tables have had along a log. Letter case is ignored, because some servers ignore it.
package struct TableRenames: Sendable {
    private struct Step {
        /// The place of the statement in the log, and the number of the step among all.
        let order: UInt64
        let number: Int
        /// The name before or after it; nil if the table is created or dropped.
        let other: TableName?
    }

    /// For each name: how tables have got it, and how they have lost it, in the order of the log.
    private var beginnings: [TableName: [Step]] = [:]
    private var ends: [TableName: [Step]] = [:]
    private var count = 0

    mutating func take(_ statement: TableStatement, at order: UInt64) {
        let effects = statement.effects
        // After an online schema change, the name still stands for the same rows.
        for case .renames(let name, _) in effects where ShadowName.isOfTool(name.table) { return }
        for effect in effects {
            count += 1
            switch effect {
            case .creates(let name): beginnings[name.lowercased, default: []].append(Step(order: order, number: count, other: nil))
            case .drops(let name): ends[name.lowercased, default: []].append(Step(order: order, number: count, other: nil))
            case .renames(let name, let newName):
                ends[name.lowercased, default: []].append(Step(order: order, number: count, other: newName))
                beginnings[newName.lowercased, default: []].append(Step(order: order, number: count, other: name))
            case .empties, .alters: break
            }
        }
    }

    /// All names of the table that has a name just before a place of the log, from its first one to its last.
    package func names(of name: TableName, before order: UInt64) -> [TableName] {
        var names = [name]
        var step = ends[name.lowercased]?.first { $0.order >= order }
        while let found = step, let next = found.other {
            names.append(next)
            step = ends[next.lowercased]?.first { $0.number > found.number }
        }
        step = beginnings[name.lowercased]?.last { $0.order < order }
        while let found = step, let former = found.other {
            names.insert(former, at: 0)
            step = beginnings[former.lowercased]?.last { $0.number < found.number }
        }
        return names
    }
}
