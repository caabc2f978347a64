import Common
import Job

/// Finds the triggers, routines and events that the log creates before a backup, and that the backup does not have.
///
/// A dump that was taken with `--skip-triggers` looks like the dump of a server without triggers.
struct OmittedObjects: LogVisitor {
    /// The search reads so many transactions of each source before the backup. An archive may have years of them.
    static let maxTransactions: UInt64 = 2_000_000

    private let backup: GTIDSet
    private let ignoresLetterCase: Bool
    /// Those that still exist, and were created before the backup.
    private(set) var objects: Set<StoredObject> = []

    init(before backup: GTIDSet, ignoresLetterCase: Bool) { (self.backup, self.ignoresLetterCase) = (backup, ignoresLetterCase) }

    /// Refuses a backup that lacks an object which the recovery script would have to create.
    ///
    /// - Parameter aftermath: shows which tables the script creates again. The others keep the triggers that they have in production.
    static func check(
        _ replay: BackupReplay, _ contents: BackupContents, at point: RestoreLog.RecoveryPoint, aftermath: () async -> Aftermath
    ) async throws(ToolError) {
        let (kinds, claims, selection) = (contents.omitted.union(contents.unproven), replay.choices.claims, replay.selection)
        let isRelevant = kinds.contains(.trigger) || !kinds.isEmpty && selection.names.contains(where: \.table.isEmpty)
        guard isRelevant, !claims.trusted.contains(.objects) else { return }
        let aftermath = await aftermath()
        guard aftermath.removesTables else { return }
        let older = replay.gtids.entries.compactMap { entry in
            entry.ranges.last.flatMap {
                $0.upperBound > maxTransactions ? "\(entry.tsid):1-\(UInt64($0.upperBound) - maxTransactions)" : nil
            }
        }
        let skipped = replay.log.facts.purged.union((try? GTIDSet(parsing: older.joined(separator: ","))) ?? GTIDSet())
        // A gap before the backup must not prevent a restore.
        let search = OmittedObjects(before: replay.gtids, ignoresLetterCase: replay.log.ignoresLetterCase)
        let missing = ((try? replay.log.scan(after: skipped, to: point, with: search))?.objects ?? []).filter { object in
            guard kinds.contains(object.kind) else { return false }
            guard let table = object.table else {
                return selection.hasAll(of: object.name.database) && aftermath.hasDropped(object.name.database)
            }
            return selection.contains(table) && aftermath.removes(table)
        }
        guard !missing.isEmpty else { return }
        try claims.require(
            .objects, of: replay.path, "is missing \(Wording.list(missing.map(\.text))), which the cluster log creates before the backup",
            if: "you will create these objects yourself", or: "or use a backup that was taken with --triggers, --routines and --events")
    }

    func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {}

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard TableStatement.mayConcernTables(query.query) else { return }
        for effect in objects.isEmpty ? [] : TableStatement(query, isMariaDB: false)?.effects ?? [] { handle(effect) }
        var reader = SQLReader(query.query.array)
        let creates = reader.word == "CREATE"
        guard reader.take("CREATE", "DROP"), let kind = StoredObject.Kind(rawValue: reader.takeObjectHead().kind), kind != .view,
            let name = reader.takeTable(in: query.database.string).map(folded)
        else { return }
        guard creates else {
            return objects = objects.filter { $0.kind != kind || $0.name.lowercased != name.lowercased }
        }
        guard backup.contains(gtid) else { return }
        var object = StoredObject(kind: kind, name: name)
        if kind == .trigger {
            while !reader.isAtEnd, !reader.take("ON") { reader.advance() }
            object.table = reader.takeTable(in: name.database).map(folded)
        }
        // A server drops an event that runs once without logging that.
        if kind == .event, !(reader.take("ON") && reader.take("SCHEDULE") && reader.take("EVERY")) { return }
        objects.insert(object)
    }

    private mutating func handle(_ effect: TableStatement.Effect) {
        switch effect {
        case .drops(let name) where name.table.isEmpty: objects = objects.filter { $0.name.database != folded(name).database }
        case .drops(let name): objects = objects.filter { $0.table != folded(name) }
        case .renames(let name, let newName):
            objects = Set(
                objects.map { $0.table == folded(name) ? StoredObject(kind: $0.kind, name: $0.name, table: folded(newName)) : $0 })
        default: break
        }
    }

    private func folded(_ name: TableName) -> TableName { ignoresLetterCase ? name.lowercased : name }
}
