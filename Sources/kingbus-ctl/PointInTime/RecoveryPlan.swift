import ClusterAPI
import Common
import MySQLClient

/// How a restored backup is brought to a cut in the log. It decides, and asks nobody.
///
/// The server replicates on a channel of its own, with a bounded login. So the node ends the dump, and the server never receives the
/// transaction after the cut. `START REPLICA UNTIL` would apply it after a restart.
///
/// Each run makes the channel again, and all statements can be repeated. So a run can follow an interruption at any point.
struct RecoveryPlan {
    static let channel: String = "kingbus_pitr"
    static let oldestRelease: ServerVersion = ServerVersion(8, 0, 26)

    let server: RestoredServer
    /// The first transaction that the server must not get; nil for the end of the log.
    let before: GTID?
    /// All transactions before the cut.
    let goal: GTIDSet
    var skip: GTIDSet = GTIDSet()
    var workers: Int = 8
    /// Whether the server may commit without waiting for its disk.
    var isWithoutSync: Bool = false

    /// The transactions to apply.
    var missing: GTIDSet { goal.subtracting(server.facts.executed).subtracting(skip) }

    // MARK: - Refusals

    /// Checks that the log leads from the server's data to the cut.
    ///
    /// - Parameters:
    ///   - log: the cluster's transactions.
    ///   - purged: those that it cannot send.
    func check(log: GTIDSet, purged: GTIDSet) throws(ClusterError) {
        let executed = server.facts.executed
        if server.hasDatabases, executed.intersection(log).isEmpty {
            throw .refusal(
                "it has databases, but none of the cluster's GTIDs, so it is not known which transactions its data contains",
                "load a dump with its SET @@GLOBAL.gtid_purged (mysqldump --set-gtid-purged=ON), or run that statement with the set that the"
                    + " backup tool has noted")
        }
        let later = executed.subtracting(goal).intersection(log)
        guard later.isEmpty else {
            throw .refusal("it has transactions from after the cut: \(later.briefText)", "restore an older backup, or choose a later cut")
        }
        let errant = executed.subtracting(log)
        guard errant.isEmpty else {
            throw .refusal(
                "it has transactions that the cluster does not have: \(errant.briefText)",
                "if a client or a scheduled event has written there, restore the backup again, and start it with --super-read-only;"
                    + " docs/recovery.md says how to keep such transactions")
        }
        try checkUnfinished()
        let outside = skip.subtracting(goal)
        guard outside.isEmpty else {
            throw .refusal("--skip names transactions that are not before the cut: \(outside.briefText)", "leave them out of --skip")
        }
        let applied = skip.intersection(executed).subtracting(server.note?.skipped ?? GTIDSet())
        guard applied.isEmpty else {
            throw .refusal(
                "it has these GTIDs of --skip already: \(applied.briefText)",
                "restore an older backup; if a finished recovery has skipped them, leave them out of --skip")
        }
        guard !missing.isEmpty || server.note != nil else {
            throw .refusal("there is nothing to apply", "it has every transaction before the cut that is not skipped")
        }
        let lost = purged.subtracting(executed).subtracting(skip)
        guard lost.isEmpty else {
            throw .refusal("it lacks transactions that the cluster has purged: \(lost.briefText)", "restore a newer backup")
        }
    }

    private func checkUnfinished() throws(ClusterError) {
        guard let note = server.note else { return }
        let skipped = note.skipped.intersection(server.facts.executed)
        guard skipped.isSubset(of: skip) else {
            throw .refusal(
                "an unfinished recovery has skipped \(skipped.briefText)", "give these in --skip, too, or restore the backup again")
        }
        // Between this check and the first statement, it could apply what the new plan excludes.
        if server.ownChannel?.isApplying == true, note.before != before || skipped != skip {
            let options = note.cutOption + (skipped.isEmpty ? "" : " --skip \(skipped.compactText)")
            throw .refusal(
                "a recovery with \(options) is running there", "go on with these options, or first run there: \(Self.stop)")
        }
    }

    // MARK: - Statements

    static let forChannel: String = "FOR CHANNEL '\(channel)'"
    static let stop: String = "STOP REPLICA \(forChannel)"
    private static let reset = "RESET REPLICA ALL \(forChannel)"

    /// The name with which the server logs in at the nodes.
    ///
    /// It has a bound also without a cut, with a UUID that no server has. A bounded reader never replaces another one, and the cluster
    /// does not miss it when it is gone.
    static func login(of user: String, before: GTID?) -> String {
        "\(user)+before=\(before?.description ?? "00000000-0000-0000-0000-000000000000:1")"
    }

