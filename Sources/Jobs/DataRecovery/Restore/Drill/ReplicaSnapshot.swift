import Common
import Glibc
import MySQLClient

/// The checksums of a server's tables in one consistent snapshot. It needs no lock and only privileges that read.
///
/// MySQL does not say which GTIDs a snapshot has. But it has all that were executed before it began, and none that had not begun to commit
/// just after that. On a busy server, a few transactions are between the two.
struct ReplicaSnapshot {
    /// So often a snapshot is begun at most, to find one without transactions in between.
    private static let maxAttempts = 200
    private static let waitSeconds: Double = 60

    /// `host:port`.
    let name: String
    /// The snapshot has these transactions.
    let least: GTIDSet
    /// It has no others than these.
    let most: GTIDSet
    /// The server's transactions after the last checksum.
    let final: GTIDSet
    /// Each table with its engine.
    let engines: [TableName: String]
    /// Those of the selection that the user may see.
    let objects: Set<StoredObject>
    /// `triggers` and `events`, if the user may not see all of them.
    let unseenKinds: [String]
    /// A table is missing if its definition was changed meanwhile.
    private(set) var checksums: [TableName: (columns: [TableShape.Column], sum: TableShape.Checksum)] = [:]
    /// Why a table has no checksum.
    private(set) var failures: [TableName: ToolError] = [:]

    /// - Parameters:
    ///   - backup: the snapshot must have these transactions.
    ///   - asDumped: see ``TableShape/checksum(of:in:asDumped:)``.
    init(of credentials: Credentials, _ selection: TableSelection, after backup: GTIDSet, asDumped: Bool) throws(ToolError) {
        var (best, spare) = (try MySQLSession.copying(at: credentials), try MySQLSession.copying(at: credentials))
        name = best.name
        guard try best.wait(for: backup, seconds: Self.waitSeconds) else {
            throw ToolError(
                .failure, "\(name) is missing transactions that are in the backup", hint: "specify an up-to-date replica with --compare")
        }
        var bounds = try Self.begin(in: best)
        for _ in 1..<Self.maxAttempts where bounds.least != bounds.most {
            let next = try Self.begin(in: spare)
            guard next.most.count - next.least.count < bounds.most.count - bounds.least.count else { continue }
            swap(&best, &spare)
            bounds = next
        }
        try spare.rows("ROLLBACK")
        (least, most) = bounds
        engines = try best.tables().filter { selection.contains($0.key) }
        objects = try StoredObjects(in: spare).all().filter { object in
            object.table.map(selection.contains) ?? (selection.hasAll(of: object.name.database) && !selection.excludes(object.name))
        }
        let (grants, databases) = (try spare.read(Grants.init(of:)), Set(engines.keys.map(\.database)))
        unseenKinds = [("TRIGGER", "triggers"), ("EVENT", "events")].filter { privilege, _ in
            databases.contains { !grants.mayHave(privilege, database: $0) }
        }.map(\.1)
        // Going back to the savepoint ends the lock on a table's definition, for which the applier may wait.
        try best.rows("SAVEPOINT between_tables")
        for table in engines.keys.sorted() {
            do throws(ToolError) {
                let shape = try TableShape(of: table, in: best)
                checksums[table] = (shape.columns, try shape.checksum(of: table, in: best, asDumped: asDumped))
            } catch { failures[table] = error }
            try best.rows("ROLLBACK TO SAVEPOINT between_tables")
        }
        final = try Self.begun(in: best)
    }

    private static func begin(in session: MySQLSession) throws(ToolError) -> (least: GTIDSet, most: GTIDSet) {
        try session.rows("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        let least = try session.gtids()
        try session.rows("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY")
        return (least, try begun(in: session))
    }

    /// The transactions that are committed or being committed. A GTID is owned first and executed later, so they are read in this order.
    private static func begun(in session: MySQLSession) throws(ToolError) -> GTIDSet {
        try session.gtids("@@GLOBAL.gtid_owned").union(session.gtids())
    }
}
