import ArgumentParser
import BinlogInput
import Common
import Glibc
import Job
import MySQLWire
import Terminal
import ToolArguments

@main
struct BinlogInspect: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "binlog-inspect",
        abstract: "Print, search and verify MySQL, MariaDB and Kingbus binlogs.",
        discussion: """
            text prints one line for each event: offset, time (UTC), server id, type, size and content. Below a row event, each row is \
            shown with its old values (-) and new values (+). Lines that start with # describe the file or the next transaction.

            json prints one object per line for each row change, statement and commit, and for each incident and each unfinished \
            transaction.

            sql prints a script that replays the changes. Pipe it to mysql or mariadb. The tables must exist; session settings do not \
            matter. If a change cannot be expressed as SQL (a LOAD DATA file, or columns whose names are not in the binlog), or if a \
            filter omits a statement that changes a selected table (such as TRUNCATE), the script ends before that change and \
            binlog-inspect exits with code 1. All other formats mask the passwords and hashes of database accounts.

            transactions prints one line for each transaction: its time, GTID, thread, rows, tables, changed columns and statement.

            csv prints one line for each changed value, for spreadsheets.

            summary counts rows by table, and shows the largest and the longest transactions.

            From a node's data directory, only committed transactions are printed, unless you add --uncommitted.

            EXAMPLES
              binlog-inspect binlog.000012
              binlog-inspect -c shop --since -15m --format transactions
              binlog-inspect --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23-25 binlog.0000*
              binlog-inspect --since -15m --table shop.orders --type delete --where 'id=42' binlog.000012
              binlog-inspect --format json --database shop binlog.000012 | jq .after
              binlog-inspect --format sql --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23-25 binlog.000012 | mysql
              binlog-inspect --format transactions --since -15m --table shop.items --changed price binlog.000012
              binlog-inspect --format summary binlog.0000*
              binlog-inspect --history shop.orders --where 'id=42' ./kingbus-data
              binlog-inspect --format csv --table shop.staff --changed wage --redact iban --schema mysql://reader@db1 binlog.0000*
              binlog-inspect --verify ./kingbus-data > /dev/null && echo intact
              binlog-inspect --since -2h --key-file archive.key s3://logs/shop
              ssh db1 cat /var/lib/mysql/binlog.000012 | binlog-inspect --limit 20 -
              binlog-inspect --since -15m mysql://repl@db1:3306
              binlog-inspect --schema mysql://reader@db1 binlog.000012
              binlog-inspect --follow --format json mysql://repl@db1:3306/binlog.000012
              binlog-inspect --follow ./kingbus-data

            EXIT CODES
              0 success, 1 failure, 64 usage error, 65 corrupt input (everything before the corruption is printed), 69 server \
            unreachable, 75 timeout, 77 login or binlog dump denied
            """,
        version: kingbusVersion
    )

    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json, sql, summary, transactions, csv

        var options: PrintOptions.Format {
            switch self {
            case .text: .text
            case .json: .json
            case .sql: .sql
            case .summary: .summary
            case .transactions: .transactions
            case .csv: .csv
            }
        }
    }

    enum Int64Style: String, ExpressibleByArgument, CaseIterable { case number, string }

    @Argument(
        help: ArgumentHelp(
            "Binlog or relay log files (also .gz, .zst), - for stdin, node data directories, archives "
                + "(s3://bucket/prefix, file:///directory), or servers: mysql://user@host:port[/file].",
            valueName: "input"))
    var inputs: [String] = []

    @Option(
        name: [.long, .customShort("c")],
        help: ArgumentHelp(
            "Read the log and the archive of this cluster instead of inputs. Use the same name or directory as with kingbus-ctl.",
            valueName: "name"))
    var cluster: String?

    @Option(help: "Output format.")
    var format = Format.text

    @Option(
        name: [.long, .customShort("r")],
        help: ArgumentHelp(
            "Write to this file instead of stdout. The file is created or replaced only after all output was written without an error.",
            valueName: "file"))
    var resultFile: String?

    @OptionGroup(title: "Filters")
    var filter: FilterOptions

    @Option(
        help: ArgumentHelp(
            "Print the history of the rows that --where selects in this table: time, thread, statement and columns of each change, and "
                + "how to undo it. Follows key changes and renames, and shows statements that may have changed the rows. Also "
                + "supports --format json and csv.",
            valueName: "db.table"))
    var history: String?

    @Option(
        help: ArgumentHelp(
            "Mask the values of these columns (comma-separated), the columns that are generated from them, and all values in statements "
                + "that change rows. Without its definition, the whole table is masked. No row is printed until each name "
                + "has matched a column. --redact passwords masks only the statement values. May be repeated.",
            valueName: "columns"))
    var redact: [String] = []

    @Flag(help: "Do not truncate statements in text, transactions, csv and --history. Each is printed on one line, with newlines as \\n.")
    var fullStatements = false

    @Option(help: ArgumentHelp("Print at most this many events (text), lines (json) or changes (sql).", valueName: "n"))
    var limit: UInt64?

    @Option(
        help: ArgumentHelp(
            "With --format summary: also count transactions, rows and bytes in each interval of this length: 30s, 1m, 6h, 1d.",
            valueName: "time"))
    var interval: String?

    @Option(
        help: ArgumentHelp("How json prints 64-bit integers. Use string for programs that read numbers as doubles.", valueName: "style"))
    var int64 = Int64Style.number

    @Flag(
        name: [.long, .customLong("verify-binlog-checksum")],
        help: """
            Verify checksums, positions, structure and a node's Raft log entries, and that no transaction is duplicated or missing between \
            two files. Gaps in a server's GTIDs are reported. With --since or --until, the inputs must cover the entire time range.
            """)
    var verify = false

    @Flag(help: "From a node's data directory, also print the events that the cluster is not known to have committed, marked as such.")
    var uncommitted = false

    @Option(
        help: ArgumentHelp(
            "Read column names and types that are not in the binlog from an SQL dump with CREATE TABLE, or from mysql://user@host:port.",
            valueName: "file or URL"))
    var schema: String?

    @Option(help: LowerCaseTableNames.help)
    var lowerCaseTableNames: LowerCaseTableNames?

    @Option(
        help: ArgumentHelp(
            "Character set of the statements logged with row changes, such as latin1, if the binlog does not record it (MariaDB never "
                + "does). (default: UTF-8)",
            valueName: "charset"))
    var statementCharset: String?

    @OptionGroup
    var zone: WriterZoneOption

    @Flag(name: [.long, .customLong("stop-never")], help: "At the end of the last input, wait for new events until SIGINT.")
    var follow = false

    // mysqlbinlog needs these options to print rows. Here they have no effect.
    @Flag(name: .shortAndLong, help: .hidden)
    var verbose: Int

    @Option(name: .customLong("base64-output"), help: .hidden)
    var base64Output: String?

    @Option(help: ArgumentHelp("File with the MySQL password. (default: MYSQL_PWD, ~/.my.cnf, or a prompt)", valueName: "path"))
    var passwordFile: String?

    @OptionGroup var secret: SecretOption

    @OptionGroup(title: "Archives")
    var archive: ArchiveOptions

    @Option(help: ArgumentHelp("Minimum level of messages on stderr.", valueName: "level"))
    var logLevel = LogLevel.notice

    /// An input without a password in it.
    private static func shown(_ input: String) -> String {
        MySQLURL.isURL(input) ? (try? MySQLURL(parsing: input).withoutPassword) ?? "a mysql:// URL" : input
    }

    static func main() {
        reportCrashes(of: "binlog-inspect")
        runHidingPasswords()
    }

    private static var threadCount: Int { max(1, min(8, sysconf(Int32(_SC_NPROCESSORS_ONLN)))) }

    /// Half of the terminal's width, so that there is room for names; 0 if stdout is not a terminal.
    private static var barWidth: Int {
        guard isatty(STDOUT_FILENO) == 1 else { return 0 }
        return max(10, min(60, TerminalSize(of: STDOUT_FILENO).columns - 90))
    }

    /// Seconds of `--interval`.
    private func intervalSeconds() throws -> UInt64? {
        guard let interval else { return nil }
        guard let time = QuantityText.nanoseconds(interval), time > 0, time % 1_000_000_000 == 0 else {
            throw ValidationError("--interval '\(interval)' is not a whole number of seconds; use a value such as 30s, 1m, 6h or 1d")
        }
        return UInt64(time / 1_000_000_000)
    }

    private func rowFilter() throws -> RowFilter {
        var rows = try filter.rows()
        rows.hidesValues = !redact.isEmpty
        if let history { rows.tables.append(TablePattern(history)) }
        return rows
    }

    func validate() throws {
        _ = try rowFilter()
        guard try intervalSeconds() == nil || format == .summary else {
            throw ValidationError("--interval applies only to the summary; add --format summary")
        }
        guard history == nil || [filter.table, filter.database, filter.excludeTable, filter.excludeDatabase].allSatisfy(\.isEmpty) else {
            throw ValidationError(
                "--history already specifies the table; omit --table, --database, --exclude-table and --exclude-database")
        }
        guard zone.writerTimeZone == nil || format == .sql else { throw ValidationError("--writer-time-zone requires --format sql") }
        guard history == nil || [.text, .json, .csv].contains(format) else {
            throw ValidationError("--history has its own format; omit --format, or use json or csv")
        }
        guard redact.isEmpty || format != .sql else { throw ValidationError("--format sql requires all values; omit --redact") }
        if let name = redact.first(where: { $0.isEmpty || $0.contains { ".* ".contains($0) } }) {
            throw ValidationError("--redact '\(name)' is not a list of columns; specify them without the table name, as in iban,wage")
        }
        guard !fullStatements || [.text, .transactions, .csv].contains(format) else {
            throw ValidationError(
                "--full-statements applies only to text, transactions, csv and --history; json and sql never truncate statements")
        }
        guard cluster == nil || inputs.isEmpty else { throw ValidationError("--cluster finds the log automatically; omit the inputs") }
        guard cluster != nil || !inputs.isEmpty else {
            throw ValidationError("no input; specify a file, a node's data directory, - for stdin, or a cluster with -c")
        }
        for input in inputs + [schema].compactMap(\.self) where MySQLURL.isURL(input) {
            do { _ = try MySQLURL(parsing: input) } catch { throw ValidationError(error.reason) }
        }
        try filter.checkPositions(in: inputs)
        try archive.check(inputs)
        guard !follow || inputs.last.map(InputKind.init(of:)) != .archive else {
            throw ValidationError("--follow cannot wait at the end of an archive; specify a node instead, as mysql://user@host:port")
        }
        guard !follow || resultFile == nil else {
            throw ValidationError("--result-file is created only on completion, and --follow never completes; redirect stdout instead")
        }
        if let statementCharset, Charset(name: statementCharset) == nil {
            throw ValidationError("unknown --statement-charset '\(statementCharset)'; use MySQL's name, such as latin1 or cp1251")
        }
        if follow, uncommitted {
            throw ValidationError("--follow prints only committed events, because uncommitted ones may be discarded; omit --uncommitted")
        }
    }

    func run() throws {
        signal(SIGPIPE, SIG_IGN)
        LogLevel.debug.logLine(
            "reading \(cluster ?? inputs.map(Self.shown).joined(separator: ", "))", tool: "binlog-inspect", threshold: logLevel)
        if let warning = filter.timeZoneWarning { LogLevel.warning.logLine(warning, tool: "binlog-inspect", threshold: logLevel) }
        let times = try filter.times()
        for time in times { LogLevel.notice.logLine(time.notice, tool: "binlog-inspect", threshold: logLevel) }
        var options = InspectOptions(verify: verify, showsUncommitted: uncommitted, threadCount: Self.threadCount)
        options.filter = try filter.transactions()
        options.barWidth = resultFile == nil ? Self.barWidth : 0
        options.passwordFile = passwordFile
        options.startPosition = filter.startPosition
        options.stopPosition = filter.stopPosition
        let isForTerminal = resultFile == nil && isatty(STDOUT_FILENO) == 1
        options.isForTerminal = isForTerminal
        defer { options.meter?.end() }
        options.logLine = { LogLevel.warning.logLine($0, tool: "binlog-inspect", threshold: logLevel) }
        options.logNotice = { LogLevel.notice.logLine($0, tool: "binlog-inspect", threshold: logLevel) }
        if follow {
            options.follows = true
            _ = FollowWatch(options.stopper)
        } else if format != .json, logLevel.includes(.notice) {
            TerminalLine.showElapsedTime(of: "binlog-inspect")
        }
        options.print = PrintOptions(
            format: history == nil || format != .text ? format.options : .history, rows: try rowFilter(), limit: limit,
            writesInt64AsString: int64 == .string)
        options.print.isHistory = history != nil
        options.print.redaction = redact.isEmpty ? nil : Redaction(redact)
        options.print.rewrite = try filter.rewrite()
        options.print.interval = try intervalSeconds()
        options.print.writerZone = zone.writerTimeZone
        options.print.showsWholeStatements = fullStatements
        options.print.statementCharset = statementCharset.flatMap { Charset(name: $0) } ?? .unknown
        options.print.inputArguments = archive.arguments + secret.arguments
        options.print.cluster = cluster
        options.hints.ignoresCase = lowerCaseTableNames?.ignoresCase
        options.hints.followsForeignKeys = false
        options.print.notices = WarnOnce { [logLevel] line in LogLevel.warning.logLine(line, tool: "binlog-inspect", threshold: logLevel) }
        var clusterInput: ClusterInput?
        do throws(ToolError) {
            for time in times { try time.checkZone(asking: Dialogue(tool: "binlog-inspect").operatorQuestion) }
            try secret.load()
            var inputs = inputs
            if let cluster {
                let node = try ClusterInput(cluster, since: verify || !filter.gtid.isEmpty ? nil : options.filter.since, logLevel: logLevel)
                (inputs, options.passwordFile) = ([node.url], passwordFile ?? node.passwordFile)
                clusterInput = node
            }
            options.archives = try archive.open(
                inputs, selecting: verify ? TransactionFilter() : options.filter, verifies: verify, logLine: options.logLine)
            if !follow, format == .summary || resultFile != nil || !TerminalLine.sharesTerminalWithOutput {
                options.meter = ProgressMeter("binlog-inspect: reading", of: InputKind.byteCount(of: inputs, options.archives))
            }
            if let schema {
                options.print.schema = try SchemaStore(
                    schema, passwordFile: passwordFile, tool: "binlog-inspect", rewrite: options.print.rewrite,
                    // --redact looks for its names in all tables.
                    selecting: options.print.redaction == nil ? options.print.rows : RowFilter()
                ) { [logLevel] line in
                    LogLevel.warning.logLine(line.onOneLine, tool: "binlog-inspect", threshold: logLevel)
                }
                options.print.schema?.hints = options.hints
            }
            let files = inputs.compactMap(InputKind.files).flatMap(\.self)
            let output = ResultFile(try OutputFile(path: resultFile, mode: OutputFile.mode(replacing: resultFile, inputs: files)))
            options.lag = clusterInput?.lag
            try RedactedInspection.run(inputs, options, output: output)
            if let loss = options.print.loss.error { throw loss }
            try output.finish()
            for note in options.print.rewrite.notes { options.logLine(note) }
        } catch {
            switch error.code {
            case .outputClosed:
                // A check that was not completed must not look like a success.
                throw verify ? ExitCode.failure : ExitCode.success
            case .failure, .usage, .damaged, .unreachable, .timedOut, .notPermitted, .conflict, .interrupted:
                LogLevel.error.logLine("\(clusterInput?.explained(error) ?? error)", tool: "binlog-inspect", threshold: .error)
                if let resultFile {
                    LogLevel.error.logLine(
                        "\(resultFile) was not written; without --result-file, everything before the error goes to stdout",
                        tool: "binlog-inspect", threshold: .error)
                }
                throw ExitCode(error.code.exitCode)
            }
        }
    }
}
