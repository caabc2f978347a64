import Common
import Job
import LogFormat
import MySQLClient

/// How a restored backup is brought to a recovery point in the log. It decides, and asks nobody.
///
/// The server replicates on a channel of its own, with a bounded login. So the node ends the dump, and the server never receives the
/// transaction after the recovery point. `START REPLICA UNTIL` would apply it after a restart.
///
/// Each run makes the channel again, and all statements can be repeated. So a run can follow an interruption at any point.
struct PitrPlan {
    static let channel: String = "kingbus_pitr"
    static let oldestRelease: ServerVersion = ServerVersion(5, 7, 8)
    /// How to make a dump that fits its GTIDs.
    static let dumpCommand: String = "mysqldump --single-transaction --source-data --set-gtid-purged=ON --routines --events"
    /// An old server needs statements for each skipped transaction.
    private static let maxSkipsOfOldServer: UInt64 = 1000

    var server: RestoredServer
    /// The first transaction that the server must not get; nil for the end of the log.
    let before: GTID?
    /// All transactions before the recovery point.
    let goal: GTIDSet
    var skip: GTIDSet = GTIDSet()
    var workers: Int = 8
    /// Whether the server may commit without waiting for its disk.
    var isWithoutSync: Bool = false
    /// Nil for all data.
    var filter: ReplayFilter?
    /// Statements about databases that the filter leaves out. MySQL 5.7.20 does not note their GTIDs, and would never reach the recovery
    /// point.
    var filteredOut: GTIDSet = GTIDSet()
    /// XA transactions that the filter leaves out. MySQL stops at one that it has left empty.
    var filteredXA: GTIDSet = GTIDSet()
    /// Transactions that the server may have, although the cluster does not have them.
    var acceptedErrant: GTIDSet = GTIDSet()
    /// With the paths of the server's machine; nil to check nothing.
    var tls: LinkTLS?
    /// Whether the applier stops at ``goal`` by itself. Only for a server that is never restarted; MySQL may then use a single worker.
    var stopsApplier: Bool = false
    /// At the end of the log: the GTID that the primary will probably commit next; nil if the server may also get newer transactions.
    var expectedNext: GTID?

    private var dialect: PitrDialect { server.dialect }

    /// The transaction before which the node ends the dump.
    var bound: GTID? { before ?? expectedNext }

    /// The transactions to apply.
    var missing: GTIDSet { goal.subtracting(server.facts.executed).subtracting(skip) }

    /// Whether a run has nothing to do.
    var isAtRecoveryPoint: Bool { missing.isEmpty && skip.isSubset(of: server.facts.executed) && server.note == nil }

    // MARK: - Refusals

    /// Checks that the log leads from the server's data to the recovery point.
    ///
    /// - Parameters:
    ///   - log: the cluster's transactions.
    ///   - purged: those that it cannot send.
    func check(log: GTIDSet, purged: GTIDSet) throws(ToolError) {
        let executed = server.facts.executed
        if server.hasDatabases, executed.intersection(log).isEmpty {
            throw .refusal(
                "it has databases but none of the cluster's GTIDs, so Kingbus cannot tell which transactions its data contains",
                "load an SQL dump that includes SET @@GLOBAL.gtid_purged (\(Self.dumpCommand)), or run that statement with the GTID set"
                    + " that the backup tool recorded")
        }
        let later = executed.subtracting(goal).intersection(log)
        guard later.isEmpty else {
            throw .refusal(
                "it has transactions from after the recovery point: \(later.briefText)",
                "restore an older backup, or choose a later recovery point")
        }
        try checkErrant(executed.subtracting(log))
        try checkUnfinished()
        try checkFilter()
        let outside = skip.subtracting(goal)
        guard outside.isEmpty else {
            throw .refusal(
                "--skip lists transactions that are not before the recovery point: \(outside.briefText)", "remove them from --skip")
        }
        let applied = skip.intersection(executed).subtracting(server.skipped)
        guard applied.isEmpty else {
            throw .refusal("it has already executed GTIDs listed in --skip: \(applied.briefText)", "restore an older backup")
        }
        guard !dialect.isOld || skip.count <= Self.maxSkipsOfOldServer else {
            throw .refusal(
                "MySQL \(server.facts.version) can skip at most \(Self.maxSkipsOfOldServer) transactions", "use MySQL 8.0.26 or newer")
        }
        let lost = purged.intersection(missing)
        guard lost.isEmpty else {
            throw .refusal(
                "it is missing transactions that the cluster has purged: \(lost.briefText)",
                "restore a newer backup; if these transactions were skipped with kingbus-ctl upstream skip, choose a recovery point"
                    + " before them, or accept their loss with --skip")
        }
    }

