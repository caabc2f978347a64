import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import DataRecovery
import Job

struct LocateCommand: LogCommand {
    static let configuration = CommandConfiguration(
        commandName: "locate",
        abstract: "Find the transaction at a time, the time of a transaction, or the last changes to a table.",
        discussion: """
            The command shows the transactions on both sides of a recovery point, and the set of all GTIDs before it. Commit times are not \
            always in order, so the recovery point for a time is just before the first transaction in the log that was committed at that \
            time or later. A time before the retained log is an error. Times are shown in UTC.

            With --table, the command searches backwards from the recovery point, or from the end of the log. It lists the last DDL \
            statements on the table, such as DROP, TRUNCATE, RENAME and ALTER, and the last transactions that changed its rows. If it \
            finds nothing within \(LocateListing.maxSegments) log segments or 30 seconds, it prints how far it searched and exits with \
            code 2.

            EXAMPLES
              kingbus-ctl locate --time 14:05 --time-zone Europe/Berlin
              kingbus-ctl locate --time -15m --output json
              kingbus-ctl locate --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23 --around 10
              kingbus-ctl locate --table shop.coupons
              kingbus-ctl locate --table 'shop.*' --time -1h --from s3://logs/shop --key-file archive.key
            """
    )

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Find the recovery point at this time: 14:05, 2026-11-21T08:00:00Z, '2026-11-21 08:00:00' or -15m.", valueName: "time"))
    var time: String?

    @Option(help: ArgumentHelp("Find the recovery point just before this transaction.", valueName: "gtid"), transform: GTID.init(typed:))
    var gtid: GTID?

    @Option(
        help: ArgumentHelp("With --time: skip the log files that a replica with these GTIDs would not need.", valueName: "set"),
        transform: GTIDSet.init(typed:))
    var after: GTIDSet?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Time zone of --time: Europe/Berlin, +02:00, or SYSTEM for this host's. (default: UTC)", valueName: "zone"))
    var timeZone: String?

    @Option(
        help: ArgumentHelp("List the last changes to this table before the recovery point: shop.coupons, or 'shop.*'.", valueName: "name"))
    var table: String?

    @Flag(help: "With --table: search back to the last DROP or TRUNCATE, or to the start of the log, however long that takes.")
    var all = false

    @Option(help: ArgumentHelp("Show this many transactions on each side of the recovery point, at most 200.", valueName: "n"))
    var around: Int?

    @OptionGroup var source: LogSourceOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { _ = try request() }

    private func request() throws(ValidationError) -> (target: LocateTarget, listing: LocateListing?, time: TypedTime?) {
        let listing = try listing()
        guard time != nil || (after == nil && timeZone == nil) else { throw ValidationError("--after and --time-zone need --time") }
        switch (time, gtid) {
        case (let text?, nil):
            let time = try TypedTime(recoveryPoint: text, option: "--time", timeZone: timeZone)
            return (.time(time.microseconds), listing, time)
        case (nil, let gtid?): return (.gtid(gtid), listing, nil)
        case (nil, nil) where listing != nil: return (.end, listing, nil)
        case (nil, nil): throw ValidationError("specify either --time or --gtid, or --table")
        default: throw ValidationError("specify either --time or --gtid")
        }
    }

    private func listing() throws(ValidationError) -> LocateListing? {
        guard table == nil || around == nil else { throw ValidationError("specify either --table or --around") }
        guard table != nil || !all else { throw ValidationError("--all needs --table") }
        if let table {
            guard let listing = LocateListing(table: table) else {
                throw ValidationError("--table must include the database, as in shop.coupons")
            }
            return listing
        }
        guard around.map(LocateListing.aroundCounts.contains) != false else {
            throw ValidationError("--around must be from 1 to \(LocateListing.aroundCounts.upperBound)")
        }
        return around.map(LocateListing.around)
    }

    func run(_ log: LogSource) async throws(ToolError) -> CtlOutcome {
        let (target, listing, time): (LocateTarget, LocateListing?, TypedTime?)
        do { (target, listing, time) = try request() } catch { throw ToolError(.usage, error.message) }
        try time?.confirm(connection)
        let answer = try await log.client.locate(target, after: after, listing: listing)
        let point = try answer.decoded()
        if time != nil { try point.checkTimeIsRetained(gtidOption: "--gtid") }
        func checkEnd() throws(ToolError) {
            try log.checkIsNotAtHole(point)
            try point.checkEndIsKnown(hasLeader: answer.hasLeader) { "--gtid \($0) stops just before it" }
        }
        guard let table else {
            try checkEnd()
            try print(answer) { Self.text(point, isAtTime: time != nil) }
            return .success
        }
        let search = await TableSearch(after: point, isWhole: all) { gtid async throws(ToolError) in
            try await log.client.locate(.gtid(gtid), listing: listing).decoded()
        }
        // What was found before an error helps, too.
        try print(result: search.answer) { search.text(of: table) }
        if let failure = search.failure { throw failure }
        try checkEnd()
        return search.isUndecided ? .undecided : .success
    }

    static func text(_ point: LocateAnswer, isAtTime: Bool) -> String {
        let before = point.earlier ?? [point.previous].compactMap(\.self)
        let after = point.later ?? [point.transaction].compactMap(\.self)
        var table = Table([""] + LocatedTransaction.headings)
        for transaction in before { table.add(["before"] + transaction.cells) }
        for transaction in after { table.add(["after"] + transaction.cells) }
        var text = before.isEmpty && after.isEmpty ? "" : table.text + "\n"
        if after.isEmpty, isAtTime {
            text += "No transaction was committed at this time or later, so the recovery point is the end of the log.\n"
        }
        return text + "GTIDs before the recovery point: \(point.gtidSetBefore.isEmpty ? "none" : Wording.briefSet(point.gtidSetBefore))\n"
    }
}
