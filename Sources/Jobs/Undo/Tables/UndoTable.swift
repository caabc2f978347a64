import BinlogInput
import Common

/// The SQL that undoes the row changes of a table: the parts that are the same for all rows, made once for a TABLE_MAP.
final class UndoTable {
    /// With the names that the table and its columns have today.
    let map: TableMapEvent
    private let parts: TableSQL
    let deleteHead: [UInt8]
    /// `` `database`.`table` ``.
    var quotedName: [UInt8] { parts.name }
    /// The names of the columns in backticks.
    let names: [[UInt8]]
    /// Whether a column is text. Different texts, such as `a` and `A`, can be equal as keys, according to the collation.
    let isText: [Bool]
    /// See ``TableSQL/needsPlainBackslashes``.
    var needsPlainBackslashes: Bool { parts.needsPlainBackslashes }
    /// Columns that SQL can name: neither hidden columns of indexes nor generated columns.
    let isNamed: [Bool]
    /// Columns that were added later without a default, each with a comma after it, and the initial values of their types.
    let filled: (names: [UInt8], values: [UInt8])
    let changesByItself: [Bool]
    let values: ColumnLabels
    let assignments: ColumnLabels
    /// Whether a condition on a column may need more than the text in ``conditionLabels``.
    let hasSpecialCondition: [Bool]
    private let endings: (whole: [[UInt8]], key: [[UInt8]])
    /// The text before values for which ``FloatLimit`` returns true.
    let floatLabels: ColumnLabels
    /// See ``TableMapEvent/Column/wholeDigits``. The columns are those of today.
    let wholeDigits: [Int?]
    /// Nil if the table does not depend on the time zone.
    let zoned: ZonedTable?
    /// The text before the values of the primary key.
    var keyLabels: ColumnLabels { parts.conditions.key }
    /// How ``RowProof`` has read the rows of the last event.
    var proof: ProofTable?

    // The properties below depend on the columns in the row images of the last event.
    private var event: RowsEvent?
    private(set) var insertPrefix: [UInt8] = []
    /// The beginning of an UPDATE, up to the first column that gets its old value back.
    private(set) var updatePrefix: [UInt8] = []
    /// The place of each column in an image; -1 if the image does not have it.
    private(set) var beforeIndices: [Int] = []
    private(set) var afterIndices: [Int] = []
    /// The columns by which a row is found.
    private(set) var conditionColumns: [Int] = []
    private(set) var conditionLabels: ColumnLabels
    /// Whether a row that is found by its key must also have all other values that are known of it.
    let comparesAll: Bool
    /// The columns that are compared after a row was found by its key, and the text before their values.
    private(set) var comparedColumns: [Int] = []
    let comparedLabels: ColumnLabels
    /// Whether ``conditionColumns`` are the primary key.
    private(set) var isFoundByKey = false

    /// The only column of the primary key if it is an integer, as AUTO_INCREMENT needs it; nil for other keys and unknown ones.
    static func integerKey(of map: TableMapEvent) -> Int? {
        guard map.primaryKey.count == 1, let column = map.primaryKey.first?.column,
            [.tiny, .short, .int24, .long, .longLong].contains(map.columns[column].type), !map.columns[column].isGenerated
        else { return nil }
        return column
    }

    /// Whether the binlog names all columns.
    static func knowsNames(of map: TableMapEvent) -> Bool { map.columns.allSatisfy { $0.name != nil } }

    /// - Parameters:
    ///   - event: A TABLE_MAP whose columns have names.
    ///   - comparesAll: See ``comparesAll``.
    init(_ event: TableMapEvent, comparesAll: Bool = false) {
        let map = event
        let definitions = event.columns.indices.map { event.fate?.changedDefinition(of: $0) }
        let comparisons = zip(event.columns, definitions).map { ColumnComparison($0, today: $1, namesLabels: true) }
        let parts = TableSQL(map, comparisons)
        self.map = map
        self.parts = parts
        self.comparesAll = comparesAll
        deleteHead = parts.deleteHead
        names = parts.columnNames
        isNamed = map.columns.map { !$0.isGenerated && !$0.isHidden && ($0.name != nil || event.fate == nil) }
        filled = Self.filledColumns(map)
        changesByItself = parts.changesByItself
        values = parts.values
        assignments = parts.assignments
        conditionLabels = parts.conditions.whole
        comparedLabels = parts.conditions.whole
        wholeDigits = zip(event.columns, definitions).map { column, today in today.map(\.wholeDigits) ?? column.wholeDigits }
        zoned = ZonedTable(map, parts, comparisons, isUndone: true)
        isText = comparisons.map(\.isText)
        floatLabels = ColumnLabels(parts.columnNames.map { $0 + Array("+0e0<=>".utf8) }, separator: Array(" AND ".utf8))
        hasSpecialCondition = zip(event.columns, comparisons).map { $0.type == .float || !$1.ending(isKey: false).isEmpty }
        endings = (comparisons.map { $0.ending(isKey: false) }, comparisons.map { $0.ending(isKey: true) })
    }

