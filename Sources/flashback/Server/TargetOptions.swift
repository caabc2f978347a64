import ArgumentParser
import Common
import MySQLWire

/// The options for a server on which changes are undone or compared.
struct TargetOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Undo the changes on this server, mysql://user@host:port, one transaction at a time. Each is committed only if its rows have "
                + "their old values again. If this is interrupted, the same command "
                + "continues it. The server keeps the progress in its database kingbus_flashback, which can be dropped when everything is "
                + "undone.",
            valueName: "URL"))
    var apply: String?

    @Option(
        help: ArgumentHelp(
            "Compare the rows on this server with their values after the last change, and print those that differ.", valueName: "URL"))
    var verify: String?

    @Flag(help: "With --verify: compare the rows with their values before the first change, to check an undoing by SQL or a binlog.")
    var undone = false

    @Flag(help: "With --apply: undo everything in one transaction, and roll it back.")
    var dryRun = false

    @Flag(
        help: ArgumentHelp(
            "With --apply: keep the undoing out of the binary log, so that no replica gets it. The progress is then in "
                + "kingbus_flashback_local."))
    var disableLogBin = false

    @Flag(
        help: ArgumentHelp(
            "With --apply, --disable-log-bin and --gtid: undo the last transactions of a MySQL server also if they have triggers, or prepare "
                + "or end XA transactions. A node does this for a former primary."))
    var rewind = false

    @Option(help: ArgumentHelp("With --apply or --verify: refuse a server that has another server_uuid.", valueName: "UUID"))
    var targetUuid: String?

    /// For a node. It may have been paused, so that the next leader has ended its session and made the server the primary again.
    @Option(help: ArgumentHelp("With --rewind: refuse to begin unless this session still holds the nodes' lock.", visibility: .private))
    var whileSession: UInt64?

    /// The server's URL.
    var url: String? { apply ?? verify }

    func validate() throws {
        guard !dryRun || apply != nil else { throw ValidationError("--dry-run is only for --apply") }
        guard !undone || verify != nil else { throw ValidationError("--undone is only for --verify") }
        guard !disableLogBin || apply != nil else { throw ValidationError("--disable-log-bin is only for --apply") }
        guard !rewind || disableLogBin && !dryRun else { throw ValidationError("--rewind needs --disable-log-bin, and has no --dry-run") }
        guard targetUuid == nil || url != nil else { throw ValidationError("--target-uuid is only for --apply and --verify") }
        guard apply == nil || verify == nil else { throw ValidationError("--apply and --verify cannot be combined") }
        guard let url else { return }
        do { _ = try MySQLURL(parsing: url) } catch { throw ValidationError(error.reason) }
    }
}
