import Common

/// The rows of one table that skipped transactions have changed, as hashes of the values that identify them.
///
/// Those values are the primary key if it is known. Otherwise they are all values of the before image: the next change of a row has the
/// skipped after image as its before image. With `binlog_row_image=MINIMAL`, the before image is the key.
struct SkippedRows {
    /// How a later row event relates to the skipped rows.
    enum Match {
        case same
        /// The log does not show whether it is one of them.
        case unknown
    }

    /// The positions of the columns that identify a row, from 0.
    struct Identity: Hashable {
        var columns: [Int]
        var isKey: Bool
    }

    /// The last skipped transaction that has changed the table.
    var gtid: GTID
    /// Whether any row may be a skipped one.
    private(set) var isUnknown: Bool = false
    /// Columns that a foreign key has set to NULL, without row events; nil if it may be any column.
    var nulledColumns: Set<Int>? = []
    /// After skipped DDL, row events fit the server's table only with this number of columns; 0 if none fit.
    var fittingColumnCount: Int?
    private var hashes: [Identity: Set<Int>] = [:]

    init(gtid: GTID) { self.gtid = gtid }

    /// The number of hashes in memory.
    var count: Int { hashes.values.reduce(0) { $0 + $1.count } }

    /// Whether a skipped transaction has changed rows, and not only removed the table or all of its rows.
    var hasRows: Bool { isUnknown || !hashes.isEmpty || nulledColumns != [] }

    /// From now on, any row may be a skipped one.
    mutating func forgetRows() { (isUnknown, hashes) = (true, [:]) }

    /// Adds the rows of a skipped event.
    ///
    /// - Parameter key: the table's primary key; empty if it has none, or if it is not known.
    mutating func add(_ rows: inout RowReader, key: [Int]) throws(CodecError) {
        // Without a key, no later row is the same as a deleted one.
        guard !isUnknown, !key.isEmpty || rows.event.hasAfter else { return }
        let image = rows.event.hasBefore ? rows.plan.before : rows.plan.after
        let identity = Identity(columns: key.isEmpty ? image.columns.map(\.index) : key, isKey: !key.isEmpty)
        while try rows.next() {
            if identity.isKey, let hash = rows.hash(of: key, isAfter: false) { hashes[identity, default: []].insert(hash) }
            guard rows.event.hasAfter else { continue }
            guard let hash = rows.hash(of: identity.columns, isAfter: true) else { return forgetRows() }
            hashes[identity, default: []].insert(hash)
        }
    }

    /// Compares the rows of a later event; nil if they are all other rows.
    func match(_ rows: inout RowReader) throws(CodecError) -> Match? {
        if let fittingColumnCount, rows.event.columnCount != fittingColumnCount { return .unknown }
        // An INSERT cannot overwrite a row: the server stops at a duplicate key.
        if isUnknown { return rows.event.hasBefore ? .unknown : nil }
        while hasRows, try rows.next() {
            for index in 0..<rows.beforeCount where rows.before(index).isNull {
                if nulledColumns?.contains(rows.plan.before.columns[index].index) ?? true { return .unknown }
            }
            for (identity, known) in hashes {
                if rows.event.hasBefore {
                    guard let hash = rows.hash(of: identity.columns, isAfter: false) else { return .unknown }
                    if known.contains(hash) { return .same }
                }
                if identity.isKey, rows.event.hasAfter, rows.hash(of: identity.columns, isAfter: true).map(known.contains) == true {
                    return .same
                }
            }
        }
        return nil
    }
}

extension RowReader {
    /// The hash of some values of the current row; nil if the event does not have them all.
    ///
    /// - Parameter isAfter: whether the values after the change are wanted. A column that the after image lacks is unchanged.
    func hash(of columns: [Int], isAfter: Bool) -> Int? {
        var hasher = Hasher()
        func combine(_ value: RowValue) {
            hasher.combine(value.isNull ? -1 : value.raw.count)
            hasher.combine(bytes: value.raw)
        }
        for column in columns {
            if isAfter, let index = afterIndex(of: column) {
                guard !after(index).isPartial else { return nil }
                combine(after(index))
            } else if let index = beforeIndex(of: column) {
                combine(before(index))
            } else {
                return nil
            }
        }
        return hasher.finalize()
    }

    /// Whether a row of an UPDATE changes one of these columns. This reads the rows.
    mutating func changes(_ columns: [Int]) throws(CodecError) -> Bool {
        let written = columns.filter { afterIndex(of: $0) != nil }
        while !written.isEmpty, try next() {
            if hash(of: written, isAfter: false) != hash(of: written, isAfter: true) { return true }
        }
        return false
    }
}
