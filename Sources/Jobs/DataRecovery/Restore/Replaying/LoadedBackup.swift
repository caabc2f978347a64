import Common
import MySQLClient

/// A backup in the private server, made ready for a replay of only some tables.
struct LoadedBackup {
    let filter: ReplayFilter
    /// See ``PitrPlan/filteredOut``.
    let filteredOut: GTIDSet
    /// See ``PitrPlan/filteredXA``.
    let filteredXA: GTIDSet
    /// See ``LogAnalysis/dispensable``.
    let dispensable: GTIDSet
    /// The foreign keys that were removed, because their parents are not replayed.
    private(set) var removedKeys: [ServerForeignKey] = []
    /// See ``ReplayScope/volatile``.
    let volatile: Set<TableName>
    /// See ``LoadCheck/acceptedFaults()``.
    let acceptedFaults: [String]

    private let path: String
    private let selection: TableSelection
    private let replayed: Set<TableName>

    /// - Throws: also if the ``LoadCheck`` finds a fault that the user has not accepted.
    init(_ replay: BackupReplay, _ plan: ReplayPlan, _ tally: LoadTally, _ session: MySQLSession) throws(ToolError) {
        acceptedFaults = plan.acceptedFaults + (replay.backup.isSQL ? try LoadCheck(replay, plan, tally, in: session).acceptedFaults() : [])
        let (scope, analysis) = (plan.scope, plan.analysis)
        (path, selection, replayed, volatile) = (replay.path, replay.selection, scope.tables, scope.volatile)
        (filter, dispensable) = (scope.filter, analysis.dispensable)
        (filteredOut, filteredXA) = (filter.otherDatabaseStatements(in: analysis), filter.otherXATransactions(in: analysis))
        // Nobody must take one of these for the whole table.
        if !replay.backup.isSQL { try session.drop(plan.contents.tables.filter { !$0.value.hasAllRows }.keys) }
        let tables = try session.tables()
        try removeKeysAtBorder(in: session)
        // The applier could neither drop these tables, nor create a table in these databases.
        let stubs = analysis.droppedOld.filter { tables[$0] == nil && (filter.includes($0) || scope.droppedAlong.contains($0)) }
        for database in scope.databases.union(stubs.map(\.database)) where analysis.databaseStatements[database] == nil {
            _ = try session.refusal(of: "CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(database))")
        }
        for table in stubs { _ = try session.refusal(of: "CREATE TABLE \(table.quoted) (not_in_backup INT)") }
        if replay.backup.isSQL, replay.server.program.hasPrimaryZone {
            for statement in try TableShape.recomputing(Array(tables.keys), in: session) { try session.rows(statement) }
        }
    }

    /// Refuses if a table that is not replayed can delete or change selected rows. The log has no events for a cascade.
    func checkCascades(in session: MySQLSession) throws(ToolError) {
        let (keys, tables) = (try ServerForeignKey.all(in: session).filter(\.cascades), try session.tables())
        var reached = Set(tables.keys.filter(selection.contains))
        while let key = keys.first(where: { reached.contains($0.child) && !reached.contains($0.parent) }) {
            guard replayed.contains(key.parent) else {
                throw .unusable(
                    path, "does not have \(key.parent.plain), whose changes cascade to \(key.child.plain)",
                    "use a backup that has both tables")
            }
            reached.insert(key.parent)
        }
    }

    /// A key between a table that is replayed and one that is not would make the applier refuse right rows.
    private mutating func removeKeysAtBorder(in session: MySQLSession) throws(ToolError) {
        for var key in try ServerForeignKey.all(in: session) where replayed.contains(key.child) != replayed.contains(key.parent) {
            let clauses = try TableShape(of: key.child, in: session).foreignKeys
            key.clause = clauses.first { $0.hasPrefix("CONSTRAINT \(SQLText.identifier(key.name)) ") }
            try session.rows("ALTER TABLE \(key.child.quoted) DROP FOREIGN KEY \(SQLText.identifier(key.name))")
            if replayed.contains(key.child) { removedKeys.append(key) }
        }
    }
}
