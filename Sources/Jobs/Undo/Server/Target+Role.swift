import Common
import MySQLClient
import MySQLWire

extension Target {
    /// Refuses a replica. Changes there would be errant transactions, and its source would still have the accident.
    ///
    /// A writable server counts as a primary if its channels are stopped, if their sources replicate from it, or if the user may not see them.
    ///
    /// - Throws: `failure`, with the name of the source if that is known.
    func checkIsPrimary() throws(ToolError) {
        let flags = try query("SELECT @@GLOBAL.read_only" + (isMariaDB ? "" : ", @@GLOBAL.super_read_only"))
        let isReadOnly = !["0", "OFF"].contains(flags.text(row: 0, column: 0) ?? "0")
        let channels = try firstAnswer(
            to: isMariaDB ? ["SHOW ALL SLAVES STATUS"] : ["SHOW REPLICA STATUS", "SHOW SLAVE STATUS"])
        for row in channels?.rows.indices ?? 0..<0 {
            func field(_ names: String...) -> String { names.lazy.compactMap { channels?.text(row: row, column: $0) }.first ?? "" }
            let threads = [field("Replica_IO_Running", "Slave_IO_Running"), field("Replica_SQL_Running", "Slave_SQL_Running")]
            if !isReadOnly {
                if threads.allSatisfy({ $0 == "No" }) { continue }
                if try hasReplica(field("Source_Server_Id", "Master_Server_Id")) { continue }
            }
            throw ToolError(
                .failure, file: name,
                "the server is a \(isReadOnly ? "read-only " : "")replica of \(field("Source_Host", "Master_Host")):"
                    + field("Source_Port", "Master_Port"),
                hint: "run the same command on the primary (see kingbus-ctl primary); to change only this server, add "
                    + "--disable-log-bin; if the application writes to this server, first stop replication on it"
                    + (isReadOnly ? ", and turn read_only off" : ""))
        }
        if !isMariaDB, flags.text(row: 0, column: 1) == "1" {
            throw ToolError(.failure, file: name, "the server is read-only (super_read_only)", hint: "run the same command on the primary")
        }
        guard isReadOnly, channels == nil else { return }
        let privilege = isMariaDB ? "SLAVE MONITOR" : "REPLICATION CLIENT"
        throw ToolError(
            .failure, file: name, "the server is read-only, and the account lacks the privilege to check whether it is a replica",
            hint: "run the same command on the primary; if this is the primary, run GRANT \(privilege) ON *.* TO \(try grants().account)")
    }

    private func hasReplica(_ serverID: String) throws(ToolError) -> Bool {
        guard let replicas = try firstAnswer(to: ["SHOW REPLICAS", "SHOW SLAVE HOSTS"]) else { return false }
        return replicas.rows.indices.contains { replicas.text(row: $0, column: 0) == serverID }
    }

    /// The answer to the first statement that the server knows and permits; nil if there is none.
    private func firstAnswer(to statements: [String]) throws(ToolError) -> ResultSet? {
        for statement in statements {
            do throws(ToolError) { return try query(statement) } catch { if session.lastRefusal == nil { throw error } }
        }
        return nil
    }
}
