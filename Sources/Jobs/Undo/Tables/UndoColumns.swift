import BinlogInput
import Common

/// The parts of an ``UndoTable`` that do not depend on the table's name.
final class UndoColumns {
    /// The first table with these columns.
    let map: TableMapEvent
    let parts: TableSQL
    let comparisons: [ColumnComparison]
    /// Whether a row that is found by its key must also have all other values that are known of it.
    let comparesAll: Bool
    /// Whether a column can have different values that SQL takes for equal: `1` and `1.0` in JSON, or 0 and -0.
    let hasAmbiguousNumbers: Bool
    /// Whether a column is text. Different texts, such as `a` and `A`, can be equal as keys, according to the collation.
    let isText: [Bool]
    /// Columns that SQL can name: neither hidden columns of indexes nor generated columns.
    let isNamed: [Bool]
    /// Columns that were added later without a default, and the initial values of their types. Each has a comma after it.
    let filled: (names: [UInt8], values: [UInt8])
    /// Whether a condition on a column may need more than the text in ``Images/conditionLabels``.
    let hasSpecialCondition: [Bool]
    let endings: (whole: [[UInt8]], key: [[UInt8]])
    /// The text before values for which ``FloatLimit`` returns true.
    let floatLabels: ColumnLabels
    /// See ``TableMapEvent/Column/wholeDigits``. The columns are those of today.
    let wholeDigits: [Int?]
    private(set) lazy var guarded: GuardedColumns = GuardedColumns(self)
    private var images: [Images] = []
    private static let maxImages = 16

    /// - Parameter map: A TABLE_MAP whose columns have names.
    init(_ map: TableMapEvent, comparesAll: Bool) {
        let definitions = map.columns.indices.map { map.fate?.changedDefinition(of: $0) }
        let comparisons = zip(map.columns, definitions).map { ColumnComparison($0, today: $1, namesLabels: true) }
        self.map = map
        self.comparisons = comparisons
        self.comparesAll = comparesAll
        hasAmbiguousNumbers = map.columns.contains { [.json, .float, .double].contains($0.type) }
        parts = TableSQL(map, comparisons)
        isNamed = map.columns.map { !$0.isGenerated && !$0.isHidden && ($0.name != nil || map.fate == nil) }
        filled = Self.filledColumns(map)
        wholeDigits = zip(map.columns, definitions).map { column, today in today.map(\.wholeDigits) ?? column.wholeDigits }
        isText = comparisons.map(\.isText)
        floatLabels = ColumnLabels(parts.columnNames.map { $0 + Array("+0e0<=>".utf8) }, separator: Array(" AND ".utf8))
        hasSpecialCondition = zip(map.columns, comparisons).map { $0.type == .float || !$1.ending(isKey: false).isEmpty }
        endings = (comparisons.map { $0.ending(isKey: false) }, comparisons.map { $0.ending(isKey: true) })
    }

    private static func filledColumns(_ map: TableMapEvent) -> (names: [UInt8], values: [UInt8]) {
        var (names, values): ([UInt8], [UInt8]) = ([], [])
        for column in map.columns {
            guard let name = column.name, let value = column.insertedExpression else { continue }
            names += ByteSink.identifier(name) + Array(", ".utf8)
            values += Array("\(value), ".utf8)
        }
        return (names, values)
    }

    /// The parts for the row images of an event.
    func images(of event: RowsEvent) -> Images {
        if let known = images.first(where: { $0.fits(event) }) { return known }
        if images.count == Self.maxImages { images.removeFirst() }
        let made = Images(event, self)
        images.append(made)
        return made
    }

    /// The parts that depend on the kind of a change, and on the columns in its row images.
    final class Images {
        private let event: RowsEvent
        /// The place of each column in an image; -1 if the image does not have it.
        let beforeIndices: [Int]
        let afterIndices: [Int]
        /// The columns of an INSERT in parentheses, with a space on each side.
        let insertedNames: [UInt8]
        /// Assignments of columns with ON UPDATE CURRENT_TIMESTAMP to themselves, for an UPDATE that would otherwise change these columns.
        /// They are needed if the images do not have the former values of the columns. Each assignment has a comma after it.
        let unchangedAssignments: [UInt8]
        /// The columns by which a row is found.
        let conditionColumns: [Int]
        let conditionLabels: ColumnLabels
        /// Whether ``conditionColumns`` are the primary key.
        let isFoundByKey: Bool
        /// The columns that are compared after a row was found by its key.
        let comparedColumns: [Int]
        /// Whether the condition is the whole after image, with only a label before each value, except for some values of ``conditionFloats``.
        let isConditionPlain: Bool
        /// The FLOAT and DOUBLE columns among the ``conditionColumns``.
        let conditionFloats: [Int]

        fileprivate init(_ event: RowsEvent, _ table: UndoColumns) {
            let (map, parts) = (table.map, table.parts)
            let before = Self.indices(event.hasBefore ? event.beforeColumns : [], map.columns.count)
            let after = Self.indices(event.hasAfter ? event.afterColumns : [], map.columns.count)
            self.event = event
            (beforeIndices, afterIndices) = (before, after)
            let columns = map.columns.indices.filter { table.isNamed[$0] }
            let inserted = columns.filter { before[$0] >= 0 }.map { parts.columnNames[$0] }.joined(separator: ", ".utf8)
            insertedNames = Array(" (".utf8) + table.filled.names + Array(inserted) + Array(") ".utf8)
            let unchanged = columns.filter { parts.changesByItself[$0] && before[$0] < 0 && map.columns[$0].name != nil }
            unchangedAssignments = unchanged.map { parts.columnNames[$0] }.flatMap { $0 + [UInt8(ascii: "=")] + $0 + Array(", ".utf8) }
            let isKnown = { (column: Int) in before[column] >= 0 || after[column] >= 0 }
            let known = columns.filter(isKnown)
            let key = map.primaryKey.map(\.column)
            // A column of the key may be generated. It is compared only if some other columns are not known, because its value is computed
            // from them.
            isFoundByKey = !key.isEmpty && key.allSatisfy(isKnown) && (key.allSatisfy { table.isNamed[$0] } || known.count < columns.count)
            let condition = isFoundByKey ? key : known
            let endings = isFoundByKey ? table.endings.key : table.endings.whole
            conditionColumns = condition
            isConditionPlain =
                !condition.isEmpty && condition == map.columns.indices.filter { after[$0] >= 0 }
                && condition.allSatisfy { map.columns[$0].type != .json && endings[$0].isEmpty }
            conditionFloats = condition.filter { [.float, .double].contains(map.columns[$0].type) }
            conditionLabels = isFoundByKey ? parts.conditions.key : parts.conditions.whole
            // MySQL 5.7 and 8.0 find no row if the condition on a binary key is repeated. Only the text of a key needs a stricter one.
            comparedColumns = isFoundByKey && table.comparesAll ? known.filter { table.isText[$0] || !key.contains($0) } : []
        }

        @inline(__always)
        func fits(_ other: RowsEvent) -> Bool { event.action == other.action && event.hasSameColumns(as: other) }

        private static func indices(_ columns: [UInt8], _ count: Int) -> [Int] {
            var next = 0
            return (0..<count).map { index in
                guard index / 8 < columns.count, columns[index / 8] >> UInt8(index % 8) & 1 == 1 else { return -1 }
                defer { next += 1 }
                return next
            }
        }
    }
}