    /// The values of variables while the recovery runs.
    private var wantedValues: [String: String] {
        var wanted = server.note?.formerValues ?? [:]
        wanted["replica_parallel_type"] = "LOGICAL_CLOCK"
        wanted["replica_parallel_workers"] = server.mayHangWithWorkers ? "0" : "\(workers)"
        wanted["replica_preserve_commit_order"] = "ON"
        // InnoDB's threads for the redo log spin while they wait, and take the processors from the workers. Older releases were not tried.
        if server.facts.release >= ServerVersion(8, 0, 33) { wanted["innodb_log_writer_threads"] = "OFF" }
        if isWithoutSync { (wanted["sync_binlog"], wanted["innodb_flush_log_at_trx_commit"]) = ("0", "2") }
        return wanted.filter { name, value in server.values[name].map { $0 != value } ?? false }
    }

    /// The note of this recovery.
    var note: RecoveryNote {
        var note =
            server.note
            ?? RecoveryNote(formerText: server.noteText, wasSaved: server.facts.persisted?[RecoveryNote.variable] != nil)
        (note.before, note.skipped) = (before, skip)
        for name in wantedValues.keys where note.formerValues[name] == nil { note.formerValues[name] = server.values[name] }
        return note
    }

    /// The statements that begin the recovery, without semicolons.
    ///
    /// The channel comes last, because a restart of the server starts it.
    ///
    /// - Parameter password: nil for text that people read.
    func beginning(from node: HostPort, user: String, password: String?) -> [String] {
        var statements = server.ownChannel == nil ? [] : [Self.stop, Self.reset]
        // A saved read_only=OFF would end super_read_only at the next start.
        if server.facts.persisted?["read_only"] == "OFF" { statements.append("RESET PERSIST read_only") }
        statements.append("SET PERSIST super_read_only = ON, server_id = \(server.newServerID)")
        statements.append("SET PERSIST \(RecoveryNote.variable) = \(SQLText.quoted(note.text))")
        statements += Self.setting(wantedValues)
        let unskipped = skip.subtracting(server.facts.executed)
        if !unskipped.isEmpty { statements.append("SET GLOBAL gtid_purged = '+\(unskipped.compactText)'") }
        let options = [
            Self.address(node), "SOURCE_USER=\(SQLText.quoted(Self.login(of: user, before: before)))",
            "SOURCE_PASSWORD=\(password.map(SQLText.quoted) ?? "'…'")", "SOURCE_AUTO_POSITION=1", "SOURCE_CONNECT_RETRY=1",
            "SOURCE_RETRY_COUNT=86400", "SOURCE_SSL=1",
        ]
        return statements + [
            "CHANGE REPLICATION SOURCE TO \(options.joined(separator: ", ")) \(Self.forChannel)", "START REPLICA \(Self.forChannel)",
        ]
    }

    /// The statements that let the server read from another node, while it applies what it has received.
    static func change(to node: HostPort) -> [String] {
        [
            "STOP REPLICA IO_THREAD \(forChannel)", "CHANGE REPLICATION SOURCE TO \(address(node)) \(forChannel)",
            "START REPLICA IO_THREAD \(forChannel)",
        ]
    }

    /// The statements after a failure. The channel and the note stay, so that a person can see the error, and the command can go on.
    var pause: [String] { [Self.stop] + restoring }

    /// The statements that end the recovery. The note is removed last.
    var ending: [String] {
        let note = note
        let value = "\(RecoveryNote.variable) = \(SQLText.quoted(note.formerText))"
        return [Self.stop, Self.reset] + restoring
            + (note.wasSaved ? ["SET PERSIST \(value)"] : ["RESET PERSIST IF EXISTS \(RecoveryNote.variable)", "SET GLOBAL \(value)"])
    }

    private var restoring: [String] {
        let former = note.formerValues
        let hasUnsyncedData = former["sync_binlog"] != nil || former["innodb_flush_log_at_trx_commit"] != nil
        return Self.setting(former) + (hasUnsyncedData ? ["FLUSH LOCAL ENGINE LOGS, BINARY LOGS"] : [])
    }

    private static func setting(_ values: [String: String]) -> [String] {
        values.isEmpty ? [] : ["SET GLOBAL " + values.sorted { $0.key < $1.key }.map { "\($0.key) = \($0.value)" }.joined(separator: ", ")]
    }

    private static func address(_ node: HostPort) -> String { "SOURCE_HOST=\(SQLText.quoted(node.host)), SOURCE_PORT=\(node.port)" }

    // MARK: - The result

    /// The server's transactions that it must not have. Without a cut, it also gets what the primary commits in the meantime.
    func surplus(in executed: GTIDSet) -> GTIDSet {
        let surplus = executed.subtracting(goal)
        return before == nil ? surplus.committed(by: server.facts.serverUUID) : surplus
    }
}

extension GTIDSet {
    /// The set for a message.
    var briefText: String { Wording.briefSet(compactText) }
}
