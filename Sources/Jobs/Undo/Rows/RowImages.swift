import Common
import LogFormat

/// Rows from the log and from a server, with their values in the normal forms of ``ReadBack``, so that they can be compared.
final class RowImages {
    /// A row. Its values are in the order of ``ProofTable/columns``.
    struct Image {
        fileprivate var firstCell: Int
    }

    /// A state that can be restored.
    struct Mark {
        fileprivate var cellCount = 0
        fileprivate var byteCount = 0
    }

    private struct Cell {
        static let null = -1
        static let unknown = -2

        var start = 0
        /// The number of bytes, ``null`` or ``unknown``.
        var count: Int
    }

    private static let keptBytes = 1 << 20

    private var cells: [Cell] = []
    private var bytes = ByteSink(capacity: 1 << 12)
    private var digested = ByteSink(capacity: 1 << 10)
    private var writer = ValueWriter()

    /// The memory that the rows use.
    var byteCount: Int { bytes.count + cells.count * MemoryLayout<Cell>.stride }
    var mark: Mark { Mark(cellCount: cells.count, byteCount: bytes.count) }

    /// Forgets the rows that were added after a state.
    func truncate(to mark: Mark) {
        cells.removeLast(cells.count - mark.cellCount)
        if mark.byteCount == 0 { bytes.removeAll(keeping: Self.keptBytes) } else { bytes.truncate(to: mark.byteCount) }
    }

    // MARK: - Rows

    /// Adds a row before and after its change; nil for an image that the change does not have.
    func add(_ row: borrowing RowReader, _ table: UndoTable, _ layout: ProofTable) -> (before: Image?, after: Image?) {
        let before = row.event.hasBefore ? Image(firstCell: cells.count) : nil
        if before != nil { for column in layout.columns { append(row.before(table.beforeIndices[column.index]), column.readBack) } }
        guard row.event.hasAfter else { return (before, nil) }
        let after = Image(firstCell: cells.count)
        for (position, column) in layout.columns.enumerated() {
            let index = table.afterIndices[column.index]
            if let before, index < 0 || row.after(index).isSame(as: row.before(table.beforeIndices[column.index])) {
                cells.append(cells[before.firstCell + position])
            } else {
                append(row.after(index), column.readBack)
            }
        }
        return (before, after)
    }

    private func append(_ value: borrowing RowValue, _ readBack: ReadBack) {
        guard !value.isNull else { return cells.append(Cell(count: Cell.null)) }
        let start = bytes.count
        readBack.append(logged: value, &writer, into: &bytes)
        cells.append(Cell(start: start, count: bytes.count - start))
    }

    /// Adds a row that a server has sent for ``ProofTable/head``.
    func add(_ found: [[UInt8]?], _ layout: ProofTable) -> Image {
        let image = Image(firstCell: cells.count)
        for position in layout.columns.indices {
            guard position < found.count, let value = found[position] else {
                cells.append(Cell(count: Cell.null))
                continue
            }
            let start = bytes.count
            layout.columns[position].readBack.append(read: value, into: &bytes)
            cells.append(Cell(start: start, count: bytes.count - start))
        }
        return image
    }

    /// Adds a row as it is after some of its columns got the values of `old`.
    ///
    /// - Parameter knownCount: The values from this position on are not known afterwards, because the server computes them.
    func add(_ present: Image, assigning positions: [Int], from old: Image, stamps: [Stamp], knownCount: Int, _ layout: ProofTable) -> Image
    {
        let image = Image(firstCell: cells.count)
        for position in layout.columns.indices {
            cells.append(position < knownCount ? cells[present.firstCell + position] : Cell(count: Cell.unknown))
        }
        for position in positions { cells[image.firstCell + position] = cells[old.firstCell + position] }
        for stamp in stamps { cells[image.firstCell + stamp.position] = Cell(count: Cell.unknown) }
        return image
    }

    // MARK: - Values

