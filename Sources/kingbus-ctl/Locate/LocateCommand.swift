import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import DataRecovery
import Job

struct LocateCommand: LogCommand {
    static let configuration = CommandConfiguration(
        commandName: "locate",
        abstract: "Finds the transaction at a time, the time of a transaction, or the last changes of a table.",
        discussion: """
            It shows the transactions on both sides of a cut through the log, and all GTIDs before the cut. Commit times are not always \
            in order: the cut at a time is before the first transaction of the log with this time or a later one. Times are shown in UTC.

            With --table, it searches backwards from the cut, or from the end of the log. It lists the last statements that change the \
            table, such as DROP, TRUNCATE, RENAME and ALTER, and the last transactions that change its rows. If it finds nothing \
            in \(LocateListing.maxSegments) files of the log or in 30 seconds, it prints how far it has come, and ends with exit code 2.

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
        help: ArgumentHelp("Find the cut at this time: 14:05, 2026-11-21T08:00:00Z, '2026-11-21 08:00:00' or -15m.", valueName: "time"))
    var time: String?

    @Option(help: ArgumentHelp("Find the cut before this transaction.", valueName: "gtid"), transform: GTID.init(typed:))
    var gtid: GTID?

    @Option(
        help: ArgumentHelp("With --time: skip the log files that a replica with these GTIDs would not need.", valueName: "set"),
        transform: GTIDSet.init(typed:))
    var after: GTIDSet?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Time zone of --time: Europe/Berlin, +02:00, or SYSTEM for this machine's. (default: UTC)", valueName: "zone"))
    var timeZone: String?

    @Option(help: ArgumentHelp("List the last changes of this table before the cut: shop.coupons, or 'shop.*'.", valueName: "name"))
    var table: String?

    @Flag(help: "With --table: search back to the last DROP or TRUNCATE, or to the log's beginning, however long that takes.")
    var all = false

    @Option(help: ArgumentHelp("Show so many transactions on each side of the cut, at most 200.", valueName: "n"))
    var around: Int?

    @OptionGroup var source: LogSourceOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws { _ = try request() }

    private func request() throws(ValidationError) -> (target: LocateTarget, listing: LocateListing?, time: TypedTime?) {
        let listing = try listing()
        guard time != nil || (after == nil && timeZone == nil) else { throw ValidationError("--after and --time-zone need --time") }
        switch (time, gtid) {
        case (let text?, nil):
            let time = try TypedTime(cut: text, option: "--time", timeZone: timeZone)
            return (.time(time.microseconds), listing, time)
        case (nil, let gtid?): return (.gtid(gtid), listing, nil)
        case (nil, nil) where listing != nil: return (.end, listing, nil)
        case (nil, nil): throw ValidationError("give either --time or --gtid, or --table")
        default: throw ValidationError("give either --time or --gtid")
        }
    }

    private func listing() throws(ValidationError) -> LocateListing? {
        guard table == nil || around == nil else { throw ValidationError("give either --table or --around") }
        guard table != nil || !all else { throw ValidationError("--all needs --table") }
        if let table {
            guard let listing = LocateListing(table: table) else { throw ValidationError("--table needs the database, as in shop.coupons") }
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
        time?.report(connection)
        let answer = try await log.client.locate(target, after: after, listing: listing)
        if !answer.hasLeader { warn("\(answer.endpoint) knows no leader, so its log may lack the newest transactions") }
        let cut = try answer.decoded()
        if time != nil, cut.transaction != nil, cut.previous == nil, !cut.purgedGTIDSet.isEmpty {
            warn("this is the oldest transaction that is kept; purged ones may also have been committed at this time or later")
        }
        guard let table else {
            try log.checkIsNotAtHole(cut)
            try print(answer) { Self.text(cut, isAtTime: time != nil) }
            return .success
        }
        let search = await TableSearch(after: cut, isWhole: all) { gtid async throws(ToolError) in
            try await log.client.locate(.gtid(gtid), listing: listing).decoded()
        }
        // What was found before an error helps, too.
        try print(result: search.answer) { search.text(of: table) }
        if let failure = search.failure { throw failure }
        try log.checkIsNotAtHole(cut)
        return search.isUndecided ? .undecided : .success
    }

    static func text(_ cut: LocateAnswer, isAtTime: Bool) -> String {
        let before = cut.earlier ?? [cut.previous].compactMap(\.self)
        let after = cut.later ?? [cut.transaction].compactMap(\.self)
        var table = Table([""] + LocatedTransaction.headings)
        for transaction in before { table.add(["before"] + transaction.cells) }
        for transaction in after { table.add(["after"] + transaction.cells) }
        var text = before.isEmpty && after.isEmpty ? "" : table.text + "\n"
        if after.isEmpty, isAtTime { text += "No transaction was committed at this time or later, so the cut is at the end of the log.\n" }
        return text + "GTIDs before the cut: \(cut.gtidSetBefore.isEmpty ? "none" : Wording.briefSet(cut.gtidSetBefore))\n"
    }
}
