import MySQLClient
import MySQLWire

/// The `replica_parallel_workers` that Kingbus sets when it registers a server, so that the server replicates faster. Each worker spends
/// much of its time waiting for fsyncs, so MySQL's default of four leaves the processors idle.
enum ApplierWorkers {
    static let setting = TunedVariable(name: variable, value: "16")
    private static let variable = "replica_parallel_workers"
    private static let mysqlDefault = "4"
    private static let orderVariable = "replica_preserve_commit_order"

    /// Whether the server has MySQL's default, which nobody has configured, and more workers cannot change the order of its commits.
    static func areWanted(at inventory: ServerInventory) -> Bool {
        let facts = inventory.facts
        guard facts[variable] == mysqlDefault, facts[orderVariable] == "ON", let persisted = facts.persisted else { return false }
        return [variable, ReplicationWords.oldName(of: variable)].allSatisfy { persisted[$0] == nil && !inventory.options.contains($0) }
    }

    /// Reads the variables that this needs. The regular polls leave them out.
    static func variables(at connection: MySQLConnection) throws(ClientError) -> [String: String] {
        let rows = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('\(variable)', '\(orderVariable)')")
        return rows.rows.indices.reduce(into: [:]) { $0[rows.text(row: $1, column: 0) ?? ""] = rows.text(row: $1, column: 1) }
    }
}