    /// The text after the value of a condition on a column.
    ///
    /// - Parameter labels: the texts before the values.
    func ending(_ column: Int, _ labels: ColumnLabels) -> [UInt8] {
        (labels === parts.conditions.key ? endings.key : endings.whole)[column]
    }

    /// Prepares the SQL for the rows of an event.
    func prepare(for event: RowsEvent) {
        if let last = self.event, last.action == event.action, last.hasSameColumns(as: event) { return }
        self.event = event
        beforeIndices = Self.indices(event.hasBefore ? event.beforeColumns : [], map.columns.count)
        afterIndices = Self.indices(event.hasAfter ? event.afterColumns : [], map.columns.count)
        let columns = map.columns.indices.filter { isNamed[$0] }
        insertPrefix = parts.insertHead + Array(" (".utf8) + filled.names
        for (position, column) in columns.filter({ beforeIndices[$0] >= 0 }).enumerated() {
            insertPrefix += (position == 0 ? [] : Array(", ".utf8)) + names[column]
        }
        insertPrefix += Array(") VALUES (".utf8) + filled.values
        updatePrefix = parts.updateHead + unchangedAssignments
        let isKnown = { [beforeIndices, afterIndices] (column: Int) in beforeIndices[column] >= 0 || afterIndices[column] >= 0 }
        let known = columns.filter(isKnown)
        let key = map.primaryKey.map(\.column)
        // A column of the key may be generated. It is compared only if some other columns are not known, because its value is computed from
        // them.
        isFoundByKey =
            !key.isEmpty && key.allSatisfy(isKnown) && (key.allSatisfy { isNamed[$0] } || known.count < columns.count)
        conditionColumns = isFoundByKey ? key : known
        conditionLabels = isFoundByKey ? parts.conditions.key : parts.conditions.whole
        // MySQL 5.7 and 8.0 find no row if the condition on a binary key is repeated. Only the text of a key needs a stricter one.
        comparedColumns = isFoundByKey && comparesAll ? known.filter { isText[$0] || !key.contains($0) } : []
    }

    private static func indices(_ columns: [UInt8], _ count: Int) -> [Int] {
        var next = 0
        return (0..<count).map { index in
            guard index / 8 < columns.count, columns[index / 8] >> UInt8(index % 8) & 1 == 1 else { return -1 }
            defer { next += 1 }
            return next
        }
    }
}

/// The value at the end of the range of a FLOAT(M,D): the last one of FLOAT(8,2) is 999999.99, which a FLOAT stores as 1e6.
///
/// Servers take 1e6 for a number outside of that range. MySQL finds no row that is equal to it, and both servers warn when they store it,
/// though they store the same value again. DOUBLE(M,D) has no such value. Tried on MySQL 9.7 and MariaDB 10.11 with all numbers of digits.
enum FloatLimit {
    /// 10^0 to 10^38, as a FLOAT stores them.
    private static let powers: [Float] = (0...38).map { Float("1e\($0)") ?? .infinity }

    /// Whether a value is at the end of its range.
    ///
    /// - Parameter wholeDigits: Digits before the point, M-D; nil if they are not known, so that it may be any power of ten.
    static func isBeyond(_ value: borrowing RowValue, _ wholeDigits: Int?) -> Bool {
        guard case .float = value.kind, let number = value.floatingPoint else { return false }
        let magnitude = Float(number.magnitude)
        guard let wholeDigits else { return powers.contains(magnitude) }
        return powers.indices.contains(wholeDigits) && powers[wholeDigits] == magnitude
    }
}
