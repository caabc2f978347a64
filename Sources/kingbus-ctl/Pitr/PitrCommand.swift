import ArgumentParser
import BinlogInput
import Common
import DataRecovery
import Job
import MySQLClient
import MySQLWire

struct PitrCommand: LogCommand {
    static let configuration = CommandConfiguration(
        commandName: "pitr",
        abstract: "Roll a restored MySQL backup forward to a point in time.",
        discussion: """
            Restore a backup on a spare server that runs the same MySQL version as the primary, start the server with --skip-replica-start \
            --super-read-only, and log in to it as an administrator. The server then replicates from the cluster up to the recovery point. \
            The node ends the binlog stream there, so the server never receives the next transaction.

            Without --run, nothing is changed: the command prints the transactions on both sides of the recovery point, each DROP and \
            TRUNCATE before it, and the statements that it would run. It refuses a server that may be in use, that lacks tables, or that cannot \
            reach the recovery point exactly. It refuses --skip if a later transaction changes a skipped row.

            The server gets a new server_id and stays read-only. Other settings are restored at the end. Ctrl-C stops the recovery. After \
            any interruption, run the same command again, or cancel the recovery with --abort.

            The administrator's password is read from the same sources as for upstream set. The password of --replica-user is read from \
            --replica-password-file, then from KINGBUS_REPLICA_PASSWORD; otherwise the command prompts for it.

            EXAMPLES
              kingbus-ctl pitr mysql://root@db9 --until '2026-11-21 14:05' --time-zone Europe/Berlin
              kingbus-ctl pitr mysql://root@db9 --before 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 --run
              kingbus-ctl pitr mysql://root@db9 --before 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 --database shop --run
              kingbus-ctl pitr mysql://root@db9 --to-end --skip 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 --run

            EXIT CODES
              0 success, 1 the server is refused or cannot apply a transaction, 64 usage error, 69 the server or the cluster is \
            unreachable, 75 timed out, 77 login denied or a privilege is missing
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var server: ServerOptions

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Stop before the first transaction committed at or after this time: 14:05, '2026-11-21 14:05:00', or -15m (not with --run).",
            valueName: "time"))
    var until: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Time zone of --until: Europe/Berlin, +02:00, or SYSTEM for this host's. The default and the output are in UTC.",
            valueName: "zone"))
    var timeZone: String?

    @Option(help: ArgumentHelp("Stop before this transaction.", valueName: "gtid"), transform: GTID.init(typed:))
    var before: GTID?

    @Flag(help: "Apply all transactions in the cluster log.")
    var toEnd = false

    @Option(help: ArgumentHelp("Skip these transactions. May be repeated.", valueName: "gtid-set"), transform: GTIDSet.init(typed:))
    var skip: [GTIDSet] = []

    @Option(help: ArgumentHelp("Apply only the changes to this database. May be repeated.", valueName: "name"))
    var database: [String] = []

    @Option(
        help: ArgumentHelp("Accept these errant transactions, which the server has and the cluster does not.", valueName: "gtid-set"),
        transform: GTIDSet.init(typed:))
    var acceptErrant: [GTIDSet] = []

    @Option(
        help: ArgumentHelp(
            "With --to-end, if the cluster has no leader: give up the transactions after this one, the last that the remaining node has.",
            valueName: "gtid"),
        transform: GTID.init(typed:))
    var acceptLossAfter: GTID?

    @Option(help: ArgumentHelp("The number of applier threads, from 1 to 1024.", valueName: "n"))
    var workers = 8

    @Flag(help: "Use non-durable settings during the recovery. If the server's host crashes in the meantime, restore the backup again.")
    var noSync = false

    @Flag(name: .customLong("run"), help: "Run the statements and wait until the server reaches the recovery point.")
    var isRun = false

    @Flag(help: "Cancel an unfinished recovery at its current position: remove its replication channel and restore the server's settings.")
    var abort = false

    @Flag(help: "Print what the command would do without changing anything, even with --run or --abort.")
    var dryRun = false

    @Flag(help: "With --run or --abort: do not ask for confirmation on a terminal.")
    var yes = false

    @OptionGroup var login: ReplicaLoginOptions
    @OptionGroup var source: LogSourceOptions

    /// Whether the command only prints.
    var isDryRun: Bool { dryRun || !isRun && !abort }

    var reader: HostPort? { (try? MySQLURL(parsing: server.url)).map { HostPort(host: $0.host, port: $0.port) } }

    func validate() throws {
        let pointCount = [until != nil, before != nil, toEnd].count { $0 }
        guard toEnd || acceptLossAfter == nil else { throw ValidationError("--accept-loss-after needs --to-end") }
        guard !abort else {
            guard pointCount == 0, skip.isEmpty, database.isEmpty, acceptErrant.isEmpty, source.from == nil else {
                throw ValidationError("--abort takes only the server; omit the recovery options")
            }
            return
        }
        guard pointCount == 1 else { throw ValidationError("specify exactly one of --until, --before and --to-end") }
        _ = try time()
        guard (1...1024).contains(workers) else { throw ValidationError("--workers must be from 1 to 1024") }
        guard !database.contains("") else { throw ValidationError("--database needs a name") }
        guard !(isRun && until.map(TimeText.isRelative) == true) else {
            throw ValidationError(
                "a relative --until cannot be used with --run, because it moves with each run; "
                    + "omit --run to see the GTID at the recovery point, then specify that GTID with --before")
        }
    }

    func run(_ source: LogSource) async throws(ToolError) -> CtlOutcome {
        let time: TypedTime?
        do { time = try self.time() } catch { throw ToolError(.usage, "\(error)") }
        try time?.confirm(connection, isConfirmed: yes)
        var dialogue = connection.dialogue
        (dialogue.isDryRun, dialogue.isConfirmed) = (isDryRun, yes)
        let mysql = MySQLSession(try server.connect(logLevel: connection.logLevel)) { error, _ in ToolError(server: error) }
        guard !abort else {
            try await PitrAbortJob(on: mysql, in: dialogue).run(in: dialogue)
            return .success
        }
        let request = PitrRequest(
            time: time, until: until, timeZone: timeZone, before: before, skip: skip, databases: database, acceptedErrant: acceptErrant,
            acceptedLossAfter: acceptLossAfter, workers: workers, isWithoutSync: noSync)
        let job = try await PitrJob(request, on: mysql, from: source, isByHand: !isRun, in: dialogue) { () throws(ToolError) in
            try login.account(at: connection)
        }
        try await source.holdingLog(after: job.presentGTIDs, as: job.holdName, in: dialogue) { () async throws(ToolError) in
            _ = try await job.run(in: dialogue)
        }
        return .success
    }

    /// The value of `--until`; nil if the cut is not a time.
    func time() throws(ValidationError) -> TypedTime? {
        guard let until else { return nil }
        return try TypedTime(recoveryPoint: until, option: "--until", timeZone: timeZone)
    }
}
