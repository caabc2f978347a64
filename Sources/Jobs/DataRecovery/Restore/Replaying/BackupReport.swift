import BinlogInput
import ClusterAPI
import Common
import Glibc
import Job

/// A backup, for people and as `--output json` prints it.
struct BackupReport: Codable, Hashable {
    var path: String
    var kind: String
    var gtidSet: String
    /// The commit time of its last transaction, or of the next one if that is purged, in microseconds since 1970. The times inside of
    /// backups have no zone.
    @Nullable var microseconds: UInt64?
    /// How its place in the log was found, unless it has all its GTIDs.
    var placing: String?
    /// The number of its tables; nil before it was read.
    var tables: Int?
    /// Those of them that are loaded.
    var loadedTables: [String] = []
    /// The kinds of objects that it may lack: `triggers`, `routines`, `events`.
    var omitted: [String] = []
    /// The zone of its times; nil for a data directory, and before it was read.
    var timeZone: String?
    /// A sentence for each kind of fault that the load has shown, and that `--trust` has accepted.
    var acceptedFaults: [String] = []
    /// The last moment at which it had all transactions, as far as its file does not show an earlier one: seconds since 1970.
    private(set) var time: UInt64 = 0

    enum CodingKeys: String, CodingKey {
        case path, kind, microseconds, placing, tables, omitted
        case gtidSet = "gtid_set"
        case loadedTables = "loaded_tables"
        case timeZone = "time_zone"
        case acceptedFaults = "accepted_faults"
    }

    init(_ replay: BackupReplay) async throws(ToolError) {
        let point = try await replay.log.recoveryPoint(after: replay.gtids.union(replay.log.facts.purged)).answer
        (path, kind, gtidSet) = (replay.path, replay.backup.kind, replay.gtids.compactText)
        _microseconds = Nullable(wrappedValue: (point.previous ?? point.transaction)?.microseconds)
        placing = replay.placing.note
        // At a quiet primary, the last transaction of a new backup may be days old.
        var status = stat()
        let written = replay.path != "-" && stat(replay.path, &status) == 0 ? status.st_mtim.tv_sec : Glibc.time(nil)
        let latest = min(UInt64(clamping: written), point.transaction.map { $0.microseconds / 1_000_000 } ?? .max)
        time = max(latest, (point.previous?.microseconds ?? 0) / 1_000_000)
    }

    mutating func add(_ plan: ReplayPlan, isSQL: Bool) {
        (tables, omitted) = (plan.contents.tables.keys.count(where: TableSelection.isRestorable), plan.omitted)
        loadedTables = plan.part.tables.sorted().map(\.plain)
        timeZone = !isSQL ? nil : plan.contents.hasZone ? "+00:00" : plan.part.zone
    }

    /// What it has and lacks, after ``add(_:isSQL:)``.
    func contentLines(isAllNeeded: Bool) -> [String] {
        let all = Wording.count(UInt64(tables ?? 0), "table", "tables")
        let needed =
            loadedTables.count == tables
            ? "The restore needs all of them" + (isAllNeeded ? ", because the cluster log has statement-based changes." : ".")
            : "The restore needs \(loadedTables.isEmpty ? "none of them" : Wording.list(loadedTables))."
        let zone = timeZone.flatMap { $0 == "+00:00" ? nil : "Its TIMESTAMP values are interpreted in time zone \($0)." }
        return ["The backup has \(all). \(needed)", placing, zone, omissionText].compactMap(\.self)
    }

    /// Nil if it lacks nothing.
    var omissionText: String? {
        omitted.isEmpty ? nil : "The backup has no \(omitted.joined(separator: " and no ")); the backup tool omits them by default."
    }

    /// A line for each of the ``acceptedFaults``.
    var faultText: String { acceptedFaults.map { $0 + "\n" }.joined() }

    func text(in zone: Zone) -> String {
        "The backup is \(kind)\(microseconds.map { " with data as of \(zone.text(microseconds: $0))" } ?? "")."
    }
}
