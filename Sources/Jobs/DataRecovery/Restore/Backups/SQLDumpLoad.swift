import BinlogReader
import Common
import Glibc
import MySQLClient
import MySQLWire
import Terminal

/// Executes those statements of a dump that belong to a part of it, in one session.
struct SQLDumpLoad {
    /// A view that is created after everything else, because it may read any table, function or other view.
    struct View {
        let name: TableName
        fileprivate let definer: String?
        /// The settings with which the dump creates it.
        fileprivate let settings: String
        fileprivate let definition: [UInt8]
    }

    /// Without these, the server would change dates that the primary has stored, or write files outside of its folder.
    private static let modes = "NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_DIR_IN_CREATE"

    private static let valueForGeneratedColumn: UInt16 = 3105

    /// In the order of the dump. A later one replaces an earlier one with its name.
    private(set) var views: [View] = []
    let session: MySQLSession
    private let path: String
    private let part: BackupPart
    private let databases: Set<String>
    private let folder: String
    private let tally: LoadTally
    /// That of the last INSERT. A dump may have one for each row.
    private var lastHead: RowsHead?
    /// The session's.
    private var database = ""
    /// Whether the session has ``modes`` and ``LoadTally/settings``.
    private var hasModes = false

    /// - Parameter path: the backup, for messages.
    init(of part: BackupPart, from path: String, into server: PrivateServer, _ tally: LoadTally) throws(ToolError) {
        self.tally = tally
        (self.part, self.path, databases, folder, session) = (part, path, part.databases, server.folder.path, try server.connect())
        try session.rows("SET foreign_key_checks = 0" + (part.zone.map { ", time_zone = \(SQLText.quoted($0))" } ?? ""))
    }

    /// - Parameters:
    ///   - lastLine: nothing after this line is needed.
    ///   - file: returns the path of a file that a LOAD DATA names; nil if the backup has none.
    mutating func run(_ reader: SQLDumpReader, upTo lastLine: Int = .max, file: (String) -> String? = { _ in nil }) throws(ToolError) {
        reader.holdsLongStatements = true
        do throws(ToolError) {
            while let piece = try reader.next(), reader.line <= lastLine {
                if case .statement(let statement) = piece { try take(statement, of: reader, file) }
            }
        } catch { throw error.asRefusal(of: path) }
        try session.rows("COMMIT")
    }

    /// Loads rows from a text file, which may be packed.
    ///
    /// - Parameter clauses: the statement's text after the name of the file.
    mutating func loadRows(from file: String, into table: TableName, _ clauses: [UInt8]) throws(ToolError) {
        // The server may read only in its own folder, and only plain files.
        let plain = "\(folder)/rows-\(UInt64.random(in: 0 ... .max))"
        let descriptor = open(plain, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .system("cannot write \(plain)") }
        defer {
            close(descriptor)
            unlink(plain)
        }
        do throws(ToolError) {
            var input = try PackedFile.open(file)
            var output = OutputFile(descriptor: descriptor)
            while case let count = try input.fill(atLeast: 1), count > 0 {
                try output.write(input.bytes(count))
                _ = try input.skip(UInt64(count))
            }
        } catch { throw error.asRefusal(of: path) }
        try addModes()
        let statement = Array("LOAD DATA INFILE \(SQLText.quoted(plain)) ".utf8) + clauses
        try insert(statement.span.bytes, into: table, filling: RowsHead(clauses, in: table.database).columns)
    }

    /// Creates views, each after those that it reads. One that reads a database that is not loaded is replaced by an empty one, because
    /// the log may drop it.
    func create(_ views: [View]) throws(ToolError) {
        try session.addDefiners(part.definers.union(views.compactMap(\.definer)))
        var waiting = Dictionary(views.map { ($0.name, $0) }) { $1 }
        while case let count = waiting.count, count > 0 {
            for (name, view) in waiting {
                for statement in ["SET NAMES utf8mb4", "USE \(SQLText.identifier(name.database))", view.settings] {
                    try session.rows(statement)
                }
                if case .refused = try session.answer(to: view.definition.span.bytes) { continue }
                waiting[name] = nil
            }
            if waiting.count == count { break }
        }
        try session.rows("SET NAMES utf8mb4")
        for name in waiting.keys { try session.rows("CREATE VIEW \(name.quoted) AS SELECT '\(StoredObjects.missingView)'") }
    }

