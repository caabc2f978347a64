import ClusterAPI
import Common
import MySQLClient

/// Finds out which transactions of the log a backup has: from its GTIDs, from its binlog position, or from the user.
struct BackupPlacing {
    /// No zone is further from UTC.
    private static let maxOffsetSeconds: UInt64 = 14 * 3600
    /// No dump takes longer.
    private static let maxDumpSeconds: UInt64 = 3 * 86_400

    /// The backup's transactions that the cluster knows.
    private(set) var gtids: GTIDSet
    /// How they were found, unless the backup names all of them.
    private(set) var note: String?
    private let path: String
    private let claims: BackupClaims
    /// The recovery point at a position that the command has taken for the primary's.
    private var assumed: (position: BinlogPosition, point: LocateAnswer)?

    /// Refuses a backup that is not of this cluster, or may not fit its place.
    init(of path: String, _ place: BackupPlace, _ claims: BackupClaims, in log: RestoreLog) async throws(ToolError) {
        (self.path, self.claims) = (path, claims)
        let own = place.gtids.flatMap { $0.isEmpty && (claims.gtids != nil || place.position != nil) ? nil : $0 }
        guard own == nil || claims.gtids ?? own == own && claims.position == nil else {
            throw .unusable(path, "already records its GTID set", "omit --backup-gtid-set and --backup-position")
        }
        gtids = own ?? claims.gtids ?? GTIDSet()
        if own == nil, claims.gtids != nil { note = "The replay starts from the GTID set specified with --backup-gtid-set." }
        if own == nil, claims.gtids == nil { try await find(claims.position ?? place.position, in: log) }
        try keepKnown(try log.executed())
        if let (reason, condition) = place.inconsistency {
            try claims.require(.snapshot, of: path, "may not match its GTID set: \(reason)", if: condition)
        }
        if place.mayHaveGaps { try await closeGaps(ofServer: place.serverUUID, in: log) }
    }

    /// Refuses a position that leads to another time than that of the dump. It is then one of another server.
    ///
    /// - Parameter end: see ``BackupContents/localEndTime``.
    func check(localEndTime end: UInt64?) throws(ToolError) {
        guard let end, let (position, point) = assumed else { return }
        let (before, after) = (
            point.previous.map { $0.microseconds / 1_000_000 } ?? 0, point.transaction.map { $0.microseconds / 1_000_000 }
        )
        guard before > end + Self.maxOffsetSeconds || after.map({ $0 + Self.maxDumpSeconds < end }) == true else { return }
        try requirePrimary(position, "and the time of that position in the primary's binlog does not match the time of the dump")
    }

    private mutating func find(_ position: BinlogPosition?, in log: RestoreLog) async throws(ToolError) {
        guard let position else {
            throw .unusable(
                path, "has no GTID set and no binlog position in its header, so Kingbus cannot tell which transactions it contains",
                "if you know its GTID set, specify it with --backup-gtid-set; for future backups, use: \(SQLDumpFile.command)")
        }
        let point: RestoreLog.RecoveryPoint
        do throws(ToolError) { point = try await log.recoveryPoint(at: position) } catch {
            guard error.code == .failure else { throw error }
            throw .unusable(
                path, "records only the binlog position \(position.text), and no transaction in the cluster log starts there",
                "if it was taken on a replica, specify that server's GTID set at this position with --backup-gtid-set; if it was taken on"
                    + " a primary other than the first, specify the nodes' name for that binlog file with"
                    + " --backup-position NAME:\(position.offset); if the cluster has purged that file, use a newer backup;"
                    + " the node responded: \(error.reason)")
        }
        (gtids, note) = (point.goal, "The replay starts from the primary's binlog position \(position.text).")
        guard claims.position == nil else { return }
        assumed = (position, point.answer)
        // The end of a transaction is hardly at the same byte of another server's file.
        if point.answer.previous?.file != position.file { try requirePrimary(position, "which could be the start of any server's binlog") }
    }

    private func requirePrimary(_ position: BinlogPosition, _ reason: String) throws(ToolError) {
        try claims.require(
            .position, of: path, "records only the binlog position \(position.text), \(reason)", if: "it was taken on the primary",
            or: "if it was taken on a replica, specify the replica's GTID set at this position with --backup-gtid-set")
    }

    private mutating func keepKnown(_ executed: GTIDSet) throws(ToolError) {
        let unknown = gtids.subtracting(executed)
        gtids = gtids.intersection(executed)
        guard !gtids.isEmpty else {
            throw .unusable(
                path, "has none of this cluster's transactions", "specify a backup of this cluster's primary or of one of its replicas")
        }
        guard unknown.isSubset(of: claims.acceptedErrant) else {
            let isLater = unknown.entries.allSatisfy { entry in executed.entries.contains { $0.tsid == entry.tsid } }
            throw .unusable(
                path, "has transactions that are not in the cluster log: \(unknown.briefText)",
                (isLater ? "the backup may be ahead of the cluster log" : "a replica committed them, which can happen during mysqldump")
                    + "; if these transactions changed no data, add --accept-errant \(unknown.compactText)")
        }
    }

    /// InnoDB does not store the GTID of a statement that changes nothing, such as a DROP TABLE IF EXISTS. Applied later, it would change
    /// something. A server commits its own transactions in their order, so it has executed those gaps. A replica may not have.
    private mutating func closeGaps(ofServer uuid: String?, in log: RestoreLog) async throws(ToolError) {
        var reach = GTIDSet()
        for entry in gtids.entries {
            guard let last = gtids.lastNumber(source: entry.source, tag: entry.tag) else { continue }
            reach.insert(source: entry.source, tag: entry.tag, range: 1...last)
        }
        // The last statements of a former primary are gaps, too.
        let later = gtids.subtracting(try await log.recoveryPoint(after: reach.union(log.facts.purged)).goal)
        for entry in later.entries {
            guard let last = later.lastNumber(source: entry.source, tag: entry.tag).flatMap({ GTID(tsid: entry.tsid, number: $0) }) else {
                continue
            }
            reach.formUnion(try await log.recoveryPoint(at: .gtid(last)).goal)
        }
        let gaps = reach.intersection(try log.executed()).subtracting(gtids)
        guard !gaps.isEmpty else { return }
        // Without binlog_order_commits, a later transaction can be in InnoDB before an earlier one.
        let end = try await log.recoveryPoint(after: reach.union(log.facts.purged))
        let hasRows = try log.scan(after: end.goal.subtracting(gaps).union(log.facts.purged), to: end, with: RowSearch()).hasFound
        if hasRows || gaps.entries.contains(where: { "\($0.source)" != uuid }) {
            try claims.require(
                .gaps, of: path, "has no binlog, and its GTID set has gaps: \(gaps.briefText)",
                if: "the backed-up server commits in order (binlog_order_commits, replica_preserve_commit_order)",
                or: "or put that server's last binlog and binlog index file in the backup directory")
        }
        gtids.formUnion(gaps)
        note = "The gaps in the backup's GTID set are treated as executed: \(gaps.briefText)"
    }
}

private struct RowSearch: LogVisitor {
    private(set) var hasFound = false

    func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {}
    mutating func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) { hasFound = true }
}

extension BinlogPosition {
    fileprivate var text: String { "\(file):\(offset)" }
}
