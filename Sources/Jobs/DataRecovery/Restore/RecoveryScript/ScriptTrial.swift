import Common
import MySQLClient
import MySQLWire

/// Runs the script of a ``RecoveryScript`` on the private server, which it first makes like production. That destroys the restored tables there.
struct ScriptTrial {
    enum Outcome: Hashable {
        case passed
        /// With the server's error.
        case failed(String)
        /// With the reason.
        case notTried(String)
    }

    /// So many rows of each table show the errors that depend on values, without doubling the time of the restore.
    private static let sampleRows = 1000

    private let script: RecoveryScript
    private let server: PrivateServer

    init(of script: RecoveryScript, on server: PrivateServer) { (self.script, self.server) = (script, server) }

    /// - Parameter copy: gives the name of a table's copy.
    func run(copy: (TableName) -> TableName) throws(ToolError) -> Outcome {
        let session = try server.connect()
        do throws(ToolError) { try prepare(in: session, copy) } catch {
            guard session.lastRefusal != nil else { throw error }
            return .notTried("the temporary MySQL server rejected the production tables: \(error.reason)")
        }
        // The script must not depend on the settings of the command's own sessions.
        let user = try server.connect()
        try user.rows(
            "SET sql_mode = 'TRADITIONAL', foreign_key_checks = 1, sql_safe_updates = 1 /*!80400 , restrict_fk_on_non_standard_key = 1 */")
        for statement in script.statements(copy: copy) where !statement.hasPrefix("--") {
            if let error = try user.refusal(of: statement) { return .failed("\(error.message), in \(statement.prefix(200))".onOneLine) }
            // The guards expect the rows of production, and not a sample.
            if statement.hasPrefix("SET \(ScriptGuard.variable)") { try user.rows("SET \(ScriptGuard.variable) = NULL") }
        }
        return .passed
    }

    private func prepare(in session: MySQLSession, _ copy: (TableName) -> TableName) throws(ToolError) {
        func create(_ shape: TableShape, as name: TableName) throws(ToolError) {
            try session.rows("CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(name.database))")
            try session.rows("DROP TABLE IF EXISTS \(name.quoted)")
            try session.rows(String(decoding: shape.creating(name), as: UTF8.self))
        }
        try session.rows("SET GLOBAL read_only = OFF")
        let tables = script.tables.filter(\.isChanged)
        try session.rows("SET foreign_key_checks = 0")
        for table in tables {
            let shape = table.restored.shape
            try create(shape, as: copy(table.name))
            var source = table.name.quoted
            if case .merge(let names) = table.way, !names.isEmpty {
                source += " PARTITION (\(names.map(SQLText.identifier).joined(separator: ", ")))"
            }
            try session.rows(
                "INSERT INTO \(copy(table.name).quoted) (\(shape.columnList)) SELECT \(shape.columnList) FROM \(source) LIMIT \(Self.sampleRows)"
            )
        }
        for (object, _) in script.objects { try session.rows("DROP \(object.kind.rawValue) IF EXISTS \(object.name.quoted)") }
        let others = Dictionary(tables.flatMap { [$0.present, $0.moved].compactMap(\.self) + $0.children }.map { ($0.name, $0) }) {
            first, _ in first
        }
        let aside = tables.compactMap { table -> TableName? in if case .rename(let name) = table.way { name } else { nil } }
        // A data directory also has the tables that were not replayed.
        let stale = try ServerForeignKey.all(in: session).filter { others[$0.parent] != nil }.map(\.child).filter { name in
            !script.tables.contains { $0.name == name }
        }
        try session.drop(tables.map(\.name) + others.keys + aside + stale)
        for table in others.values {
            try create(table.shape, as: table.name)
            for statement in table.altering(table.droppedColumns.map { "DROP COLUMN \(SQLText.identifier($0))" }) {
                try session.rows(statement)
            }
        }
        // The script reads these parents, which may be newer than the recovery point.
        for (table, repair) in script.repairs {
            for key in repair.rows?.checkedKeys ?? [] {
                let names = key.parentColumns.map(SQLText.identifier)
                let columns = zip(names, key.columns).map { "\($0) \(table.present?.shape.type(of: $1) ?? "")" }.joined(separator: ", ")
                try session.rows("CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(key.parent.database))")
                try session.rows(
                    "CREATE TABLE IF NOT EXISTS \(key.parent.quoted) (\(columns), UNIQUE (\(names.joined(separator: ", "))))"
                        + " \(table.present?.shape.textOptions ?? "")")
            }
        }
        for table in others.values { for statement in table.adding(table.keys) { try session.rows(statement) } }
        for trigger in others.values.flatMap(\.triggers) { for statement in trigger.creating { try session.rows(statement) } }
    }
}