    private mutating func take(_ statement: SQLDumpStatement, of reader: SQLDumpReader, _ file: (String) -> String?) throws(ToolError) {
        switch statement {
        case .setting:
            hasModes = hasModes && !["SQL_MODE", "SQL_NOTES"].contains(where: reader.head().uppercased().contains)
            try execute(reader, about: "a setting")
        case .createDatabase(let name) where databases.contains(name): try execute(reader, about: "the database \(name)")
        case .createTable(let table) where part.tables.contains(table):
            try use(table.database)
            try prepare(table, reader.head(1 << 20))
            // MySQL prints a definition in UTF-8, also to a client that asks for bytes, as mydumper does. Read as bytes again, the labels
            // and defaults of a table in latin1 would be garbled.
            let isBinary = try session.value("SELECT @@character_set_connection") == "binary"
            if isBinary { try session.rows("SET @kingbus_charset = @@character_set_client, NAMES utf8mb4") }
            try execute(reader, about: "the table \(table.plain)")
            if isBinary { try session.rows("SET character_set_client = @kingbus_charset, character_set_connection = binary") }
        case .alterTable(let table) where part.tables.contains(table):
            try use(table.database)
            try addModes()
            try execute(reader, about: "the table \(table.plain)")
        case .rows(let table) where part.tables.contains(table):
            try use(table.database)
            try addModes()
            do throws(ToolError) { try insert(reader, into: table) } catch {
                guard session.lastRefusal?.rawValue == Self.valueForGeneratedColumn else { throw error }
                try insertWithGeneratedValues(reader, into: table)
            }
        case .rowsInFile(let name, let restAt):
            guard let found = file(name) else { throw .unusable(path, "is missing the file \(name)", "use another backup") }
            try use(reader.database)
            let clauses = Array(reader.text(upTo: .max).dropFirst(restAt))
            guard let table = RowsHead(clauses, in: reader.database).table else {
                throw .unusable(path, "specifies no table for the file \(name)", "use another backup")
            }
            try loadRows(from: found, into: reader.folded(table), clauses)
        case .object(let object, let definer)
        where object.table.map(part.tables.contains) ?? part.wholeDatabases.contains(object.name.database):
            try use(object.name.database)
            guard object.kind == .view else { return try execute(reader, about: object.text) }
            let values = try session.rows("SELECT @@character_set_client, @@collation_connection, @@sql_mode").joined().map(SQLText.quoted)
            let settings = zip(["character_set_client", "collation_connection", "sql_mode"], values).map { "\($0) = \($1)" }
            views.append(
                View(
                    name: object.name, definer: definer, settings: "SET " + settings.joined(separator: ", "),
                    definition: reader.text(upTo: .max)))
        case .other where databases.contains(reader.database):
            try use(reader.database)
            try execute(reader, about: "the database \(reader.database)")
        default: break
        }
    }

    private mutating func insert(_ reader: SQLDumpReader, into table: TableName) throws(ToolError) {
        let text = reader.statement.unsafeBytes
        if lastHead.map({ text.starts(with: $0.text) }) != true {
            lastHead = RowsHead(reader.text(upTo: RowsHead.maxBytes), in: table.database)
        }
        try insert(text.bytes, into: table, filling: lastHead?.columns)
    }

    private func insert(_ statement: RawSpan, into table: TableName, filling columns: Set<String>?) throws(ToolError) {
        guard case .ok(let answer) = try execute(statement, about: "the table \(table.plain)") else { return }
        try tally.add(answer, filling: columns, of: table, in: session)
    }

    /// mariadb-dump also writes the values of generated columns. A temporary table with plain columns takes them in the table's place.
    private mutating func insertWithGeneratedValues(_ reader: SQLDumpReader, into table: TableName) throws(ToolError) {
        let plain = TableName(database: table.database, table: "kingbus_plain").quoted
        let columns = try TableShape(of: table, in: session).columnList
        try session.rows("CREATE TEMPORARY TABLE \(plain) SELECT * FROM \(table.quoted) LIMIT 0")
        try session.rows("ALTER TABLE \(plain) RENAME \(table.quoted)")
        try insert(reader, into: table)
        try session.rows("ALTER TABLE \(table.quoted) RENAME \(plain)")
        try session.rows("INSERT INTO \(table.quoted) (\(columns)) SELECT \(columns) FROM \(plain)")
        try session.rows("DROP TEMPORARY TABLE \(plain)")
    }

    /// A dump of one database neither creates nor names it.
    private mutating func use(_ name: String) throws(ToolError) {
        guard name != database else { return }
        // The dump's character set may lack characters of the name.
        try session.rows("SET @kingbus_charset = @@character_set_client, character_set_client = utf8mb4")
        if try session.refusal(of: "USE \(SQLText.identifier(name))") != nil {
            try session.rows("CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(name))")
            try session.rows("USE \(SQLText.identifier(name))")
        }
        try session.rows("SET character_set_client = @kingbus_charset")
        database = name
    }

    private mutating func addModes() throws(ToolError) {
        guard !hasModes else { return }
        try session.rows(
            "SET sql_mode = CONCAT('\(Self.modes)', IF(FIND_IN_SET('ANSI_QUOTES', @@sql_mode), ',ANSI_QUOTES', '')), \(LoadTally.settings)")
        hasModes = true
    }

    /// Creates a table's tablespace, which a dump does not do. Two dumps in one file may define the same table.
    private mutating func prepare(_ table: TableName, _ definition: String) throws(ToolError) {
        try addModes()
        try session.rows("DROP TABLE IF EXISTS \(table.quoted)")
        guard definition.contains("TABLESPACE") else { return }
        let encryption = definition.contains("ENCRYPTION='Y'") ? " ENCRYPTION='Y'" : ""
        for name in definition.matches(of: /TABLESPACE (?:= )?(`[^`]+`)/).map(\.1) where !name.hasPrefix("`innodb_") {
            _ = try session.refusal(of: "CREATE TABLESPACE \(name) ADD DATAFILE '\(UInt64.random(in: 0...UInt64.max)).ibd'\(encryption)")
        }
    }

    private func execute(_ reader: SQLDumpReader, about subject: @autoclosure () -> String) throws(ToolError) {
        let text = reader.statement.unsafeBytes
        try execute(text.bytes, about: subject())
    }

    @discardableResult
    private func execute(_ statement: RawSpan, about subject: @autoclosure () -> String) throws(ToolError) -> MySQLConnection.Answer {
        let answer = try session.answer(to: statement)
        guard case .refused(let error) = answer else { return answer }
        session.lastRefusal = error.code
        throw .unusable(
            path, "failed to load at \(subject()): \(error.message.prefix(300))",
            "specify a mysqld of the backup's version with --mysqld, and any settings that its data needs with --mysqld-option")
    }
}
