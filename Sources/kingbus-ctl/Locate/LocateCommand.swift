import ArgumentParser
import BinlogInput
import ClusterAPI
import Common

struct LocateCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "locate",
        abstract: "Finds the transaction at a time, or the time of a transaction.",
        discussion: """
            It shows the transactions on both sides of a cut through the log, and all GTIDs before the cut. Commit times are not always \
            in order: the cut at a time is before the first transaction of the log with this time or a later one. Times are shown in UTC.

            EXAMPLES
              kingbus-ctl locate --time 14:05 --time-zone Europe/Berlin
              kingbus-ctl locate --time -15m --output json
              kingbus-ctl locate --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:23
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

    @OptionGroup var connection: ConnectionOptions

    func validate() throws { _ = try target() }

    private func target() throws(ValidationError) -> LocateTarget {
        switch (time, gtid) {
        case (let time?, nil):
            do { return .time(try TimeText(timeZone: timeZone ?? "UTC").microseconds(time)) } catch { throw ValidationError("\(error)") }
        case (nil, let gtid?):
            guard after == nil, timeZone == nil else { throw ValidationError("--after and --time-zone need --time") }
            return .gtid(gtid)
        default: throw ValidationError("give either --time or --gtid")
        }
    }

    func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
        let target: LocateTarget
        do { target = try self.target() } catch { throw ClusterError(.usage, error.message) }
        let answer = try await client.locate(target, after: after)
        if !answer.hasLeader { warn("\(answer.endpoint) knows no leader, so its log may lack the newest transactions") }
        let cut = try answer.decoded(LocateAnswer.self)
        if case .time = target, cut.transaction != nil, cut.previous == nil, !cut.purgedGTIDSet.isEmpty {
            warn("this is the oldest transaction that is kept; purged ones may also have been committed at this time or later")
        }
        try print(answer) { Self.text(cut) }
        return .success
    }

    static func text(_ cut: LocateAnswer) -> String {
        var table = Table(["", "TIME", "GTID", "FILE", "POSITION", "CHANGES"])
        for (side, transaction) in [("before", cut.previous), ("after", cut.transaction)] {
            guard let transaction else { continue }
            table.add([side, transaction.time, transaction.gtid, transaction.file, "\(transaction.position)", transaction.summary])
        }
        var text = cut.previous == nil && cut.transaction == nil ? "" : table.text + "\n"
        if cut.transaction == nil { text += "No transaction was committed at this time or later, so the cut is at the end of the log.\n" }
        return text + "GTIDs before the cut: \(cut.gtidSetBefore.isEmpty ? "none" : cut.gtidSetBefore.onOneLine)\n"
    }
}
