import BinlogInput
import Common

/// The SQL that undoes the row changes of a table: the parts that are the same for all rows, made once for a TABLE_MAP.
///
/// ``UndoColumns`` describes the properties that it forwards.
final class UndoTable {
    /// With the names that the table and its columns have today.
    let map: TableMapEvent
    let columns: UndoColumns
    private let parts: TableSQL
    /// Nil if the table does not depend on the time zone.
    let zoned: ZonedTable?
    /// How ``RowProof`` has read the rows of the last event.
    var proof: ProofTable?
    /// The parts for the last event.
    @exclusivity(unchecked) private(set) var images: UndoColumns.Images

    var insertHead: [UInt8] { parts.insertHead }
    var deleteHead: [UInt8] { parts.deleteHead }
    /// `` `database`.`table` ``.
    var quotedName: [UInt8] { parts.name }
    /// The names of the columns in backticks.
    var names: [[UInt8]] { parts.columnNames }
    /// See ``TableSQL/needsPlainBackslashes``.
    var needsPlainBackslashes: Bool { parts.needsPlainBackslashes }
    var changesByItself: [Bool] { parts.changesByItself }
    var values: ColumnLabels { parts.values }
    var assignments: ColumnLabels { parts.assignments }
    /// The text before the values of the primary key.
    var keyLabels: ColumnLabels { parts.conditions.key }
    /// The text before the values of ``comparedColumns``.
    var comparedLabels: ColumnLabels { parts.conditions.whole }

    var comparesAll: Bool { columns.comparesAll }
    var isText: [Bool] { columns.isText }
    var isNamed: [Bool] { columns.isNamed }
    var filled: (names: [UInt8], values: [UInt8]) { columns.filled }
    var hasSpecialCondition: [Bool] { columns.hasSpecialCondition }
    var floatLabels: ColumnLabels { columns.floatLabels }
    var wholeDigits: [Int?] { columns.wholeDigits }

    var beforeIndices: [Int] { images.beforeIndices }
    var afterIndices: [Int] { images.afterIndices }
    var conditionColumns: [Int] { images.conditionColumns }
    var conditionLabels: ColumnLabels { images.conditionLabels }
    var comparedColumns: [Int] { images.comparedColumns }
    var isFoundByKey: Bool { images.isFoundByKey }
    /// The beginning of an INSERT, up to the first value of the row image.
    var insertPrefix: [UInt8] { insertHead + images.insertedNames + Array("VALUES (".utf8) + filled.values }

    /// The only column of the primary key if it is an integer, as AUTO_INCREMENT needs it; nil for other keys and unknown ones.
    static func integerKey(of map: TableMapEvent) -> Int? {
        guard map.primaryKey.count == 1, let column = map.primaryKey.first?.column,
            [.tiny, .short, .int24, .long, .longLong].contains(map.columns[column].type), !map.columns[column].isGenerated
        else { return nil }
        return column
    }

    /// Whether the binlog names all columns.
    static func knowsNames(of map: TableMapEvent) -> Bool { map.columns.allSatisfy { $0.name != nil } }

    /// Makes a table that is prepared for an event.
    init(_ map: TableMapEvent, _ columns: UndoColumns, for event: RowsEvent) {
        var parts = columns.parts
        parts.setName(of: map)
        self.map = map
        self.columns = columns
        self.parts = parts
        zoned = ZonedTable(map, parts, columns.comparisons, isUndone: true)
        images = columns.images(of: event)
    }

    /// Appends the beginning of an UPDATE, up to the first column that gets its old value back.
    @inline(__always)
    func appendUpdatePrefix(to sink: inout ByteSink) {
        sink.append(contentsOf: parts.updateHead)
        if !images.unchangedAssignments.isEmpty { sink.append(contentsOf: images.unchangedAssignments) }
    }

    /// The text after the value of a condition on a column.
    ///
    /// - Parameter labels: the texts before the values.
    func ending(_ column: Int, _ labels: ColumnLabels) -> [UInt8] {
        (labels === parts.conditions.key ? columns.endings.key : columns.endings.whole)[column]
    }

    /// Prepares the SQL for the rows of an event.
    @inline(__always)
    func prepare(for event: RowsEvent) { if !images.fits(event) { images = columns.images(of: event) } }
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
        guard let wholeDigits else { return magnitude == magnitude.rounded(.down) && powers.contains(magnitude) }
        return powers.indices.contains(wholeDigits) && powers[wholeDigits] == magnitude
    }
}
