import ArgumentParser
import BinlogInput
import Common
import Job
import Terminal
import ToolArguments
import Undo

/// The command line of `flashback`. Extensions check it, and do the work.
@main
struct Flashback: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "flashback",
        abstract: "Undo row changes recorded in a binlog.",
        discussion: HelpText.discussion,
        version: kingbusVersion,
        helpNames: [.short, .long, .customLong("help-all")]
    )

    enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

    @Argument(
        help: ArgumentHelp(
            "Binlog or relay log files, - for stdin, data directories of a node, archives (s3://bucket/prefix, file:///directory), "
                + "or servers: mysql://user@host:port[/file]. (default with --repair: that server)",
            valueName: "input"))
    var inputs: [String] = []

    @Option(help: "Output format: SQL, which requires column names, or a binlog file, which does not.")
    var output = UndoEngine.Output.sql

    @Option(
        name: [.customShort("o"), .customShort("r"), .customLong("result-file")],
        help: ArgumentHelp(
            "Write to this file. It is created or replaced only when the output is complete. (default: stdout)", valueName: "file"))
    var outputFile: String?

    @Flag(
        help: "With --type delete: give the restored rows new AUTO_INCREMENT keys, if other rows have taken the old keys.")
    var noPrimaryKey = false

    @Flag(help: "Write plain SQL for editing. It checks nothing: it overwrites later changes, fires triggers, and ignores missing rows.")
    var plain = false

    @Flag(
        help: ArgumentHelp(
            "For columns that were added later, give restored rows the current default if the correct value cannot be determined."
        ))
    var useDefaults = false

    @OptionGroup
    var zone: WriterZoneOption

    @Flag(help: "Only print whether the changes can be undone.")
    var check = false

    @Option(help: "Output format of --check.")
    var format = Format.text

    @OptionGroup(title: "Filters")
    var filter: FilterOptions

    @Option(
        help: ArgumentHelp(
            "With --repair: only transactions that start at these binlog positions, such as binlog.000012:157:4711. @FILE reads them "
                + "from a file. Use this for transactions without GTIDs.", valueName: "positions"))
    var position: String?

    @Option(
        name: [.long, .customShort("c")],
        help: ArgumentHelp(
            "With --repair: read the log and archive of this cluster (its name or directory, as in kingbus-ctl) instead of the primary's binlog.",
            valueName: "name"))
    var cluster: String?

    @OptionGroup(title: "Target server")
    var target: TargetOptions

    @Option(
        help: ArgumentHelp(
            "Undo a former primary's transactions that are missing from the cluster at these admin addresses. They must be the last "
                + "transactions in the binlog.",
            valueName: "url,…"))
    var notIn: String?

    @Option(help: ArgumentHelp("File with the cluster's admin token.", valueName: "file"))
    var tokenFile: String?

    @Option(
        help: ArgumentHelp("CA that signs the cluster's certificates. (default: the system CAs)", valueName: "file"))
    var tlsCa: String?

    @Option(
        help: ArgumentHelp(
            "Memory to use in addition to the largest event and its reversal. Compressed transactions that exceed it use a temporary file.",
            valueName: "size"))
    var maxMemory = ByteCount(64 << 20)

    @Option(
        help: ArgumentHelp(
            "Read column names, generated columns, triggers and foreign keys from an SQL dump, or from mysql://user@host:port.",
            valueName: "file or URL"))
    var schema: String?

    @OptionGroup(title: "Replaced and altered tables")
    var identity: IdentityOptions

    @Option(
        help: ArgumentHelp(
            "A dump or mysql:// URL with the table definitions at the start of the inputs, if the binlog lacks them before an ALTER TABLE.",
            valueName: "file or URL"))
    var oldSchema: String?

    @Option(help: ArgumentHelp("File with the MySQL password. (default: MYSQL_PWD, ~/.my.cnf, or a prompt)", valueName: "path"))
    var passwordFile: String?

    @OptionGroup var secret: SecretOption

    @OptionGroup(title: "Archives")
    var archive: ArchiveOptions

    @Option(help: ArgumentHelp("Directory for temporary files. TMPDIR changes the default.", valueName: "directory"))
    var tempDir: String = Environment()["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"

    @Option(help: ArgumentHelp("Minimum level of log messages on stderr.", valueName: "level"))
    var logLevel = LogLevel.notice

    static func main() {
        reportCrashes(of: "flashback")
        // The parser prints all options for each name of the help.
        let options = CommandLine.arguments.dropFirst().prefix { $0 != "--" }
        if options.contains("--help") || options.contains("-h") { return print(HelpText.short) }
        runHidingPasswords()
    }
}

extension UndoEngine.Output: ExpressibleByArgument {}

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
