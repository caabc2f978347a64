import ArgumentParser
import BinlogInput
import Common
import DataRecovery
import MySQLClient
import MySQLWire

struct RestoreCommand: LogCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Restore dropped tables from a backup, or verify a backup. To undo a bad UPDATE or DELETE, use the flashback program.",
        discussion: """
            The command finds the last incident that affected the tables: a DROP or TRUNCATE, a series of them, a dropped column, or a \
            swap by RENAME. It loads the data needed for these tables from the backup into a temporary MySQL server on this host, and \
            applies the binlog up to just before the incident. It then copies the tables into a new database, NAME_restored, and prints a \
            recovery script that moves them into place. It never modifies an existing table or the backup. After an interruption, run the \
            same command again.

            The backup can be a mysqldump file (plain, compressed, or - for stdin), a mydumper or MySQL Shell dump directory, a data \
            directory, or a directory that contains several of these. This host needs a mysqld of the same version as the primary, and \
            enough space in --temp-dir for the tables.

            With --drill, the command runs a restore drill: it restores the entire backup, rolls it forward to now, and records the result \
            in the cluster.

            The password for --into or --compare is read from the same sources as for upstream set. The password of --replica-user is read \
            from --replica-password-file, then from KINGBUS_REPLICA_PASSWORD; otherwise the command prompts for it.

            EXAMPLES
              kingbus-ctl restore shop.coupons --backup /backups/sunday.sql.zst --into mysql://admin@db1
              kingbus-ctl restore 'shop.*' --backup /backups/clone --until '14:05 CET' --dump shop.sql
              kingbus-ctl restore --drill --backup /backups --compare mysql://kingbus@db3 --every 1d --window 7d

            EXIT CODES
              0 success, 1 the backup is refused or a drill failed, 5 the copies are complete but the recovery script leaves rows or \
            values out, 64 usage error, 65 the archive is corrupt, 69 a server or the cluster is unreachable, \
            75 timed out, 77 login denied or a privilege is missing
            """
    )

    @Argument(help: ArgumentHelp("The tables: shop.coupons, or 'shop.*' for a database.", valueName: "table"), transform: Self.table)
    var tables: [TableName] = []

    @Option(help: ArgumentHelp("Exclude this table, or 'database.*'. May be repeated.", valueName: "table"), transform: Self.table)
    var exclude: [TableName] = []

    @Option(help: ArgumentHelp("A backup from before the incident, or a directory of backups.", valueName: "path"), completion: .file())
    var backup: String?

    @Option(help: ArgumentHelp("Create the tables on this server: mysql://user@host:port.", valueName: "url"), transform: Self.url)
    var into: MySQLURL?

    @Option(help: ArgumentHelp("Write the tables to this file, as SQL.", valueName: "file"), completion: .file())
    var dump: String?

    @Flag(help: "Leave the temporary MySQL server running, and print how to connect to it.")
    var keep = false

    @Option(
        help: ArgumentHelp("Stop before this transaction. (default: before the last incident)", valueName: "gtid"),
        transform: GTID.init(typed:))
    var before: GTID?

    @Option(parsing: .unconditional, help: ArgumentHelp("Stop at this time: '14:05 CET', '2026-11-21 14:05:00'.", valueName: "time"))
    var until: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Time zone of --until and of the output: Europe/Berlin, +02:00 or SYSTEM. (default: UTC)", valueName: "zone"))
    var timeZone: String?

    @Option(help: ArgumentHelp("A file with the password for --into or --compare.", valueName: "file"), completion: .file())
    var passwordFile: String?

    @OptionGroup var confirmation: Confirmation
    @OptionGroup(title: "Restore drill") var drill: DrillOptions
    @OptionGroup(title: "Backup metadata and overrides") var claims: BackupOptions
    @OptionGroup(title: "Temporary MySQL server") var server: PrivateServerOptions

    @Option(
        help: ArgumentHelp(
            "Instead of using a backup, copy the tables from this server, which pitr has already recovered.", valueName: "url"),
        transform: Self.url)
    var spare: MySQLURL?

    @Option(help: ArgumentHelp("A file with the password for --spare.", valueName: "file"), completion: .file())
    var sparePasswordFile: String?

    @OptionGroup var source: LogSourceOptions
    @OptionGroup var login: ReplicaLoginOptions
    @OptionGroup var connection: ConnectionOptions

    /// The value of `--until`, after ``validate()``.
    var time: TypedTime? { until.flatMap { try? TypedTime(recoveryPoint: $0, option: "--until", timeZone: timeZone) } }
    var searchesAccident: Bool { before == nil && until == nil }
    /// The zone of the output.
    var zone: Zone { time?.zone ?? timeZone.flatMap { Zone(named: $0) } ?? .machine }

    /// The error does not repeat the text, which may contain a password.
    static func url(_ text: String) throws -> MySQLURL {
        do { return try MySQLURL(parsing: text) } catch { throw ValidationError(error.reason) }
    }

    private static func table(_ text: String) throws -> TableName {
        guard let name = TableSelection.name(parsing: text) else {
            throw ValidationError("expected a name such as shop.coupons or 'shop.*'")
        }
        guard TableSelection.isRestorable(name) else {
            throw ValidationError("MySQL system databases cannot be restored with this command; use kingbus-ctl pitr")
        }
        return name
    }

    func validate() throws {
        func require(_ condition: Bool, _ message: String) throws { guard condition else { throw ValidationError(message) } }
        _ = try TypedTime(recoveryPoint: until ?? "-1s", option: "--until", timeZone: timeZone)
        let isContradicted = exclude.contains { left in tables.contains { $0 == left || left.table.isEmpty && $0.database == left.database }
        }
        try require(!isContradicted, "--exclude must not match a table to be restored, or its database")
        let hasOutput = into != nil || dump != nil
        if drill.drill {
            try require(
                !hasOutput && !keep && searchesAccident && spare == nil,
                "--drill cannot be used with --into, --dump, --keep, --before, --until or --spare")
            return try require(drill.forget == (backup == nil), "--drill needs either --backup or --forget")
        }
        try require(!tables.isEmpty, "specify the tables, such as shop.coupons or 'shop.*'")
        try require((backup == nil) != (spare == nil), "specify a backup from before the incident with --backup, or a server with --spare")
        try require(hasOutput || keep || confirmation.dryRun, "specify a destination: --into mysql://user@host, --dump FILE or --keep")
        try require(before == nil || until == nil, "specify only one of --before and --until")
        try require(
            spare == nil || searchesAccident && !keep && source.from == nil,
            "--spare cannot be used with --before, --until, --keep or --from")
    }

    func run(_ log: LogSource) async throws(ToolError) -> CtlOutcome {
        try time?.confirm(connection, isConfirmed: confirmation.yes)
        let request = RestoreRequest(
            tables: tables, excluded: exclude, backup: backup, claims: claims.claims, dump: dump, keep: keep, before: before, time: time,
            zone: zone,
            server: server.settings(tempDir: source.tempDir), dialogue: connection.dialogue(with: confirmation),
            arguments: Array(CommandLine.arguments.dropFirst())
        ) { () throws(ToolError) in try login.account(at: connection) }
        if drill.drill {
            try await request.runDrill(log, drill.schedule) { () throws(ToolError) in
                try credentials(drill.compare, passwordFile)
            }
            return .success
        }
        try request.checkDump(isDryRun: confirmation.dryRun)
        let isComplete = try await request.run(
            log, into: try credentials(into, passwordFile), spare: try credentials(spare, sparePasswordFile))
        return isComplete ? .success : .incomplete
    }

    private func credentials(_ url: MySQLURL?, _ passwordFile: String?) throws(ToolError) -> Credentials? {
        guard let url else { return nil }
        return try Credentials(url, passwordFile, logLevel: connection.logLevel)
    }
}