    /// - Parameter all: the server's transactions that the cluster does not have.
    private func checkErrant(_ all: GTIDSet) throws(ToolError) {
        let errant = all.subtracting(acceptedErrant)
        guard !errant.isEmpty else { return }
        let cause =
            errant.committed(at: server.facts.serverUUID).isEmpty
            ? "they came with the backup: another server committed them, for example a replica while mysqldump ran on it"
            : "this server committed them (MySQL itself commits one on the first use of a MEMORY table); if a client or a scheduled"
                + " event wrote to the server, restore the backup again, and start the server with --super-read-only"
        throw .refusal(
            "it has errant transactions that the cluster does not have: \(errant.briefText)",
            "\(cause); if the errant transactions changed no data, continue with --accept-errant \(all.compactText)")
    }

    /// The tables outside an earlier filter lack transactions that the server counts as executed.
    private func checkFilter() throws(ToolError) {
        guard let used = server.usedFilter, used != filter else { return }
        throw .refusal(
            "it was recovered with \(used.optionText), so its other databases do not match its gtid_executed",
            "continue with the same --database options; to recover other databases, restore the backup on an empty server")
    }

    private func checkUnfinished() throws(ToolError) {
        guard let note = server.note else { return }
        let skipped = server.skipped
        // Between this check and the first statement, it could apply what the new plan excludes.
        if server.ownChannel?.isApplying == true, note.before != before || skipped != skip || note.filter != filter {
            let options =
                note.recoveryPointOption + (skipped.isEmpty ? "" : " --skip \(skipped.compactText)")
                + (note.filter.map { " \($0.optionText)" } ?? "")
            throw .refusal(
                "a recovery with \(options) is already running on it", "continue with the same options, or first cancel it with --abort")
        }
    }

    // MARK: - Statements

    /// The name with which the server logs in at the nodes.
    ///
    /// It has a bound also without a recovery point, with a UUID that no server has. A bounded reader never replaces another one, and the
    /// cluster does not miss it when it is gone.
    static func login(of user: String, before: GTID?) -> String {
        "\(user)+before=\(before?.description ?? "00000000-0000-0000-0000-000000000000:1")"
    }

    /// The values of variables while the recovery runs.
    private var wantedValues: [String: String] {
        var wanted = server.note?.formerValues ?? [:]
        wanted["replica_parallel_type"] = "LOGICAL_CLOCK"
        wanted["replica_parallel_workers"] = server.mayHangWithWorkers ? "0" : "\(workers)"
        // An old server refuses it without a binlog.
        wanted["replica_preserve_commit_order"] = dialect.isOld ? "OFF" : "ON"
        // InnoDB's threads for the redo log spin while they wait, and take the processors from the workers. Older releases were not tried.
        if server.facts.release >= ServerVersion(8, 0, 33) { wanted["innodb_log_writer_threads"] = "OFF" }
        if isWithoutSync { (wanted["sync_binlog"], wanted["innodb_flush_log_at_trx_commit"]) = ("0", "2") }
        return wanted.filter { name, value in server.values[name].map { $0 != value } ?? false }
    }

    /// The note of this recovery.
    var note: PitrNote {
        var note =
            server.lastNote
            ?? PitrNote(formerText: server.noteText, wasSaved: server.facts.persisted?[PitrNote.variable] != nil)
        if server.usedFilter == nil { note.unfiltered = filter == nil ? GTIDSet() : server.facts.executed }
        (note.before, note.skipped, note.filter, note.hasEnded) = (before, skip, filter, false)
        for name in wantedValues.keys where note.formerValues[name] == nil { note.formerValues[name] = server.values[name] }
        return note
    }

