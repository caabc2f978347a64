import Common
import TestSupport

/// A binlog without checksums for the program `binlog-inspect`. All columns of its tables are LONGBLOBs.
struct ScriptedLog {
    private let envelope: EventEnvelope = EventEnvelope(timestamp: 1, serverID: 1, checksum: .none)
    private var bytes: [UInt8] = BinlogMagic.plain
    private var tableID: UInt64 = 0

    init() { bytes += envelope.format("9.7.4", checksum: ChecksumAlgorithm.none) }

    mutating func query(_ text: String, in database: String = "d") { bytes += envelope.query(text, database: database) }

    mutating func add(_ type: EventType, _ body: [UInt8]) { bytes += envelope.event(type, body) }

    mutating func commit() { add(.xid, [UInt8](repeating: 0, count: 8)) }

    /// Adds a transaction that inserts a row of up to seven columns.
    ///
    /// - Parameters:
    ///   - row: nil for a column that the image lacks.
    ///   - isNamed: whether the binlog has the names of the columns.
    ///   - statement: the text of a ROWS_QUERY event.
    mutating func insert(
        _ row: KeyValuePairs<String, String?>, into table: String = "t", of database: String = "d", isNamed: Bool = true,
        statement: String? = nil, begins: Bool = true, commits: Bool = true
    ) {
        if begins { query("BEGIN", in: database) }
        if let statement { add(.rowsQuery, [0] + statement.utf8) }
        // DEFAULT_CHARSET with utf8mb4, and COLUMN_NAME.
        var optional: [UInt8] = [2, 1, 45]
        if isNamed {
            optional.append(4)
            optional.append(lengthEncoded: row.flatMap { [UInt8($0.key.utf8.count)] + Array($0.key.utf8) })
        }
        tableID += 1
        bytes += envelope.table(
            tableID, database, table, types: row.map { _ in ColumnType.blob.rawValue }, metadata: row.map { _ in 4 }, optional: optional)
        var body: [UInt8] = []
        body.append(tableID, byteCount: 6)
        body += [1, 0, 2, 0, UInt8(row.count), row.reversed().reduce(0) { $0 << 1 | ($1.value == nil ? 0 : 1) }, 0]
        for case (_, let value?) in row {
            body.append(littleEndian: UInt32(value.utf8.count))
            body += value.utf8
        }
        add(.writeRows, body)
        if commits { commit() }
    }

    /// Runs `binlog-inspect` on the log.
    ///
    /// - Parameter schema: the text of a file for `--schema`.
    func inspect(_ arguments: [String], isPiped: Bool = false, schema: String? = nil) async throws -> CommandResult {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = try folder.write(bytes)
        let options = try schema.map { ["--schema", try folder.write(Array($0.utf8), "schema.sql")] } ?? []
        return try await Command.run(Repository.program("binlog-inspect"), arguments + options + [isPiped ? "-" : path], input: path)
    }
}
