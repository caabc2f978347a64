import ArgumentParser
import Common
import MySQLWire
import Undo

/// The options for a server on which changes are undone or compared.
struct TargetOptions: ParsableArguments {
    enum ConflictAction: String, ExpressibleByArgument, CaseIterable { case skip, overwrite }

    /// The value of `--part-rows`.
    struct PartRows: ExpressibleByArgument {
        /// At least 1; nil for all rows.
        let count: Int?

        init?(argument: String) {
            count = Int(argument)
            guard argument == "all" || count ?? 0 > 0 else { return nil }
        }
    }

    @Option(
        help: ArgumentHelp(
            "Undo bad changes on this server, mysql://user@host:port, while the application keeps running: list the selected "
                + "transactions, prompt, and revert the columns that they changed. Later changes are kept.", valueName: "URL"))
    var repair: String?

    @Option(
        help: ArgumentHelp(
            "With --repair: revert only this column of UPDATEs, as column or table.column; * for all. May be repeated.", valueName: "name"
        ))
    var column: [String] = []

    @Option(help: ArgumentHelp("With --repair: do not revert this column of UPDATEs. May be repeated.", valueName: "name"))
    var excludeColumn: [String] = []

    @Flag(help: "Keep the parts of selected transactions that the filters exclude, even if related by a foreign key.")
    var excludeRest = false

    @Option(
        help: ArgumentHelp(
            "With --repair: how to treat triggers. keep: keep the rows that triggers added to an audit trail. undo: undo all trigger "
                + "effects. fire: fire triggers during the repair, and keep their earlier effects. SQL output accepts only "
                + "fire, and then does not stop at triggers. (default: keep)", valueName: "action"))
    var triggers: TriggerRule?

    @Flag(
        help: ArgumentHelp(
            "Continue even if the binlog does not contain the child rows changed by ON DELETE CASCADE or SET NULL, or if applying "
                + "the SQL or binlog output may cascade to rows that are not selected."
        ))
    var ignoreCascades = false

    @Flag(
        help: ArgumentHelp(
            "With --repair: undo each transaction atomically, and stop at the first one whose rows differ from their after images in "
                + "any column. No list is shown."))
    var wholeRows = false

    @Flag(help: "Do not prompt. Without a terminal, --repair requires this.")
    var yes = false

    @Option(
        help: ArgumentHelp(
            "With --repair: skip or overwrite rows whose wrong values were changed later. (default: skip)", valueName: "action"))
    var onConflict: ConflictAction?

    @Option(
        help: ArgumentHelp(
            "With --repair: list skipped and overwritten rows in this new file, as JSON lines. (default: a file in the current directory)",
            valueName: "file"), completion: .file())
    var conflicts: String?

    @Option(
        help: ArgumentHelp(
            "With --repair: commit after at most this many rows; all for one transaction. (default: 5000, or more without a primary key)",
            valueName: "n"))
    var partRows: PartRows?

    @Option(help: ArgumentHelp("With --repair: pause while this replica lags more than 5 seconds. May be repeated.", valueName: "URL"))
    var replica: [String] = []

    @Flag(
        help: ArgumentHelp(
            "With --repair: continue even if the server's binlog does not show the later history of the rows, and compare only their "
                + "current values. For example after a TRUNCATE or another statement without row images, or on a copy of the server. "
                + "With binlog output: continue even if later binlog files are missing, or later statements have no row images."))
    var trustValues = false

    @Option(help: ArgumentHelp("With --rewind: the server to roll back.", valueName: "URL", visibility: .hidden))
    var apply: String?

    @Option(
        help: ArgumentHelp(
            "Compare the rows on this server with their values after the last change, and print those that differ.", valueName: "URL"))
    var verify: String?

    @Flag(help: "With --verify: compare the rows with their values before the first change, to verify an undo by SQL or binlog output.")
    var undone = false

    @Flag(
        help: ArgumentHelp(
            "Print the plan; change no rows, and write no output. With --whole-rows, also test the undo in one transaction that is "
                + "rolled back."))
    var dryRun = false

    @Flag(
        help: ArgumentHelp(
            "With --repair: do not write the undo to the binlog, so that it is not replicated. Progress is then stored in "
                + "kingbus_flashback_local."))
    var disableLogBin = false

    @Flag(
        help: ArgumentHelp(
            "With --apply, --disable-log-bin and --gtid: undo the last transactions of a MySQL server, even if they involve triggers or XA "
                + "transactions. A node runs this to roll back a former primary.", visibility: .hidden))
    var rewind = false