    private func value(of cell: Cell) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes.unsafeBytes[cell.start..<cell.start + max(0, cell.count)])
    }

    /// Whether a value is known. One that the server will compute is not.
    func knows(_ position: Int, of image: Image) -> Bool { cells[image.firstCell + position].count != Cell.unknown }

    /// A copy of a value; nil for NULL.
    func value(_ position: Int, of image: Image) -> [UInt8]? {
        let cell = cells[image.firstCell + position]
        return cell.count < 0 ? nil : Array(value(of: cell))
    }

    /// The first value of a row as an integer; nil if it is not a decimal number of up to 18 digits without a sign.
    func firstInteger(of image: Image) -> Int? {
        let digits = value(of: cells[image.firstCell])
        guard (1...18).contains(digits.count), digits.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 }) else { return nil }
        return digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
    }

    /// Whether two rows have the same value in a column. A value that is not known equals any other.
    func isSame(_ position: Int, _ one: Image, _ other: Image) -> Bool {
        let (left, right) = (cells[one.firstCell + position], cells[other.firstCell + position])
        guard left.count == right.count else { return left.count == Cell.unknown || right.count == Cell.unknown }
        return left.start == right.start || value(of: left).bytes.isEqual(to: value(of: right).bytes)
    }

    /// Whether the images of an UPDATE have the same bytes for a column in the log. ``isSame(_:_:_:)`` is also true for 0 and -0.
    func isShared(_ position: Int, _ before: Image, _ after: Image) -> Bool {
        let (old, new) = (cells[before.firstCell + position], cells[after.firstCell + position])
        return old.start == new.start && old.count == new.count
    }

    /// Like ``isSame(_:_:_:)``, but false if the value of the first row is not known.
    func isKnownSame(_ position: Int, _ one: Image, _ other: Image) -> Bool {
        cells[one.firstCell + position].count != Cell.unknown && isSame(position, one, other)
    }

    // MARK: - Digests

    /// Identifies the values of a foreign key. It ignores the case of ASCII letters, as most collations do.
    ///
    /// - Parameter parent: Names the parent's table and columns.
    /// - Returns: nil if one of the values is NULL.
    func reference(_ positions: [Int], of image: Image, to parent: [UInt8]) -> Chain? {
        digested.removeAll(keeping: Self.keptBytes)
        digested.append(contentsOf: parent)
        for position in positions {
            let cell = cells[image.firstCell + position]
            guard cell.count >= 0 else { return nil }
            digested.append(UInt8(0))
            for byte in value(of: cell) { digested.append(byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte) }
        }
        return Chain(digesting: digested.unsafeBytes.bytes)
    }

    /// Identifies a row by its table and its key, or by all its values if it has no key.
    func identity(of image: Image, _ layout: ProofTable) -> Chain {
        digested.removeAll(keeping: Self.keptBytes)
        digested.append(utf8: layout.name.database)
        digested.append(UInt8(0))
        digested.append(utf8: layout.name.table)
        for position in 0..<layout.identityCount { appendToDigest(position, of: image) }
        return Chain(digesting: digested.unsafeBytes.bytes)
    }

    /// Identifies a change within its transaction, in the log of any server. Servers store it (``UndoMemory``), so it must stay as it is.
    ///
    /// - Parameter identity: That of the row after the change, or before a DELETE.
    func digest(before: Image?, after: Image?, identity: Chain, changed: [Int]) -> UInt64 {
        let row = identity.low &+ (before == nil ? 1 : after == nil ? 2 : 3)
        guard let before, let after else { return row }
        // The sum does not depend on the order of the columns, which an ALTER TABLE can change.
        return changed.reduce(row) { sum, position in
            guard !isSame(position, before, after) else { return sum }
            digested.removeAll(keeping: Self.keptBytes)
            appendToDigest(position, of: before)
            appendToDigest(position, of: after)
            return sum &+ Chain(digesting: digested.unsafeBytes.bytes).low
        }
    }

    private func appendToDigest(_ position: Int, of image: Image) {
        let cell = cells[image.firstCell + position]
        digested.append(UInt8(0))
        digested.append(decimal: Int64(cell.count))
        digested.append(UInt8(0))
        digested.append(value(of: cell).bytes)
    }
}
