import ClusterAPI
import Common
import Job
import Terminal

/// Finds the triggers, routines and events that the log creates before a backup, and that the backup does not have.
///
/// A dump that was taken with `--skip-triggers` looks like the dump of a server without triggers.
struct OmittedObjects: LogVisitor, NameFolding {
    /// The search reads so much of the log before the backup. An archive may have years of it.
    private static let maxBytes: UInt64 = 1 << 30
    /// The log can be read only forwards, so the search goes back in parts. The first one has so many transactions.
    private static let firstPartCount: UInt64 = 1000

    /// What a statement does to objects.
    private enum Change {
        case creates(StoredObject)
        case drops(StoredObject.Kind, TableName)
        case dropsTable(TableName)
        case renamesTable(TableName, to: TableName)
    }

    private let backup: GTIDSet
    let ignoresLetterCase: Bool
    /// In the order of the log.
    private var changes: [Change] = []

    init(before backup: GTIDSet, ignoresLetterCase: Bool) { (self.backup, self.ignoresLetterCase) = (backup, ignoresLetterCase) }

    /// Whether a backup may lack objects that the recovery script would have to create, and the user has not accepted that.
    static func isPossible(in contents: BackupContents, _ replay: BackupReplay) -> Bool {
        let kinds = contents.omitted.union(contents.unproven)
        let isRelevant = kinds.contains(.trigger) || !kinds.isEmpty && replay.selection.names.contains(where: \.table.isEmpty)
        return isRelevant && !replay.choices.claims.trusted.contains(.objects)
    }

    /// Refuses a backup that lacks an object which the recovery script would have to create.
    ///
    /// - Parameter aftermath: shows which tables the script creates again. The others keep the triggers that they have in production.
    static func check(
        _ replay: BackupReplay, _ contents: BackupContents, at point: RestoreLog.RecoveryPoint, _ aftermath: Aftermath,
        in dialogue: Dialogue
    ) async throws(ToolError) {
        let (kinds, claims, selection) = (contents.omitted.union(contents.unproven), replay.choices.claims, replay.selection)
        guard aftermath.removesTables(of: selection) else { return }
        var search = OmittedObjects(before: replay.gtids, ignoresLetterCase: replay.log.ignoresLetterCase)
        await search.readBeforeBackup(in: replay.log, dialogue)
        guard search.objects.contains(where: { kinds.contains($0.kind) }) else { return }
        let missing = try replay.log.scan(after: replay.gtids, to: point, with: search).objects.filter { object in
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

    /// Reads back from the backup until the log begins, or the bytes are used up. A gap only ends the search, because it must not prevent
    /// a restore.
    private mutating func readBeforeBackup(in log: RestoreLog, _ dialogue: Dialogue) async {
        guard var end = try? await log.recoveryPoint(after: backup.union(log.facts.purged)) else { return }
        let meter = ProgressMeter("restore: searching", of: Self.maxBytes)
        defer { meter?.end() }
        let empty = OmittedObjects(before: backup, ignoresLetterCase: ignoresLetterCase)
        var (count, left, partNumber) = (Self.firstPartCount, Self.maxBytes, 0)
        while let last = end.answer.previous.flatMap({ try? GTID(parsing: $0.gtid) }),
            let first = Self.start(ofLast: count, upTo: last, in: end.goal.subtracting(log.facts.purged))
        {
            partNumber += 1
            if partNumber == 2 { dialogue.show(["Searching the cluster log before the backup for triggers and routines that it lacks …"]) }
            guard let start = try? await log.recoveryPoint(at: .gtid(first)), case let readCount = end.goal.subtracting(start.goal).count,
                readCount > 0, let part = try? log.scan(from: start, to: end, maxBytes: left, meter: meter, with: empty)
            else { return }
            changes = part.visitor.changes + changes
            (end, left) = (start, left - part.byteCount)
            // A part that exceeds the rest is read in vain, so each is aimed at a quarter of the whole.
            count = min(8 * count, min(left, Self.maxBytes / 4) / (part.byteCount / readCount + 1))
        }
    }

    /// The first of up to `count` consecutive transactions that end with `last`; nil if there is none.
    private static func start(ofLast count: UInt64, upTo last: GTID, in retained: GTIDSet) -> GTID? {
        guard count > 0,
            let range = retained.entries.first(where: { $0.tsid == last.tsid })?.ranges.first(where: { $0.contains(last.number) })
        else { return nil }
        return GTID(tsid: last.tsid, number: last.number - min(count - 1, last.number - range.lowerBound))
    }

    /// Those that still exist, and were created before the backup.
    var objects: Set<StoredObject> {
        var objects: Set<StoredObject> = []
        for change in changes {
            switch change {
            case .creates(let object): objects.insert(object)
            case .drops(let kind, let name): objects = objects.filter { $0.kind != kind || $0.name.lowercased != name.lowercased }
            case .dropsTable(let name):
                objects = objects.filter { name.table.isEmpty ? $0.name.database != name.database : $0.table != name }
            case .renamesTable(let name, let newName):
                objects = Set(objects.map { $0.table == name ? StoredObject(kind: $0.kind, name: $0.name, table: newName) : $0 })
            }
        }
        return objects
    }

    func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {}

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard TableStatement.mayConcernTables(query.query) else { return }
        for effect in TableStatement(query, isMariaDB: false)?.effects ?? [] {
            switch effect {
            case .drops(let name): changes.append(.dropsTable(folded(name)))
            case .renames(let name, let newName): changes.append(.renamesTable(folded(name), to: folded(newName)))
            case .creates, .alters, .empties: break
            }
        }
        var reader = SQLReader(query.query.array)
        let creates = reader.word == "CREATE"
        guard reader.take("CREATE", "DROP"), let kind = StoredObject.Kind(rawValue: reader.takeObjectHead().kind), kind != .view,
            let name = reader.takeTable(in: query.database.string).map(folded)
        else { return }
        guard creates else { return changes.append(.drops(kind, name)) }
        guard backup.contains(gtid) else { return }
        var object = StoredObject(kind: kind, name: name)
        if kind == .trigger {
            while !reader.isAtEnd, !reader.take("ON") { reader.advance() }
            object.table = reader.takeTable(in: name.database).map(folded)
        }
        // A server drops an event that runs once without logging that.
        if kind == .event, !(reader.take("ON") && reader.take("SCHEDULE") && reader.take("EVERY")) { return }
        changes.append(.creates(object))
    }
}
