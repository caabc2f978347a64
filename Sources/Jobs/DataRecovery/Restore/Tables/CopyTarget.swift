import ClusterAPI
import Common
import MySQLClient
import MySQLWire

/// The server of `--into`. It gets new tables in databases of their own. No table that exists is changed or replaced.
///
/// A table is filled under a working name, and gets its own after its checksum was compared. So a table with that name is always whole.
struct CopyTarget {
    /// Tables with this beginning belong to a command that has not finished.
    private static let workingPrefix = "kingbus_unfinished_"
    private static let lockName = "kingbus_restore"
    /// MySQL's limit for the name of a database, in characters.
    private static let maxNameLength = 64
    /// Errors for a missing privilege.
    private static let deniedErrors: Set<UInt16> = [1044, 1142, 1227]

    let credentials: Credentials
    /// `host:port`.
    let name: String
    let serverUUID: String
    /// The default collation of each database.
    let collations: [String: String]

    /// Checks that the server takes the tables. Nothing is changed there.
    ///
    /// - Parameter databases: those whose tables are restored.
    init(_ credentials: Credentials, for databases: Set<String>) throws(ToolError) {
        self.credentials = credentials
        let session = try MySQLSession.copying(at: credentials)
        name = session.name
        serverUUID = try session.value("SELECT @@GLOBAL.server_uuid")
        try Self.checkIsWritable(session)
        let schemata = try session.rows("SELECT schema_name, default_collation_name FROM information_schema.schemata")
        collations = Dictionary(schemata.map { ($0[0], $0[1]) }) { first, _ in first }
        for database in databases.sorted().map({ Self.database(for: $0) }) {
            // A server checks privileges before it looks for a table.
            let absent = TableName(database: database, table: "kingbus_\(UInt64.random(in: 0...UInt64.max))").quoted
            for probe in ["SELECT 1 FROM \(absent)", "RENAME TABLE \(absent) TO \(absent)"] {
                guard let error = try session.refusal(of: probe), Self.deniedErrors.contains(error.code.rawValue) else { continue }
                throw ToolError(
                    .notPermitted,
                    "nothing was changed: the user \(credentials.url.user) is not allowed to create tables in \(database) on \(name)",
                    hint: "grant SELECT, INSERT, CREATE, ALTER and DROP on \(SQLText.identifier(database)).*")
            }
        }
    }

    /// `shop_restored`, or `shop_restored_2` at the second attempt.
    static func database(for original: String, attempt: Int = 1) -> String {
        let ending = attempt == 1 ? "_restored" : "_restored_\(attempt)"
        return original.prefix(maxNameLength - ending.count) + ending
    }

    /// The server's foreign keys, as far as the user may see them.
    func foreignKeys() throws(ToolError) -> [ServerForeignKey] { try ServerForeignKey.all(in: try MySQLSession.copying(at: credentials)) }

    /// Copies the tables of one database.
    ///
    /// - Parameter report: reports why the command waits.
    /// - Returns: the copies, in the order of `shapes`.
    func copy(
        _ shapes: [TableShape], of original: String, from source: MySQLSession, report: (String) -> Void
    ) throws(ToolError) -> [TableCopy] {
        var checksums: [TableShape.Checksum] = []
        for shape in shapes { checksums.append(try shape.checksum(of: shape.name, in: source)) }
        let session = try lockedSession(report: report)
        let (database, done) = try place(for: shapes, checksums, of: original, in: session)
        let collation = try source.value(
            "SELECT default_collation_name FROM information_schema.schemata WHERE schema_name = \(SQLText.quoted(original))")
        if done.count < shapes.count {
            try session.rows("CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(database)) COLLATE \(SQLText.identifier(collation))")
        }
        try dropUnfinished(in: database, session)
        var renames: [String] = []
        do throws(ToolError) {
            for (index, shape) in shapes.enumerated() where !done.contains(shape.name) {
                let working = TableName(database: database, table: "\(Self.workingPrefix)\(index)")
                try fill(working, like: shape, from: source, in: session)
                guard try shape.checksum(of: working, in: session) == checksums[index] else {
                    throw ToolError(
                        .failure, "checksum mismatch between the copy of \(shape.name.plain) on \(name) and the restored table",
                        hint: "the two servers may store a value differently; use a mysqld of the same version, or inspect the table"
                            + " with --keep")
                }
                renames.append("\(working.quoted) TO \(TableName(database: database, table: shape.name.table).quoted)")
            }
            if !renames.isEmpty { try session.rows("RENAME TABLE \(renames.joined(separator: ", "))") }
        } catch {
            try? dropUnfinished(in: database, session)
            throw ToolError(error.code, error.message, hint: error.hint ?? "no existing table was changed; run the command again")
        }
        return zip(shapes, checksums).map { TableCopy($0, as: TableName(database: database, table: $0.name.table), rows: $1.rows) }
    }

