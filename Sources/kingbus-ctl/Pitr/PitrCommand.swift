import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import DataRecovery
import Job
import MySQLClient
import MySQLWire

struct PitrCommand: LogCommand {
    static let configuration = CommandConfiguration(
        commandName: "pitr",
        abstract: "Brings a restored backup of the MySQL data to a point in time.",
        discussion: """
            Restore a backup on a spare server with the primary's release of MySQL, start it with --skip-replica-start --super-read-only, and \
            log in there as an administrator. The server then replicates from the cluster up to the cut. The node ends the dump there, so the \
            server never receives the transaction after it.

            Without --run, nothing is changed: the command prints the transactions on both sides of the cut, each DROP and TRUNCATE before it, \
            and its statements. It refuses a server that may be in use, or that cannot reach the cut exactly.

            The server gets a new server_id, and stays read-only. Other settings are restored at the end. Ctrl-C stops the recovery. After any \
            interruption, run the same command again, or end the recovery with --abort.

            The administrator's password is taken from the same places as for upstream set. The password of --replica-user is taken from \
            --replica-password-file, else from the environment (KINGBUS_REPLICA_PASSWORD), or the command asks for it.

            EXAMPLES
              kingbus-ctl pitr mysql://root@db9 --until '2026-11-21 14:05' --time-zone Europe/Berlin
              kingbus-ctl pitr mysql://root@db9 --before 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 --run
              kingbus-ctl pitr mysql://root@db9 --before 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 --database shop --run
              kingbus-ctl pitr mysql://root@db9 --to-end --skip 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 --run

            EXIT CODES
              0 success, 1 the server is refused or cannot apply a transaction, 64 wrong usage, 69 the server or the cluster cannot be \
            reached, 75 timed out, 77 a login is refused or lacks a privilege
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var server: ServerOptions

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Cut before the first transaction that was committed at this time or later: 14:05, '2026-11-21 14:05:00', or without --run also -15m.",
            valueName: "time"))
    var until: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Time zone of --until: Europe/Berlin, +02:00, or SYSTEM for this machine's. The default and the output are in UTC.",
            valueName: "zone"))
    var timeZone: String?

    @Option(help: ArgumentHelp("Cut before this transaction.", valueName: "gtid"), transform: GTID.init(typed:))
    var before: GTID?

    @Flag(help: "Apply everything that the cluster has.")
    var toEnd = false

    @Option(help: ArgumentHelp("Leave out these transactions. May be repeated.", valueName: "gtid-set"), transform: GTIDSet.init(typed:))
    var skip: [GTIDSet] = []

    @Option(help: ArgumentHelp("Apply only the changes of this database. May be repeated.", valueName: "name"))
    var database: [String] = []

    @Option(
        help: ArgumentHelp("Accept these transactions of the server, which the cluster does not have.", valueName: "gtid-set"),
        transform: GTIDSet.init(typed:))
    var acceptErrant: [GTIDSet] = []

    @Option(help: ArgumentHelp("The number of threads that apply transactions, from 1 to 1024.", valueName: "n"))
    var workers = 8

    @Flag(help: "Do not let commits wait for the server's disk. If its machine fails meanwhile, restore the backup again.")
    var noSync = false

    @Flag(name: .customLong("run"), help: "Run the statements, and wait until the server is at the cut.")
    var isRun = false

    @Flag(help: "End an unfinished recovery where it is: remove its channel, and restore the server's settings.")
    var abort = false

    @Flag(help: "Print what the command would do, and change nothing, also with --run or --abort.")
    var dryRun = false

    @Flag(help: "With --run or --abort: do not ask for confirmation on a terminal.")
    var yes = false

    @OptionGroup var login: ReplicaLoginOptions
    @OptionGroup var source: LogSourceOptions

    /// Whether the command only prints.
    var isDryRun: Bool { dryRun || !isRun && !abort }

    var reader: HostPort? { (try? MySQLURL(parsing: server.url)).map { HostPort(host: $0.host, port: $0.port) } }

    func validate() throws {
        let cuts = [until != nil, before != nil, toEnd].count { $0 }
        guard !abort else {
            guard cuts == 0, skip.isEmpty, database.isEmpty, acceptErrant.isEmpty, source.from == nil else {
                throw ValidationError("--abort needs only the server; leave out the options of the recovery")
            }
            return
        }
        guard cuts == 1 else { throw ValidationError("give exactly one of --until, --before and --to-end") }
        _ = try time()
        guard (1...1024).contains(workers) else { throw ValidationError("--workers must be from 1 to 1024") }
        guard !database.contains("") else { throw ValidationError("--database needs a name") }
        guard !(isRun && until.map(TimeText.isRelative) == true) else {
            throw ValidationError(
                "a time before now would be a later cut at each run; leave out --run to see the cut, and then give it with --before")
        }
    }

    func run(_ source: LogSource) async throws(ToolError) -> CtlOutcome {
        let time: TypedTime?
        do { time = try self.time() } catch { throw ToolError(.usage, "\(error)") }
        time?.report(connection)
        var dialogue = connection.dialogue
        (dialogue.isDryRun, dialogue.isConfirmed) = (isDryRun, yes)
        let mysql = MySQLSession(try server.connect(logLevel: connection.logLevel)) { error, _ in ToolError(server: error) }
        guard !abort else {
            try await PitrAbortJob(on: mysql, in: dialogue).run(in: dialogue)
            return .success
        }
        let request = PitrRequest(
            time: time, until: until, timeZone: timeZone, before: before, skip: skip, databases: database, acceptedErrant: acceptErrant,
            workers: workers, isWithoutSync: noSync)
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
        return try TypedTime(cut: until, option: "--until", timeZone: timeZone)
    }
}
