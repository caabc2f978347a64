import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import Glibc
import MySQLClient
import MySQLWire
import Terminal
import ToolArguments

@main
struct Flashback: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "flashback",
        abstract: "Undoes row changes that are in a binlog.",
        discussion: """
            The binlog must have been written with binlog_format=ROW and binlog_row_image=FULL.

            flashback first checks that all selected changes can be undone. If some cannot, it lists them by GTID and position, and \
            writes nothing. DDL and other statements cannot be undone. Leave them out with --type, with --table (if they change other \
            tables) or with --exclude-table (for all tables that they change), and run the command again.

            The output undoes the last transaction first, and each transaction stays one transaction. It is SQL for mysql or mariadb, \
            which works with any settings of the session, or a binlog file for mysqlbinlog or mariadb-binlog. SQL needs the names of \
            columns. A binlog has them only with binlog_row_metadata=FULL (MySQL's default is MINIMAL); otherwise add --schema. Triggers \
            fire again when the SQL runs, although the binlog already contains what they changed. A binlog file does not fire triggers.

            Only the committed transactions of a data directory are undone. For XA transactions, --since and --until compare the time of \
            the XA COMMIT; --gtid and --exclude-gtid accept the GTID of the XA COMMIT or of the XA PREPARE. An XA transaction cannot be \
            undone if the inputs contain neither its XA COMMIT nor its XA ROLLBACK.

            EXAMPLES
              flashback --schema mysql://reader@db1 --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 binlog.000012 | mysql
              flashback --check binlog.000012
              flashback --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 binlog.000012 | mysql
              flashback --output binlog --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23-25 -o undo.binlog binlog.000012
              mysqlbinlog undo.binlog | mysql
              flashback --output binlog --since -15m --table shop.orders binlog.0000* > undo.binlog
              flashback --verify mysql://reader@db1 --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 binlog.000012
              flashback --verify mysql://reader@db1 --undone --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 binlog.000012
              flashback --apply mysql://admin@db1 --dry-run --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 binlog.000012
              flashback --schema mysql://reader@db1 --table shop.orders --where 'id=42' binlog.000012 > undo.sql
              flashback --not-in http://n1:8707,http://n2:8707 --schema mysql://root@old mysql://repl@old/binlog.000012 > undo.sql
              flashback --check --since -15m --key-file archive.key s3://logs/shop
              flashback --check --since -15m mysql://repl@db1:3306/binlog.000012

            EXIT CODES
              0 success, 1 failure, 3 cannot be undone, 4 cannot be decided without --schema or --old-schema, 5 rows on the server \
            are not as the changes left them or do not get their old values back, 64 wrong usage, 65 damaged input, 69 server not \
            reachable, 75 no answer in time, 77 login or dump not permitted
            """,
        version: kingbusVersion
    )

    enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

    @Argument(
        help: ArgumentHelp(
            "Binlog or relay-log files, - for stdin, data directories of a node, archives (s3://bucket/prefix, file:///folder), "
                + "or servers: mysql://user@host:port[/file].",
            valueName: "input"))
    var inputs: [String]

    @Option(help: "Write SQL, which needs the names of columns, or a binlog file, which does not.")
    var output = Undo.Output.sql

    @Option(
        name: [.customShort("o"), .customShort("r"), .customLong("result-file")],
        help: ArgumentHelp(
            "Write to this file. It is created or replaced only after everything was written. (default: stdout)", valueName: "file"))
    var outputFile: String?

    @Flag(
        help: "With --type delete: give the restored rows new AUTO_INCREMENT keys, if other rows have taken the old keys.")
    var noPrimaryKey = false

    @Flag(help: "Write SQL that ends with an error at the first statement that finds no row. Its transaction is then rolled back.")
    var stopOnMissingRow = false

    @Flag(
        help: ArgumentHelp(
            "Give restored rows today's default in columns that were added later, if the value that they would have got there is not known."
        ))
    var useDefaults = false

    @OptionGroup
    var zone: WriterZoneOption

    @Flag(help: "Only print whether the changes can be undone.")
    var check = false

    @Option(help: "How --check prints its result.")
    var format = Format.text

    @OptionGroup(title: "What is undone")
    var filter: FilterOptions

    @OptionGroup(title: "Where it is undone")
    var target: TargetOptions

    @Option(
        help: ArgumentHelp(
            "Undo the transactions that a cluster lacks, which must be the last ones of the binlog. The value has the admin addresses of "
                + "its nodes.",
            valueName: "url,…"))
    var notIn: String?

    @Option(help: ArgumentHelp("File with the cluster's admin token.", valueName: "file"))
    var tokenFile: String?

    @Option(
        help: ArgumentHelp("CA that signs the cluster's certificates. (default: the CAs of the system)", valueName: "file"))
    var tlsCa: String?

    @Option(
        help: ArgumentHelp(
            "Memory to use in addition to the largest event and its reversal. Larger compressed transactions use a temporary file.",
            valueName: "size"))
    var maxMemory = ByteCount(64 << 20)

    @Option(
        help: ArgumentHelp(
            "Read the names of columns, generated columns, triggers and foreign keys from a dump, or from mysql://user@host:port.",
            valueName: "file or URL"))
    var schema: String?

    @OptionGroup(title: "Which table is which")
    var identity: IdentityOptions

    @Option(
        help: ArgumentHelp(
            "A dump of tables as they were at the beginning of the inputs, if the binlog does not show what they were before an ALTER TABLE.",
            valueName: "file or URL"))
    var oldSchema: String?

    @Option(help: ArgumentHelp("File with the password for servers. (default: MYSQL_PWD, ~/.my.cnf, or a prompt)", valueName: "path"))
    var passwordFile: String?

    @OptionGroup(title: "Archives")
    var archive: ArchiveOptions

    @Option(help: ArgumentHelp("Folder for temporary files.", valueName: "folder"))
    var tempDir = "/tmp"

    @Option(help: ArgumentHelp("Lowest level of the messages on stderr.", valueName: "level"))
    var logLevel = LogLevel.notice

    private static let irreversibleExitCode: Int32 = 3
    private static let undecidableExitCode: Int32 = 4
    /// The last five are the codes of sysexits.h: EX_USAGE, EX_DATAERR, EX_UNAVAILABLE, EX_TEMPFAIL, EX_NOPERM.
    private static let exitCodes: [ToolError.Code: Int32] = [
        .conflict: 5, .usage: 64, .damaged: 65, .unreachable: 69, .timedOut: 75, .notPermitted: 77,
    ]

    static func main() { runHidingPasswords() }

    func validate() throws {
        guard !inputs.isEmpty else { throw ValidationError("name a file, a data directory, or - for stdin") }
        guard !check || outputFile == nil else { throw ValidationError("--check does not write a file; leave out -o") }
        guard check || format == .text else { throw ValidationError("--format is for the result of --check; add --check") }
        try filter.checkPositions(in: inputs)
        try filter.checkThatGTIDsAreNamed()
        try archive.check(inputs)
        if target.url != nil {
            guard !check, outputFile == nil, output == .sql, schema == nil else {
                throw ValidationError(
                    "--apply and --verify do not write a file, and know the tables from the server; leave out --check, --output, -o and "
                        + "--schema"
                )
            }
        }
        if target.rewind {
            let transactions = try filter.transactions()
            guard transactions.included != nil, try filter.rows().isEmpty, try filter.rewrite().isEmpty, transactions.excluded == nil,
                transactions.since == nil, transactions.until == nil, transactions.serverID == nil, filter.startPosition == 0,
                filter.stopPosition == nil, notIn == nil
            else { throw ValidationError("--rewind undoes whole transactions; select them with --gtid, and leave out the other filters") }
        }
        guard oldSchema == nil || schema != nil || target.url != nil else {
            throw ValidationError("--old-schema is compared with the tables of today; add --schema")
        }
        guard oldSchema == nil || oldSchema != schema ?? target.url else {
            throw ValidationError("--old-schema names the tables of today; name a dump or a server from before the tables were altered")
        }
        guard !stopOnMissingRow || output == .sql && target.url == nil else {
            throw ValidationError("--stop-on-missing-row is only for sql output; --apply always stops there")
        }
        guard !useDefaults || output == .sql else { throw ValidationError("--use-defaults is not for binlog output") }
        guard zone.writerTimeZone == nil || output == .sql else {
            throw ValidationError("--writer-time-zone is not for binlog output; set time_zone in the session that applies it")
        }
        if noPrimaryKey {
            guard output == .sql, target.url == nil else { throw ValidationError("--no-primary-key is only for sql output") }
            guard try filter.rows().changes == [.delete] else {
                throw ValidationError(
                    "--no-primary-key is only for deleted rows, because other changes are undone by the old keys; add --type delete")
            }
        }
        guard target.apply == nil || target.dryRun || !filter.hasRelativeTimes else {
            throw ValidationError(
                "--apply needs absolute times: if it is interrupted, the same command must select the same changes to continue")
        }
        if let notIn {
            do throws(ClusterError) { _ = try AdminClient.endpoints(parsing: notIn) } catch { throw ValidationError("--not-in: \(error)") }
            let transactions = try filter.transactions()
            guard try filter.rows().isEmpty, transactions.included == nil, transactions.excluded == nil, transactions.since == nil,
                transactions.until == nil, transactions.serverID == nil, filter.startPosition == 0, filter.stopPosition == nil
            else { throw ValidationError("--not-in selects exactly the transactions that the cluster lacks; leave out the other filters") }
        }
        for input in inputs + [schema, oldSchema].compactMap(\.self) where MySQLURL.isURL(input) {
            do { _ = try MySQLURL(parsing: input) } catch { throw ValidationError(error.reason) }
        }
    }

    func run() throws {
        signal(SIGPIPE, SIG_IGN)
        var undo = Undo(
            output: output, transactions: try filter.transactions(), rows: try filter.rows(), maxMemory: maxMemory.value,
            temporaryFolder: tempDir)
        let outcome: Verdict.Outcome
        undo.rewrite = try filter.rewrite()
        undo.givesNewKeys = noPrimaryKey
        undo.hints = identity.hints
        undo.findsRows = target.url != nil
        undo.stopsOnMissingRow = stopOnMissingRow
        undo.usesDefaults = useDefaults
        undo.writerZone = zone.writerTimeZone
        if let notice = filter.timeZoneNotice { logLine(.notice, notice) }
        undo.passwordFile = passwordFile
        undo.startPosition = filter.startPosition
        undo.stopPosition = filter.stopPosition
        undo.showsProgress = true
        undo.logLine = { [logLevel] line in LogLevel.notice.logLine(line.onOneLine, tool: "flashback", threshold: logLevel) }
        // --old-schema describes the beginning of the inputs, so no segment may be left out.
        let selection = oldSchema == nil ? undo.transactions : TransactionFilter()
        do throws(ToolError) { undo.archives = try archive.open(inputs, selecting: selection, logLine: undo.logLine) } catch {
            throw report(error)
        }
        if target.rewind, let url = target.apply { return try rewind(undo, at: url) }
        do throws(ToolError) {
            let server = try target.url.map { url throws(ToolError) in
                try Target(
                    url, uuid: target.targetUuid, passwordFile: passwordFile, isLogged: !target.disableLogBin,
                    writerZone: zone.writerTimeZone
                ) {
                    logLine(.warning, $0)
                }
            }
            undo.server = server
            if let server, target.apply != nil { undo.runs = try RunProgress.all(on: server) }
            undo.schema = try server?.schema(undo.rewrite) { [logLevel] in
                LogLevel.warning.logLine($0, tool: "flashback", threshold: logLevel)
            }
            if let notIn {
                let held = try HeldTransactions.ask(notIn, tokenFile: tokenFile, authority: tlsCa, logLevel: logLevel)
                undo.logLine("\(held.leader), the leader of term \(held.term), has committed \(held.gtidSet), up to entry \(held.index)")
                undo.transactions.excluded = held.gtidSet
                undo.mustBeTail = true
                if let upstream = held.upstream {
                    undo.warnings.append(
                        "the cluster replicates from \(upstream): if that server wrote the input, the cluster may soon receive what it "
                            + "lacks now; stop the upstream first, with kingbus-ctl upstream stop")
                }
            }
            if let schema { undo.schema = try read(schema: schema, undo.rewrite) }
            if let oldSchema { undo.schema?.former = try read(schema: oldSchema, undo.rewrite) }
            // Obstacles to SQL output, such as triggers, do not prevent a comparison.
            if target.verify != nil {
                undo.output = .binlog
                undo.comparesRows = true
            }
            let (plan, verdict) = try undo.examine(inputs)
            logLine(verdict)
            if let server, verdict.outcome == .reversible {
                outcome = try work(undo, plan, on: server)
            } else {
                outcome = verdict.outcome
                if outcome == .reversible, !check { try undo.write(plan, to: outputFile) }
            }
        } catch { throw report(error) }
        switch outcome {
        case .reversible: return
        case .irreversible: throw ExitCode(Self.irreversibleExitCode)
        case .undecidable: throw ExitCode(Self.undecidableExitCode)
        }
    }

    private func read(schema source: String, _ rewrite: DatabaseRewrite) throws(ToolError) -> SchemaStore {
        try SchemaStore(source, passwordFile: passwordFile, tool: "flashback", rewrite: rewrite) { [logLevel] line in
            LogLevel.warning.logLine(line.onOneLine, tool: "flashback", threshold: logLevel)
        }
    }

    private func report(_ error: ToolError) -> ExitCode {
        logLine(.error, "\(error)")
        return ExitCode(Self.exitCodes[error.code] ?? ExitCode.failure.rawValue)
    }

    private func rewind(_ undo: Undo, at url: String) throws(ExitCode) {
        let refusal: RewindRefusal?
        do throws(ToolError) {
            var rewind = try Rewind(undo, logLine: logLine) { (isLogged) throws(ToolError) in
                let server = try Target(
                    url, uuid: target.targetUuid, passwordFile: passwordFile, isLogged: isLogged, writerZone: zone.writerTimeZone
                ) { logLine(.warning, $0) }
                if let id = target.whileSession { try server.checkSession(id) }
                return server
            }
            refusal = try rewind.run(inputs)
        } catch { throw report(error) }
        guard let refusal else { return }
        logLine(.error, refusal.text)
        throw ExitCode(Self.irreversibleExitCode)
    }

    /// Undoes changes on a server, or compares its rows.
    private func work(_ undo: Undo, _ plan: Plan, on server: Target) throws(ToolError) -> Verdict.Outcome {
        let obstacles: [String]
        var isUndecided = false
        if target.apply != nil || target.undone { try undo.checkSelection() }
        if target.apply != nil {
            obstacles = try undo.apply(plan, on: server, isDryRun: target.dryRun, logLine: logLine)
        } else {
            (obstacles, isUndecided) = try undo.verify(
                plan, on: server, isUndone: target.undone, report: { print($0.onOneLine) }, logLine: logLine)
        }
        for line in obstacles { logLine(.error, line) }
        return obstacles.isEmpty ? .reversible : isUndecided ? .undecidable : .irreversible
    }

    private func logLine(_ verdict: Verdict) {
        if check { return print(format == .json ? VerdictText.json(verdict) : VerdictText.text(verdict)) }
        for warning in verdict.warnings { logLine(.warning, warning) }
        for line in VerdictText.lines(verdict) { logLine(.error, line) }
    }

    private func logLine(_ level: LogLevel, _ line: String) {
        level.logLine(line, tool: "flashback", threshold: level == .error ? .error : logLevel)
    }
}

extension Undo.Output: ExpressibleByArgument {}

/// A number of bytes on the command line: `65536`, `64MiB`, `1GB`.
struct ByteCount: ExpressibleByArgument, Hashable {
    let value: Int

    init(_ value: Int) { self.value = value }

    init?(argument: String) {
        guard let value = QuantityText.bytes(argument).flatMap({ Int(exactly: $0) }) else { return nil }
        self.value = value
    }

    var defaultValueDescription: String {
        let mebibyte = 1 << 20
        return value > 0 && value % mebibyte == 0 ? "\(value / mebibyte)MiB" : "\(value)"
    }
}
