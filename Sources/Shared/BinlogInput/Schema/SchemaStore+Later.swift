import Common
import MySQLClient
import MySQLWire

/// The part of the binlog between the inputs and the schema that could not be read. It may have moved or renamed columns.
struct UnreadLog {
    var reason: String
    /// The time of the last transaction that was read, in seconds since 1970.
    var start: UInt32 = 0
    /// See ``MySQLConnection/changeTimes(of:)``. The names have the new names of databases. A dump has no such times.
    var changeTimes: [TableName: UInt32] = [:]

    /// Whether a table of today was created, altered and renamed only before that part.
    func spares(_ table: TableName) -> Bool { changeTimes[table].map { $0 < start } ?? false }
}

/// A server's schema describes the end of that server's binlog, but the inputs may be copies of older files.
extension SchemaStore {
    /// How much of the later binlog is read although the server shows no change. It does not show a dropped foreign key, or a RENAME
    /// before its last start.
    private static let maxPrecautionBytes: UInt64 = 256 << 20

    /// Whether the schema's server has executed statements after the inputs that are not known.
    package var lacksLaterStatements: Bool { unread != nil }

    /// Whether the schema is a dump that lists the GTIDs of its server.
    package var hasGTIDs: Bool { origin?.gtids != nil }

    /// Continues a walk in the binlog of the schema's server.
    ///
    /// - Parameter rows: selects the tables that matter.
    /// - Returns: nil if the walk has reached the time of the schema.
    func readLater(_ walk: inout DefinitionWalk, from server: SchemaServer, selecting rows: RowFilter, maxBytes: UInt64) -> UnreadLog? {
        guard let last = walk.reach?.last else { return nil }
        var unread = UnreadLog(reason: "", start: last.head.header.timestamp)
        let selected = serverNames.filter { rows.wants(database: rewritten($0).database, table: $0.table) }
        do throws(ToolError) {
            var executed: GTIDSet?
            do throws(ClientError) {
                let connection = try server.connect()
                if last.head.gtid != nil, !connection.isMariaDB {
                    executed = try? GTIDSet(parsing: connection.query("SELECT @@GLOBAL.gtid_executed").text(row: 0, column: 0) ?? "")
                }
                if let executed, !executed.isEmpty, let reach = walk.reach, executed.isSubset(of: reach.gtids) { return nil }
                for (name, time) in try connection.changeTimes(of: serverNames) {
                    unread.changeTimes[rewritten(name)] = time
                }
            } catch { throw ToolError(error) }
            let limit = selected.map(rewritten).allSatisfy(unread.spares) ? min(maxBytes, Self.maxPrecautionBytes) : maxBytes
            try walk.readLater(from: server.binlog, executed: executed, upTo: time, maxBytes: limit)
            return nil
        } catch {
            unread.reason = error.reason + (error.code == .notPermitted ? "; grant REPLICATION SLAVE" : "")
            return unread
        }
    }

    /// Checks the tables that were printed from a watched log which has ended. The statements after its end are not known.
    ///
    /// - Parameter end: the log has all statements up to this second since 1970.
    /// - Throws: if a table got its column names from the server, and was altered there after that time.
    package func checkWatched(endingAt end: UInt32) throws(ToolError) {
        guard let server, let watched = monitor.locked({ watched }) else { return }
        let printed = watched.namelessTables
        let names = serverNames.filter {
            watched.isIncomplete || printed.contains(Name(database: rewritten($0).database, table: $0.table).folded)
        }
        guard !names.isEmpty else { return }
        let times: [TableName: UInt32]
        do { times = try server.connect().changeTimes(of: names) } catch { throw ToolError(error) }
        guard let name = names.filter({ times[$0].map { $0 > end && $0 <= time } == true }).min() else { return }
        throw ToolError(
            .failure, file: "--schema", "\(name.quoted) was altered after the input, so it may have been printed with the wrong columns",
            hint: "save the input in a file, or specify an SQL dump from the time of the input with --schema")
    }

    /// Like ``checkWatched(endingAt:)``, for a dump.
    ///
    /// - Parameter gaps: has taken the whole log, and each transaction if the dump ``hasGTIDs``.
    /// - Throws: if a table got its column names from a dump that is newer than the log.
    package func checkWatchedDump(endingAt end: UInt32, _ gaps: InputGaps) throws(ToolError) {
        let gap = gaps.namesNext ? "the next binlog file is missing" : nil
        guard let unread = origin?.unread(after: DumpOrigin.Extent(read: gaps.known, known: gaps.known, latestTime: end, gap: gap)),
            let watched = monitor.locked({ watched }), watched.isIncomplete || !watched.namelessTables.isEmpty
        else { return }
        throw ToolError(
            .failure, file: "--schema", "the dump is newer than the input (\(unread.reason)), so the printed columns may be wrong",
            hint: Self.adviceForLaterDump)
    }

    private static let adviceForLaterDump: String =
        "add the later binlog files, or use --schema URL or a dump from the time of the inputs; if no table was altered, delete "
        + "GTID_PURGED and \"Dump completed\" from the dump"

    private func rewritten(_ name: TableName) -> TableName {
        tables[Name(database: name.database, table: name.table)] != nil
            ? name : TableName(database: rewrite.newName(of: name.database) ?? name.database, table: name.table)
    }

    /// Why a table's definition in the schema may be newer than all statements that were read; nil if it is not.
    func doubt(about table: TableSchema) -> String? {
        let name = TableName(database: table.database, table: table.name)
        guard let unread, !unread.spares(name), !isSameInFormer(table) else { return nil }
        guard isLive else {
            return "it may have been altered between the inputs and this later dump (\(unread.reason)); \(Self.adviceForLaterDump)"
        }
        return "it may have been altered after the inputs, and the server's later binlog was not read (\(unread.reason)); add the later "
            + "binlog files, or specify an SQL dump from the time of the inputs with --schema"
    }
}