    @Option(help: ArgumentHelp("With --repair or --verify: refuse a server with a different server_uuid.", valueName: "UUID"))
    var targetUuid: String?

    /// For a node. It may have been paused, so that the next leader has ended its session and made the server the primary again.
    @Option(help: ArgumentHelp("With --rewind: refuse to start unless this session still holds the nodes' lock.", visibility: .private))
    var whileSession: UInt64?

    /// The issuer by which the node that runs a rollback knows the server.
    @Option(help: .private, transform: { try Issuer(parsing: $0) })
    var targetIssuer: Issuer?

    /// The server's URL.
    var url: String? { repair ?? apply ?? verify }

    /// Nil without a server.
    var mode: UndoMode? {
        if repair != nil { return wholeRows ? .apply : .repair }
        // A node has checked the later transactions itself. It knows which of them it has undone before, or will undo next.
        if apply != nil { return .rewind(whileSession == nil ? .lastTransactions : .selectedTransactions) }
        return verify == nil ? nil : undone ? .verifyUndone : .verify
    }

    /// Nil without a server.
    var settings: TargetSettings? {
        guard let url else { return nil }
        var settings = TargetSettings(url: url)
        settings.uuid = targetUuid
        settings.issuer = targetIssuer
        settings.isLogged = !disableLogBin
        settings.nodeSession = whileSession
        return settings
    }

    var repairSettings: RepairSettings {
        var settings = RepairSettings()
        if let partRows { (settings.partRows, settings.limitsScans) = (partRows.count, partRows.count != nil) }
        settings.overwrites = onConflict == .overwrite
        settings.conflictsPath = conflicts
        settings.replicas = replica
        // An empty variable in a script must not select all columns.
        func names(_ values: [String]) -> [String] {
            values.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init) }
        }
        (settings.columns.included, settings.columns.excluded) = (names(column), names(excludeColumn))
        settings.excludesRest = excludeRest
        settings.triggers = triggers ?? settings.triggers
        return settings
    }

    /// The options that are given and that the mode does not have, each with the modes that have it.
    private var misplacedOptions: [(option: String, modes: String)] {
        func only(for modes: String, _ isInMode: Bool, _ isGiven: KeyValuePairs<String, Bool>) -> [(option: String, modes: String)] {
            isInMode ? [] : isGiven.filter(\.value).map { ($0.key, modes) }
        }
        var found = only(
            for: "--repair", mode?.changesRows == true,
            ["--disable-log-bin": disableLogBin, "--on-conflict": onConflict != nil])
        found += only(
            for: wholeRows ? "--repair without --whole-rows" : "--repair", mode == .repair,
            [
                "--conflicts": conflicts != nil, "--part-rows": partRows != nil, "--replica": !replica.isEmpty,
                "--trust-values": trustValues && mode != nil,
                "--column": !column.isEmpty, "--exclude-column": !excludeColumn.isEmpty,
                "--triggers": triggers != nil && (mode != nil || triggers != .fire), "--on-conflict": onConflict != nil,
            ])
        found += only(for: "--repair", repair != nil, ["--whole-rows": wholeRows, "--exclude-rest": excludeRest && mode != nil])
        found += only(for: "--verify", mode == .verifyUndone, ["--undone": undone])
        found += only(for: "--apply", apply != nil, ["--rewind": rewind])
        return found
    }

    func validate() throws {
        guard [repair, apply, verify].count(where: { $0 != nil }) <= 1 else {
            throw ValidationError("--repair, --apply and --verify cannot be combined")
        }
        guard apply == nil || rewind else {
            let replacement = onConflict == nil ? "--repair URL --whole-rows" : "--repair URL"
            throw ValidationError(
                "--apply is only for --rewind; use \(replacement) with the same inputs and filters, and --yes in a script")
        }
        if let (option, modes) = misplacedOptions.first { throw ValidationError("\(option) is only for \(modes)") }
        guard !rewind || disableLogBin else { throw ValidationError("--rewind requires --disable-log-bin") }
        guard targetUuid == nil || mode != nil else { throw ValidationError("--target-uuid is only for --repair and --verify") }
        for url in [url].compactMap(\.self) + replica {
            do { _ = try MySQLURL(parsing: url) } catch { throw ValidationError(error.reason) }
        }
    }
}

extension TriggerRule: ExpressibleByArgument {}
