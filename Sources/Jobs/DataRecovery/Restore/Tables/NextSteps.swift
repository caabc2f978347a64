import ClusterAPI
import Common
import Job
import MySQLClient

/// What became of a restored table in production, and the statements that bring its rows back there. The command runs none of them.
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
    /// Whether the table has triggers.
    private(set) var hasTriggers: Bool = false
    private var isOfPartitions = false

    enum CodingKeys: String, CodingKey {
        case table, rows, exists, swap, merge, collisions
        case restoredAs = "restored_as"
        case afterSwap = "after_swap"
        case presentRows = "present_rows"
        case collidingRows = "colliding_rows"
    }

    /// - Parameters:
    ///   - removedKeys: the clauses of foreign keys that the restored table has lost.
    ///   - partitions: those that the accident has emptied or dropped. Only their rows are missing.
    ///   - production: nil if it cannot be asked.
    init(
        for copy: TableCopy, removedKeys: [String], partitions: [String], source: MySQLSession, production: MySQLSession?
    ) throws(ToolError) {
        let original = copy.shape.name
        (table, restoredAs, rows) = (original.plain, copy.name.plain, copy.rows)
        let objects = StoredObjects(in: source)
        var completing: [String] = []
        let keys = copy.shape.foreignKeys + removedKeys
        if !keys.isEmpty { completing.append("ALTER TABLE \(original.quoted) \(keys.map { "ADD \($0)" }.joined(separator: ", "));") }
        for trigger in try objects.triggers(of: original) {
            completing += try objects.creating("TRIGGER", trigger, in: original.database)
            hasTriggers = true
        }
        // A user who may only write the copy cannot see the table.
        exists = try? production?.has(original)
        guard let production, exists == true else {
            (swap, afterSwap) = (["RENAME TABLE \(copy.name.quoted) TO \(original.quoted);"], completing)
            return
        }
        try planMerge(of: copy, partitions: partitions, in: production)
        presentRows = UInt64(try production.value("SELECT COUNT(*) FROM \(original.quoted)"))
        isOfPartitions = !partitions.isEmpty
        // Triggers and foreign keys stay with a table that is renamed, and their names cannot be used twice.
        let isTied = try ServerForeignKey.all(in: production).contains { $0.child == original || $0.parent == original }
        guard partitions.isEmpty, !isTied, try StoredObjects(in: production).triggers(of: original).isEmpty else { return }
        let replaced = TableName(database: original.database, table: original.table.prefix(55) + "_replaced")
        swap = ["RENAME TABLE \(original.quoted) TO \(replaced.quoted), \(copy.name.quoted) TO \(original.quoted);"]
        afterSwap = completing
    }

    private mutating func planMerge(of copy: TableCopy, partitions: [String], in production: MySQLSession) throws(ToolError) {
        let original = copy.shape.name
        let present = Set(try TableShape(of: original, in: production).columns.map(\.name))
        let columns = copy.shape.columns.filter { present.contains($0.name) }
        guard !columns.isEmpty else { return }
        let keys = try TableShape.uniqueKeys(of: original, in: production).filter { Set($0).isSubset(of: columns.map(\.name)) }
        let taken = keys.map { key in
            let equal = key.map(SQLText.identifier).map { "p.\($0) = r.\($0)" }.joined(separator: " AND ")
            return "EXISTS (SELECT 1 FROM \(original.quoted) p WHERE \(equal))"
        }
        let names = partitions.map(SQLText.identifier).joined(separator: ", ")
        let from = "FROM \(copy.name.quoted)\(names.isEmpty ? "" : " PARTITION (\(names))") r"
        let list = columns.map(\.quoted).joined(separator: ", ")
        let free = taken.isEmpty ? "" : " WHERE " + taken.map { "NOT \($0)" }.joined(separator: " AND ")
        merge = ["INSERT INTO \(original.quoted) (\(list)) SELECT \(list) \(from)\(free);"]
        guard !taken.isEmpty else { return }
        let colliding = "\(from) WHERE \(taken.joined(separator: " OR "))"
        // The two tables may have collations that cannot be compared.
        collidingRows = (try? production.value("SELECT COUNT(*) \(colliding)")).flatMap { UInt64($0) }
        collisions = collidingRows == 0 ? nil : "SELECT r.* \(colliding);"
    }

    /// A line for a table that is put back; empty if it has no triggers.
    var triggerNote: String { hasTriggers ? "Stop the writers of \(table) meanwhile: its triggers exist only after the RENAME.\n" : "" }

    /// What to do if the table exists.
    var mergeText: String {
        var text = "\(table) exists, and has \(Wording.count(presentRows ?? 0, "row", "rows"))"
        if let collidingRows, collidingRows > 0 {
            text += "; \(Wording.count(collidingRows, "restored row has", "restored rows have")) the key of one of them"
        }
        text += ".\n"
        if !merge.isEmpty {
            text += "To add the restored rows\(collisions == nil ? "" : " whose keys are free"):\n" + PastedSQL.text(of: merge)
        }
        if let collisions { text += "To see the others:\n" + PastedSQL.text(of: [collisions]) }
        if collisions != nil { text += "If both rows are right, give one of them a new key, and merge again.\n" }
        if !swap.isEmpty {
            text += "Or, to swap the tables, which sets the present rows aside:\n" + PastedSQL.text(of: swap + afterSwap) + triggerNote
        } else if !isOfPartitions {
            text += "The tables cannot be swapped, because triggers and foreign keys would stay with the present one.\n"
        }
        return text
    }
}
