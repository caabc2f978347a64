import BinlogInput
import Common
import Glibc

/// The part of a ``ScriptSurvey`` that only the rows show: which columns were updated, and how many decimals the old values have.
struct ValueSurvey {
    /// One more than the greatest D of FLOAT(M,D) and DOUBLE(M,D).
    private static let unlimitedDecimals = 31
    private static let powers: [Double] = (0..<unlimitedDecimals).map { Double("1e\($0)") ?? .infinity }

    private var isChanged: [Bool]
    /// The places in the after image of the columns in ``isChanged``, in ascending order.
    private var changedPlaces: [Int] = []
    /// The FLOAT and DOUBLE columns whose decimals are still limited.
    private var floats: [FloatColumn] = []
    private var decimals: [Int: Int] = [:]
    /// Whether both images of an UPDATE have the same columns; nil until the first one is read.
    private var hasSameColumns: Bool?

    private struct FloatColumn {
        let column: Int
        let isSingle: Bool
        /// Its place in the before image; nil until the first row is read.
        var place: Int?
        var decimals = 0
        var power: Double = 1
    }

    init(_ map: TableMapEvent) {
        isChanged = map.columns.map { _ in false }
        for (index, column) in map.columns.enumerated() where [.float, .double].contains(column.type) && !column.isGenerated {
            floats.append(FloatColumn(column: index, isSingle: column.type == .float))
        }
    }

    @inline(__always)
    func needsRows(of action: RowsEvent.Action) -> Bool { action == .update || action == .delete && !floats.isEmpty }

    /// Reads all rows of an event. All events must have the same plan.
    ///
    /// - Returns: Whether the ``findings(in:)`` have changed.
    mutating func record(_ bytes: RawSpan, _ plan: (event: RowsEvent, plan: RowPlan), updatedRowCount: inout UInt64) throws(CodecError)
        -> Bool
    {
        let isUpdate = plan.event.hasAfter
        if isUpdate, hasSameColumns == nil { hasSameColumns = plan.event.beforeColumns == plan.event.afterColumns }
        let hasEqualImages = plan.event.action == .update && hasSameColumns == true
        let start = bytes.withUnsafeBytes { $0.baseAddress }
        var hasNews = false
        var rows = try RowReader(bytes, event: plan.event, plan: plan.plan)
        while try rows.next() {
            if isUpdate { updatedRowCount += 1 }
            if isUpdate, !(hasEqualImages && changesOnlyKnownColumns(rows, at: start)), recordChanges(rows, hasEqualImages) {
                hasNews = true
            }
            if !floats.isEmpty, recordDecimals(rows, isUpdate: isUpdate) { hasNews = true }
        }
        return hasNews
    }

    func findings(in map: TableMapEvent) -> ScriptSurvey.Table {
        var table = ScriptSurvey.Table()
        for (index, column) in map.columns.enumerated() {
            guard let name = column.name else { continue }
            if isChanged[index] { table.changedColumns.insert(name) }
            table.decimals[name] = decimals[index]
        }
        return table
    }

    /// Compares the bytes between the columns that earlier rows have changed, which is much faster than comparing each value. The first of
    /// these bytes say which values are NULL.
    ///
    /// - Parameter start: The first byte of the event.
    @inline(__always)
    private func changesOnlyKnownColumns(_ row: borrowing RowReader, at start: UnsafeRawPointer?) -> Bool {
        guard let start else { return false }
        var (before, after) = (start + row.beforeRange.lowerBound, start + row.afterRange.lowerBound)
        func isSame(upTo beforeEnd: UnsafeRawPointer, _ afterEnd: UnsafeRawPointer) -> Bool {
            beforeEnd - before == afterEnd - after && memcmp(before, after, afterEnd - after) == 0
        }
        for place in changedPlaces {
            let (old, new) = (row.before(place), row.after(place))
            if old.isNull || new.isNull { continue }
            let (oldBytes, newBytes) = (old.encoded, new.encoded)
            guard let oldStart = oldBytes.baseAddress, let newStart = newBytes.baseAddress, isSame(upTo: oldStart, newStart) else {
                return false
            }
            (before, after) = (oldStart + oldBytes.count, newStart + newBytes.count)
        }
        return isSame(upTo: start + row.beforeRange.upperBound, start + row.afterRange.upperBound)
    }

    /// - Returns: Whether the row is the first to change some column.
    private mutating func recordChanges(_ row: borrowing RowReader, _ hasEqualImages: Bool) -> Bool {
        let count = changedPlaces.count
        for place in 0..<row.afterCount {
            let value = row.after(place)
            let column = value.columnIndex
            guard !isChanged[column] else { continue }
            if let before = hasEqualImages ? place : row.beforeIndex(of: column), row.before(before).isSame(as: value) { continue }
            isChanged[column] = true
            changedPlaces.append(place)
        }
        guard changedPlaces.count > count else { return false }
        changedPlaces.sort()
        return true
    }

    /// - Returns: Whether a value that is restored has more decimals than the earlier ones of its column.
    @inline(__always)
    private mutating func recordDecimals(_ row: borrowing RowReader, isUpdate: Bool) -> Bool {
        var hasNews = false
        for index in floats.indices {
            var float = floats[index]
            if isUpdate, !isChanged[float.column] { continue }
            if float.place == nil {
                float.place = row.beforeIndex(of: float.column)
                floats[index] = float
            }
            guard let place = float.place, let number = row.before(place).floatingPoint else { continue }
            // An unchanged value is not restored. If it counted, the result would depend on the rows that this thread has seen before.
            if isUpdate, !row.changes(column: float.column) { continue }
            if Self.survives(number, in: float, power: float.power) { continue }
            // Rounding can spoil a number with more decimals than it needs, such as 0.11 with 23. So the search begins at 0.
            let needed = Self.powers.firstIndex { Self.survives(number, in: float, power: $0) } ?? Self.unlimitedDecimals
            guard needed > float.decimals else { continue }
            (float.decimals, float.power) = (needed, Self.powers[min(needed, Self.unlimitedDecimals - 1)])
            (floats[index], decimals[float.column], hasNews) = (float, needed, true)
        }
        if hasNews { floats.removeAll { $0.decimals == Self.unlimitedDecimals } }
        return hasNews
    }

    /// Whether a column stores a number unchanged. A server rounds only the fraction: see `Field_real::truncate`.
    ///
    /// - Parameter power: 10 to the power of the column's decimals.
    @inline(__always)
    private static func survives(_ number: Double, in float: FloatColumn, power: Double) -> Bool {
        let whole = number.rounded(.down)
        let stored = whole + ((number - whole) * power).rounded(.toNearestOrEven) / power
        return float.isSingle ? Float(stored) == Float(number) : stored == number
    }
}