    private static func checkIsWritable(_ session: MySQLSession) throws(ToolError) {
        guard try session.value("SELECT @@GLOBAL.read_only") != "0" else { return }
        throw ToolError(.failure, "nothing was changed: \(session.name) is read-only", hint: "specify the primary with --into")
    }

    /// Only one command at a time works on a server, so each can remove the working tables that it finds.
    private func lockedSession(report: (String) -> Void) throws(ToolError) -> MySQLSession {
        let session = try MySQLSession.copying(at: credentials)
        try Self.checkIsWritable(session)
        // The lock of a command whose machine has died ends with this time.
        try session.rows("SET wait_timeout = 600")
        // These would add a column, or refuse a table that has existed. Not every release has them, and not every user may set them.
        for setting in ["sql_generate_invisible_primary_key", "sql_require_primary_key", "innodb_strict_mode"] {
            _ = try session.refusal(of: "SET \(setting) = 0")
        }
        var isReported = false
        while try session.value("SELECT GET_LOCK('\(Self.lockName)', 5)") != "1" {
            let holder = try session.value("SELECT IS_USED_LOCK('\(Self.lockName)')")
            if !isReported { report("Waiting for another restore on \(name) (connection \(holder)) …") }
            isReported = true
        }
        return session
    }

    /// The first database in which no other table has one of the names.
    ///
    /// - Returns: also the tables of which it has equal copies already.
    private func place(
        for shapes: [TableShape], _ checksums: [TableShape.Checksum], of original: String, in session: MySQLSession
    ) throws(ToolError) -> (database: String, done: Set<TableName>) {
        var attempt = 0
        search: while true {
            attempt += 1
            let database = Self.database(for: original, attempt: attempt)
            var done: Set<TableName> = []
            for (shape, checksum) in zip(shapes, checksums) {
                let copy = TableName(database: database, table: shape.name.table)
                guard try session.has(copy) else { continue }
                guard try TableShape(of: copy, in: session).columns == shape.columns, try shape.checksum(of: copy, in: session) == checksum
                else { continue search }
                done.insert(shape.name)
            }
            return (database, done)
        }
    }

    private func fill(_ table: TableName, like shape: TableShape, from source: MySQLSession, in session: MySQLSession) throws(ToolError) {
        let maxBytes = (Int(try session.value("SELECT @@max_allowed_packet")) ?? .max) - 1024
        func execute(_ statement: RawSpan) throws(ToolError) {
            guard statement.byteCount <= maxBytes else {
                throw ToolError(
                    .failure,
                    "a row of \(shape.name.plain) needs \(ByteAmount.text(UInt64(statement.byteCount))), more than \(name) accepts",
                    hint: "increase max_allowed_packet on that server, and run the command again")
            }
            guard case .refused(let error) = try session.answer(to: statement) else { return }
            throw ToolError(.failure, "\(name) rejected the copy of \(shape.name.plain): \(error.message.prefix(300))")
        }
        let creating = shape.creating(table)
        try execute(creating.span.bytes)
        _ = try shape.copyRows(from: source, as: table, maxBytes: maxBytes, take: execute)
        for statement in shape.recomputing(table) { try session.rows(statement) }
    }

    private func dropUnfinished(in database: String, _ session: MySQLSession) throws(ToolError) {
        let tables = try session.rows("SELECT table_name FROM information_schema.tables WHERE table_schema = \(SQLText.quoted(database))")
        for table in tables.compactMap(\.first) where table.hasPrefix(Self.workingPrefix) {
            try session.rows("DROP TABLE \(TableName(database: database, table: table).quoted)")
        }
    }
}

/// A restored table under its new name.
struct TableCopy {
    let shape: TableShape
    let name: TableName
    let rows: UInt64

    init(_ shape: TableShape, as name: TableName, rows: UInt64) { (self.shape, self.name, self.rows) = (shape, name, rows) }
}
