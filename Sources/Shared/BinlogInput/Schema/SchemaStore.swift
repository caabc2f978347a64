import BinlogReader
import Common
import Glibc
import MySQLClient
import MySQLWire

/// The tables of `--schema`. They have information that a binlog may lack: names and types of columns, triggers and foreign keys.
///
/// The schema has the definitions of today. The definitions at the time of the log are derived from the statements in the log that altered
/// the tables since then. After ``follow(_:selecting:maxLaterBytes:meter:logLine:)``, all of these statements are known; after ``watch(maxBytes:)``,
/// only those that were read so far.
///
/// Several threads use it. If a table cannot be completed, this is reported once.
package final class SchemaStore: @unchecked Sendable {  // After the log is followed, state changes only inside the monitor.
    struct Name: Hashable {
        var database: String
        var table: String

        var shown: String { "`\(database)`.`\(table)`" }
        var folded: Name { Name(database: database.lowercased(), table: table.lowercased()) }
    }

    /// A file, or a server's URL without a password.
    package let source: String
    /// Whether the schema is from a server, and not from a file.
    package let isLive: Bool
    private(set) var tables: [Name: TableSchema] = [:]
    /// By names in lower case, without names that several tables share. Servers on Windows and macOS change the letter case, and so do
    /// their dumps.
    private var foldedTables: [Name: TableSchema] = [:]
    private var database: DatabaseSchema
    /// The foreign keys with the tables that have them, by the names of their parents in lower case.
    private(set) var keys: [Name: [(child: Name, key: ForeignKey)]] = [:]
    /// The server of `--schema URL`, and the names that the tables have there.
    private(set) var server: SchemaServer?
    private(set) var serverNames: [TableName] = []
    /// Whether only the definitions that a filter needs were read from the server.
    private(set) var isPartial = false
    /// Nil if the schema is not from a file.
    private(set) var origin: DumpOrigin?
    /// Nil if the statements up to the time of the schema are known, or if a file does not show its time.
    var unread: UnreadLog?
    /// What the user has said about the tables of the log. Set it before the log is read.
    package var hints = TableHints()
    /// The new names of databases.
    let rewrite: DatabaseRewrite
    let monitor = Monitor()
    private let notices: WarnOnce
    /// The changes of the tables, as far as they are known.
    var log: DefinitionLog?
    /// The state for a log that can be read only once; nil for others.
    var watched: WatchedTables?
    /// The tables as they were before the first statement of the log. They must be set before the log is read.
    package var former: SchemaStore?
    /// Whether the tables of ``former`` also count if they are as they are today.
    package var trustsFormer = false
    /// The time at which the schema was read, in seconds since 1970, by the server's clock.
    let time: UInt32

    /// - Parameters:
    ///   - source: a file with CREATE TABLE statements, or a server's URL.
    ///   - tool: the name of the tool, which the server shows.
    ///   - rewrite: See ``DatabaseRewrite/renamed(_:)``.
    ///   - rows: A server is asked only for the definitions that are needed to print the changes that this filter selects.
    package convenience init(
        _ source: String, passwordFile: String?, tool: String, rewrite: DatabaseRewrite = DatabaseRewrite(),
        selecting rows: RowFilter = RowFilter(), logLine: @escaping (String) -> Void
    ) throws(ToolError) {
        if MySQLURL.isURL(source) {
            do throws(ClientError) {
                let url: MySQLURL
                do { url = try MySQLURL(parsing: source) } catch { throw ClientError(.unsupported, at: "--schema", error.reason) }
                let credentials = try Credentials(for: url, passwordFile: passwordFile)
                if let warning = credentials.warning { logLine("warning: \(warning)") }
                let server = SchemaServer(credentials: credentials, tool: tool)
                let connection = try server.connect()
                let time = try connection.query("SELECT UNIX_TIMESTAMP()").text(row: 0, column: 0).flatMap { UInt32($0) }
                let part = try connection.databaseSchema(selecting: rows, rewrite)
                let schema = if let part { part } else { try connection.databaseSchema() }
                self.init(rewrite.renamed(schema), of: url.withoutPassword, isLive: true, time: time, rewrite: rewrite, logLine: logLine)
                self.server = server
                serverNames = schema.tables.map { TableName(database: $0.database, table: $0.name) }
                isPartial = part != nil
            } catch { throw ToolError(error) }
        } else {
            let text = try Self.read(source)
            do {
                // A file does not say which tables are missing in it.
                let schema = DatabaseSchema(tables: try SchemaText.tables(parsing: text), knowsForeignKeys: false)
                self.init(rewrite.renamed(schema), of: source, isLive: false, rewrite: rewrite, logLine: logLine)
                origin = DumpOrigin(of: text)
            } catch {
                let isMisencoded = error.code == .unsupported
                throw ToolError(
                    .failure, file: source, offset: UInt64(error.offset),
                    isMisencoded ? error.reason : "not a valid schema dump: \(error.reason)",
                    hint: isMisencoded
                        ? "save it as UTF-8, or convert it, for example with iconv -f CP1252 -t UTF-8"
                        : "use the output of mysqldump --no-data, or the server's URL")
            }
        }
    }

    /// - Parameter time: the time at which it was read, in seconds since 1970; nil for now.
    package init(
        _ database: DatabaseSchema, of source: String, isLive: Bool, time: UInt32? = nil, rewrite: DatabaseRewrite = DatabaseRewrite(),
        logLine: @escaping (String) -> Void
    ) {
        self.source = source
        self.rewrite = rewrite
        self.time = time ?? UInt32(clamping: Glibc.time(nil))
        self.isLive = isLive
        self.database = database
        notices = WarnOnce(logLine)
        index(database)
        guard tables.isEmpty else { return }
        if let account = database.restrictedAccount {
            logLine(
                "\(source): \(account) has no privileges on any table, so columns are shown by number; run GRANT SELECT ON *.* TO "
                    + "\(account)"
            )
        } else {
            logLine("\(source): there are no tables in this schema")
        }
    }

    private func index(_ database: DatabaseSchema) {
        self.database = database
        // A dump may create a table twice. The last definition counts.
        let tables = Dictionary(database.tables.map { (Name(database: $0.database, table: $0.name), $0) }) { $1 }
        self.tables = tables
        foldedTables = Dictionary(grouping: tables) { $0.key.folded }.compactMapValues { $0.count == 1 ? $0[0].value : nil }
        let keys = database.tables.flatMap { table in
            table.foreignKeys.map { (child: Name(database: table.database, table: table.name), key: $0) }
        }
        self.keys = Dictionary(grouping: keys) { Name(database: $0.key.parentDatabase, table: $0.key.parentTable).folded }
    }

    /// Reads all definitions from the server, after only some were read. No other thread may use the store yet.
    func readAllDefinitions(from server: SchemaServer) throws(ClientError) {
        index(try server.connect().databaseSchema())
        serverNames = database.tables.map { TableName(database: $0.database, table: $0.name) }
        isPartial = false
    }

    private static func read(_ path: String) throws(ToolError) -> [UInt8] {
        let maxFileBytes = SchemaServer.maxBytes
        var input = try ByteInput(path: path, expands: true)
        var bytes = ByteSink(capacity: 1 << 20)
        // The size of a pipe or of a compressed file is not known.
        let isTooLarge = input.size ?? 0 > UInt64(maxFileBytes)
        if !isTooLarge { _ = try input.move(maxFileBytes + 1, into: &bytes) }
        guard !isTooLarge, bytes.count <= maxFileBytes else {
            throw ToolError(
                .failure, file: path, "the schema file exceeds \(maxFileBytes >> 20) MiB",
                hint: "dump it with mysqldump --no-data")
        }
        let text: [UInt8]
        do { text = try ShortFile.text(of: bytes.bytes.array) } catch { throw ToolError(.failure, file: path, error.reason) }
        if let format = CompressionFormat(magic: text) {
            throw ToolError(
                .failure, file: path, "the file is compressed with \(format)", hint: "decompress it first with \(format.command)")
        }
        return text
    }

    /// What the schema knows about a table of the binlog.
    package enum Match {
        case missing
        /// The table in the schema is not the table in the binlog, although it has the same name. The text is the reason.
        case different(String)
        case same(TableSchema)
        /// The table was altered since, and its former columns are known. The description is nil if the table does not exist any more.
        case former(TableSchema?)
        /// The table was altered since, and its former columns are not known.
        case unknown(SchemaGap)

        /// The table of today; nil if the schema does not describe it.
        var table: TableSchema? {
            switch self {
            case .same(let table), .former(let table?): table
            default: nil
            }
        }
    }

    /// Whether the server ignores the letter case of table names; nil if that is not known.
    var ignoresCase: Bool? { hints.ignoresCase ?? database.ignoresCase }

    /// The table that has this name today; nil if the schema does not have it.
    func table(_ name: Name) -> TableSchema? {
        // The output of SHOW CREATE TABLE has no database.
        [name, Name(database: "", table: name.table)].lazy.compactMap {
            self.tables[$0] ?? (self.ignoresCase == false ? nil : self.foldedTables[$0.folded])
        }.first
    }

    /// Adds the names and types of columns that are not in the event, if the schema has the same table.
    func matchToday(_ map: inout TableMapEvent) -> Match {
        guard var found = table(Name(database: map.database, table: map.table)) else { return .missing }
        // If a table of MariaDB has system versioning, the binlog has two columns for the beginning and the end of a row version. The
        // schema has them only if the definition of the table names them.
        if map.columns.count > found.columns.count { found = found.withPeriodColumns }
        let columnNames = map.columns.map(\.name)
        var completed = map
        do { try found.apply(to: &completed) } catch { return .different("\(error)") }
        if !columnNames.contains(nil), !found.hasColumns(named: columnNames) { return .different("the column names differ") }
        map = completed
        return .same(found)
    }

    /// Adds the names and types of columns that are not in the event, and reports those that are not in the schema either.
    ///
    /// - Parameter order: the place of the event in the log, see ``DefinitionLog``.
    package func complete(_ map: inout TableMapEvent, at order: UInt64) {
        let isNamed = !map.columns.contains { $0.name == nil }
        let name = Name(database: map.database, table: map.table)
        let match = match(&map, at: order)
        if let column = map.columns.first(where: \.hasMaskedLabels) {
            notices.logLine(
                about: "the labels of \(name.shown)",
                "the schema \(source) shows ? for some characters, such as emojis: the values of `\(column.name ?? "")` of \(name.shown) "
                    + "that contain a ? are shown by number; binlog_row_metadata=FULL logs the real labels")
        }
        switch match {
        case .missing where !isNamed:
            let hint = database.restrictedAccount.map { ", or \($0) lacks the SELECT privilege for it" } ?? ""
            if !tables.isEmpty { reportOnce(name, "has no table \(name.shown)\(hint); its columns are shown by number") }
        case .different(let why) where !isNamed:
            reportOnce(name, "does not match \(name.shown) as it was logged: \(why); its columns are shown by number")
        case .unknown(let gap) where !isNamed:
            reportOnce(name, "does not show which columns \(name.shown) had at that time (\(gap)); its columns are shown by number")
        case .former:
            guard let column = map.columns.first(where: { [.enumeration, .set].contains($0.type) && $0.labels.isEmpty }) else { return }
            let cause = history?.lastChange(database: map.database, table: map.table, since: order).map { " (\($0))" } ?? ""
            let shown = "`\(column.name ?? "")` of \(name.shown)"
            reportOnce(name, "does not show the ENUM or SET labels that \(shown) had at that time\(cause); values are shown by number")
        default: break
        }
    }

    /// Whether the schema, or a statement of the log, has a table that meets a condition.
    package func hasTable(where isMeant: (_ database: String, _ table: String) -> Bool) -> Bool {
        tables.keys.contains { isMeant($0.database, $0.table) } || history?.hasTable(where: isMeant) == true
    }

    /// The names of all columns of some of today's tables, in lower case.
    package func columnNames(ofTables isMeant: (_ database: String, _ table: String) -> Bool) -> Set<String> {
        Set(tables.values.filter { isMeant($0.database, $0.name) }.flatMap { $0.columns.map { $0.name.lowercased() } })
    }

    /// Whether all tables with foreign keys are known.
    package var knowsForeignKeys: Bool { database.knowsForeignKeys }

    /// Whether all foreign keys of the known tables are known. A definition in a file has them. A server may hide them from a user who does
    /// not see all tables.
    package var knowsOwnForeignKeys: Bool { !isLive || database.knowsForeignKeys }

    private func reportOnce(_ name: Name, _ what: @autoclosure () -> String) {
        notices.logLine(about: name.shown, "the schema \(source) \(what())")
    }
}