    /// The statements that begin the recovery, without semicolons.
    ///
    /// The channel comes last, because a restart of the server starts it.
    ///
    /// - Parameter password: nil for text that people read.
    func beginning(from node: HostPort, user: String, password: String?) -> [String] {
        var statements = removingChannel
        // A saved read_only=OFF would end super_read_only at the next start.
        if server.facts.persisted?["read_only"] == "OFF" { statements.append("RESET PERSIST read_only") }
        statements += ["\(dialect.save) super_read_only = ON, server_id = \(server.newServerID)", "\(dialect.save) \(noting(note.text))"]
        let skipped = skip.union((dialect.isOld ? filteredXA.union(filteredOut) : filteredXA).intersection(goal))
        statements += dialect.setting(wantedValues) + dialect.skipping(skipped.subtracting(server.facts.executed))
        return statements + creatingChannel(from: node, user: user, password: password)
    }

    /// The last statements of ``beginning(from:user:password:)``.
    func creatingChannel(from node: HostPort, user: String, password: String?) -> [String] {
        let checks = ChannelTLS().raised(to: tls ?? LinkTLS()).options(replacing: ChannelTLS()).filter { $0 != "SSL=1" }
        let options = [
            "USER=\(SQLText.quoted(Self.login(of: user, before: bound)))", "PASSWORD=\(password.map(SQLText.quoted) ?? "'…'")",
            "AUTO_POSITION=1", "CONNECT_RETRY=1", "RETRY_COUNT=86400", "SSL=\(server.hasTLS ? 1 : 0)",
        ]
        return [dialect.changeSource(to: node, options: options + checks)] + dialect.filtering(filter) + [start]
    }

    /// The statement that starts the channel.
    var start: String { dialect.start(until: stopsApplier ? goal : nil) }

    /// The statements after a failure. The channel and the note stay, so that a person can see the error, and the command can go on.
    var pause: [String] { [dialect.stop] + restoring }

    /// The statements that end the recovery. The note is removed last.
    var ending: [String] { [dialect.stop, dialect.reset] + cleaning }

    /// The statements that end an unfinished recovery before its recovery point.
    var aborting: [String] { removingChannel + cleaning }

    private var removingChannel: [String] { server.ownChannel == nil ? [] : [dialect.stop, dialect.reset] }

    private var cleaning: [String] {
        var note = note
        let statements = (dialect.isOld && filter != nil ? dialect.filtering(nil) : []) + restoring
        guard filter == nil, skip.isEmpty else {
            (note.before, note.formerValues, note.hasEnded) = (nil, [:], true)
            return statements + ["\(dialect.save) \(noting(note.text))"]
        }
        if note.wasSaved || dialect.isOld { return statements + ["\(dialect.save) \(noting(note.formerText))"] }
        return statements + ["RESET PERSIST IF EXISTS \(PitrNote.variable)", "SET GLOBAL \(noting(note.formerText))"]
    }

    private var restoring: [String] {
        let former = note.formerValues
        let hasUnsyncedData = former["sync_binlog"] != nil || former["innodb_flush_log_at_trx_commit"] != nil
        return dialect.setting(former) + (hasUnsyncedData ? ["FLUSH LOCAL ENGINE LOGS, BINARY LOGS"] : [])
    }

    private func noting(_ text: String) -> String { "\(dialect.name(of: PitrNote.variable)) = \(SQLText.quoted(text))" }

    // MARK: - The result

    /// The server's transactions that it must not have. Without a recovery point, it also gets what the primary commits in the meantime.
    func errant(in executed: GTIDSet) -> GTIDSet {
        let errant = executed.subtracting(goal).subtracting(acceptedErrant.intersection(server.facts.executed))
        return before == nil && !stopsApplier ? errant.committed(at: server.facts.serverUUID) : errant
    }
}

extension GTIDSet {
    /// The set for a message.
    var briefText: String { Wording.briefSet(compactText) }
}
