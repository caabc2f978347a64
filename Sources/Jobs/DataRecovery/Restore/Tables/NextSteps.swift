import ClusterAPI
import Common
import MySQLClient

/// What became of a restored table in production, and both ways to bring its rows back there, for `--output json`. ``RecoveryScript`` chooses
/// one of them for its script.
struct NextSteps: Encodable {
    /// The table in production.
    var table: String
    var restoredAs: String
    var rows: UInt64
    /// Whether the table exists in production; nil if that is not known.
    @Nullable var exists: Bool? = nil
    @Nullable var presentRows: UInt64? = nil
    /// The restored rows whose unique key a row in production has; nil if there is no such key.
    @Nullable var collidingRows: UInt64? = nil
    /// This gives the copy the table's name.
    var swap: [String] = []
    /// These then add its foreign keys and triggers.
    var afterSwap: [String] = []
    /// These add the restored rows whose keys are free.
    var merge: [String] = []
    /// This shows the restored rows whose keys are taken.
    @Nullable var collisions: String? = nil

    enum CodingKeys: String, CodingKey {
        case table, rows, exists, swap, merge, collisions
        case restoredAs = "restored_as"
        case afterSwap = "after_swap"
        case presentRows = "present_rows"
        case collidingRows = "colliding_rows"
    }

    /// - Parameters:
    ///   - removedKeys: the clauses of foreign keys that the restored table has lost.
    ///   - rows: what the script merges; nil if it does something else with the table.
    ///   - production: nil if it cannot be asked.
    init(
        for copy: TableCopy, removedKeys: [String], way: TableReturn.Way, rows: RowReturn?, source: MySQLSession, production: MySQLSession?
    ) throws(ToolError) {
        let original = copy.shape.name
        let partitions = if case .merge(let names) = way { names } else { [String]() }
        (table, restoredAs, self.rows) = (original.plain, copy.name.plain, copy.rows)
        let objects = StoredObjects(in: source)
        var completing: [String] = []
        let keys = copy.shape.foreignKeys + removedKeys
        if !keys.isEmpty { completing.append("ALTER TABLE \(original.quoted) \(keys.map { "ADD \($0)" }.joined(separator: ", "));") }
        for trigger in try objects.triggers(of: original) {
            completing +=
                [PastedSQL.characterSet] + PastedSQL.delimited(try objects.creating(.trigger, trigger.name, in: original.database))
        }
        // A user who may only write the copy cannot see the table.
        exists = try? production?.has(original)
        guard let production, exists == true else {
            (swap, afterSwap) = (["RENAME TABLE \(copy.name.quoted) TO \(original.quoted);"], completing)
            return
        }
        let merge = if case .merge = way { rows?.merge } else { try Self.merge(of: copy, in: production) }
        if let merge { add(merge, in: production) }
        presentRows = UInt64(try production.value("SELECT COUNT(*) FROM \(original.quoted)"))
        // Triggers and foreign keys stay with a table that is renamed, and their names cannot be used twice.
        let isTied = try ServerForeignKey.all(in: production).contains { $0.child == original || $0.parent == original }
        guard partitions.isEmpty, !isTied, try StoredObjects(in: production).triggers(of: original).isEmpty else { return }
        let replaced = TableName(database: original.database, table: original.table.prefix(55) + "_replaced")
        swap = ["RENAME TABLE \(original.quoted) TO \(replaced.quoted), \(copy.name.quoted) TO \(original.quoted);"]
        afterSwap = completing
    }

    /// The merge of a table for which the script has none.
    private static func merge(of copy: TableCopy, in production: MySQLSession) throws(ToolError) -> RowMerge? {
        let original = copy.shape.name
        let present = try TableShape(of: original, in: production).columns.map(\.name)
        let columns = copy.shape.columns.map(\.name).filter(present.contains).map { ($0, $0) }
        return RowMerge(columns, of: copy.name, into: original, keys: try TableShape.uniqueKeys(of: original, in: production))
    }

    private mutating func add(_ rows: RowMerge, in production: MySQLSession) {
        merge = [rows.statement + ";"]
        guard let colliding = rows.colliding else { return }
        // The two tables may have collations that cannot be compared.
        collidingRows = (try? production.value("SELECT COUNT(*) \(colliding)")).flatMap { UInt64($0) }
        collisions = collidingRows == 0 ? nil : "SELECT r.* \(colliding);"
    }
}
