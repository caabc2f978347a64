import Common

/// How full the next part of a repair is.
///
/// A statement for rows without a key scans the table, whatever the number of its rows. With parts of a fixed number of rows, the time of a
/// repair would grow with the square of the table's size. So the rows that share a scan count as one row, and only memory limits them.
struct PartLoad {
    /// A run that ends before it is worth a scan needs a statement for each row, while the part holds its locks.
    private static let maxUncountedRows = 1 << 13
    /// The memory for the changes of a part with a scan. It exceeds the lower bound only to reach ``partsPerTable``.
    private static let scannedBytes = (16 << 20)...(64 << 20)
    /// To write this share of a table's rows takes about as long as the scans of a part.
    private static let partsPerTable = 16

    /// The rows that count against ``PartSize/rows``.
    private(set) var rows: Int
    /// The last run of each table without a key.
    private var runs: [TableName: KeylessRun] = [:]
    /// The rows of the largest of these tables.
    private var tableRows = 0

    init(rows: Int = 0) { self.rows = rows }

    /// - Parameter estimate: Nil if the change cannot share a scan.
    mutating func add(_ change: RowChanges.Change, _ estimate: TableScan.Estimate?) {
        guard let estimate, estimate.minRunLength <= Self.maxUncountedRows else { return rows += 1 }
        let name = change.table.layout.name
        guard runs[name]?.add(change) != true else { return }
        if let ended = runs.updateValue(KeylessRun(change), forKey: name), ended.count < estimate.minRunLength { rows += ended.count - 1 }
        rows += 1
        tableRows = max(tableRows, estimate.tableRows)
    }

    /// Whether the changes of the part use all the memory that they may use.
    func fillsMemory(_ changes: RowChanges) -> Bool {
        guard !runs.isEmpty else { return changes.isFull }
        let isLarge = changes.all.count >= tableRows / Self.partsPerTable
        return changes.byteCount >= (isLarge ? Self.scannedBytes.lowerBound : Self.scannedBytes.upperBound)
    }
}
