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
        abstract: "Undoes row changes that are in a binlog.",
        discussion: HelpText.discussion,
        version: kingbusVersion,
        helpNames: [.short, .long, .customLong("help-all")]
    )

    enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

    @Argument(
        help: ArgumentHelp(
            "Binlog or relay-log files, - for stdin, data directories of a node, archives (s3://bucket/prefix, file:///folder), "
                + "or servers: mysql://user@host:port[/file]. (default with --repair: that server)",
            valueName: "input"))
    var inputs: [String] = []

    @Option(help: "Write SQL, which needs the names of columns, or a binlog file, which does not.")
    var output = UndoEngine.Output.sql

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

    @Option(
        help: ArgumentHelp(
            "With --repair: only the transactions that begin at these bytes, such as binlog.000012:157:4711. @FILE reads them from a file. "
                + "This names transactions without GTIDs.", valueName: "places"))
    var position: String?

    @Option(
        name: [.long, .customShort("c")],
        help: ArgumentHelp(
            "With --repair: read the log and the archive of this cluster, as kingbus-ctl knows it, instead of the primary's binlog.",
            valueName: "name"))
    var cluster: String?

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

    @Option(help: ArgumentHelp("Folder for temporary files. TMPDIR changes the default.", valueName: "folder"))
    var tempDir: String = Environment()["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"

    @Option(help: ArgumentHelp("Lowest level of the messages on stderr.", valueName: "level"))
    var logLevel = LogLevel.notice

    static func main() {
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
