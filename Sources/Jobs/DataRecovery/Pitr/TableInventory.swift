import BinlogInput
import ClusterAPI
import Common
import MySQLClient

/// The tables that a complete backup leads to. A dump sets its GTIDs before its first table, so only a missing table shows that its load
/// has not ended.
///
/// The primary's list is the best evidence, but needs a user with `--definitions`. The log also shows tables: those that it changes shortly
/// before the backup, and after the recovery point. A ``TableName`` with an empty table stands for a database.
struct TableInventory {
    /// So much of the log is read before the backup, and after the recovery point.
    private static let windowBytes: UInt64 = 16 << 20

    /// The tables that the log has created or changed, and has not dropped.
    struct Census: LogVisitor, NameFolding {
        let ignoresLetterCase: Bool
        /// By their names on the server, each as the log spells it.
        private(set) var tables: [TableName: TableName] = [:]

        mutating func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) { tables[folded(table)] = table }

        mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
            for effect in TableStatement(query, isMariaDB: false)?.effects ?? [] {
                switch effect {
                case .creates(let name): tables[folded(name)] = name
                case .drops(let name) where name.table.isEmpty: tables = tables.filter { $0.key.database != folded(name).database }
                case .drops(let name): tables[folded(name)] = nil
                // An unknown name may be that of a temporary table.
                case .renames(let name, let newName):
                    if tables.removeValue(forKey: folded(name)) != nil { tables[folded(newName)] = newName }
                case .alters, .empties: break
                }
            }
        }
    }

    /// What the primary has now; nil if it is not known.
    var primary: Set<TableName>?
    /// What the log shows at the time of the backup.
    var atBackup: Set<TableName> = []
    /// The skipped transactions, and the first ones after the recovery point. All of those, if the server lacks a table of ``primary``.
    var later: LogAnalysis

    /// The tables and databases that the server should have, but will lack at the recovery point.
    func missing(in forecast: PitrForecast) -> [TableName] {
        let folded = { (name: TableName) in later.ignoresLetterCase ? name.lowercased : name }
        let databases = later.ensuredDatabases.map { TableName(database: $0, table: "") }
        // The primary may have dropped a new table since it was queried.
        let older = Set((primary ?? []).map(folded)).subtracting(later.created.union(later.dropped).union(later.views).union(databases))
        // A statement without row events may change a temporary table.
        let changed = later.needed.filter { !forecast.plan.skip.contains($0.value) && later.rowStatements[$0.key.database] == nil }.keys
        let dropped = forecast.plan.skip.isEmpty ? later.droppedOld : []
        return forecast.lacking(of: older.union(changed).union(dropped).union(atBackup.map(folded))).sorted()
    }

    /// A name with a capital letter.
    var capitalized: TableName? { (primary ?? []).union(atBackup).filter { $0 != $0.lowercased }.min() ?? later.capitalized }
}

extension TableInventory {
    /// Queries a node. The log outside the recovery may have a gap, which must not prevent the recovery; it then shows fewer tables.
    ///
    /// - Parameter last: the last transaction before the recovery point.
    init(
        for forecast: PitrForecast, last: GTID?, _ nodes: PitrNodes, at node: HostPort, purged: GTIDSet, _ client: AdminClient
    ) async throws(ToolError) {
        let (plan, scan) = (forecast.plan, try nodes.scan(at: node))
        let ignoresCase = plan.server.ignoresLetterCase
        self.init(
            primary: nodes.primaryTables(at: node, in: forecast.contents.databases, of: plan.server),
            later: LogAnalysis(ignoresLetterCase: ignoresCase))
        let maxBytes = missing(in: forecast).isEmpty ? Self.windowBytes : .max
        let excluded = plan.goal.subtracting(plan.skip).union(purged)
        if (try? scan.read(after: excluded, before: nil, maxBytes: maxBytes, into: &later)) == nil { primary = nil }
        // After an earlier run with --skip, the server's tables are not those of its GTIDs.
        guard primary == nil, plan.server.skipped.isEmpty else { return }
        let backup = plan.server.facts.executed.intersection(plan.goal).subtracting(purged)
        guard let window = await Self.end(of: backup, source: last, client) else { return }
        var census = Census(ignoresLetterCase: ignoresCase)
        let others = plan.goal.subtracting(window).union(purged)
        guard (try? scan.read(after: others, before: nil, maxCount: window.count, maxBytes: 2 * Self.windowBytes, into: &census)) == window
        else { return }
        atBackup = Set(census.tables.values)
    }

    /// The last transactions of a backup that are in one file and within ``windowBytes``; nil if none are found.
    ///
    /// - Parameter source: a transaction of the server that probably wrote them.
    private static func end(of backup: GTIDSet, source: GTID?, _ client: AdminClient) async -> GTIDSet? {
        guard let entry = backup.entries.first(where: { $0.tsid == source?.tsid }), let numbers = entry.ranges.last else { return nil }
        func locate(last count: Int) async -> LocateAnswer? {
            guard let gtid = numbers.suffix(count).first.flatMap({ GTID(tsid: entry.tsid, number: $0) }) else { return nil }
            return try? await client.locate(.gtid(gtid)).decoded()
        }
        guard let last = await locate(last: 1)?.transaction else { return nil }
        for count in [100_000, 10_000, 1000, 100, 10] {
            guard let point = await locate(last: count), let first = point.transaction else { return nil }
            guard first.file == last.file, first.position + windowBytes >= last.position else { continue }
            return (try? point.transactionsBefore()).map(backup.subtracting)
        }
        return nil
    }
}
