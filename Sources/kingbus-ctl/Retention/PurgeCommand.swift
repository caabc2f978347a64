import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct PurgeCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "purge",
        abstract: "Delete the oldest log segments on all nodes.",
        discussion: """
            The cluster deletes whole segments, and never the last one. It keeps segments that connected replicas and registered consumers \
            still need, up to each client's retention limit, and reports what it kept and for which client. A replica that requests purged \
            transactions gets MySQL error 1236.

            If the cluster has an archive, only archived segments are purged, and replicas are served from the archive instead. Without \
            --force, the purge also stops at the first segment needed to roll forward a backup that restore --drill has verified, unless \
            that segment is archived.

            EXAMPLES
              kingbus-ctl purge --keep-bytes 100GiB --dry-run
              kingbus-ctl purge --keep-age 7d --yes
              kingbus-ctl purge --to 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-1000
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Option(help: ArgumentHelp("Purge segments whose transactions are all in this set.", valueName: "gtid-set"))
    var to: String?

    @Option(
        help: ArgumentHelp("Purge segments while the log exceeds this size, such as 100GiB.", valueName: "bytes"),
        transform: ByteAmount.init(typed:))
    var keepBytes: ByteAmount?

    @Option(
        help: ArgumentHelp("Purge segments whose last event was received more than this long ago, such as 12h or 7d.", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var keepAge: AgeAmount?

    @Flag(help: "Also purge segments that the verified backup needs, or that are not archived yet (which leaves a gap in the archive).")
    var force = false

    func validate() throws {
        guard [to != nil, keepBytes != nil, keepAge != nil].count(where: \.self) == 1 else {
            throw ValidationError("Specify one of --to, --keep-bytes and --keep-age")
        }
        if let to { _ = try GTIDSet(typed: to) }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        var request = PurgeRequest(toGTIDSet: to?.asTypedGTIDSet, keepBytes: keepBytes, keepAge: keepAge, dryRun: true)
        if force { request.force = true }
        let answer = try await client.request(API.purge, request)
        let plan = try answer.decoded()
        // At a terminal there is nothing to confirm if nothing would be purged. A script always needs --yes, so that it does not fail only
        // on the day when there is something to purge.
        if confirmation.dryRun || (plan.segments == 0 && StandardStreams.hasTerminal) {
            try print(answer) { plan.text }
            return .success
        }
        guard
            try connection.dialogue(with: confirmation).allows(
                "Purges \(plan.summary) on all nodes; replicas can then no longer fetch \(Wording.set(plan.purgedGTIDSet))"
                    + (plan.exceeded.contains { $0.kind == .archive } ? ", and the archive will have a gap" : "") + plan.lossOfBackup)
        else { return .success }
        request.dryRun = false
        request.belowIndex = confirmation.yes ? nil : plan.confirmedLimit
        let first = try await client.request(API.purge, request)
        let done = try await first.decoded().finished { () async throws(ToolError) in try await client.call(API.purge, request) }
        if connection.output == .json { try print(result: done) { "" } } else { try print(first) { done.text } }
        return .success
    }
}

extension PurgeAnswer {
    /// The ``PurgeRequest/belowIndex`` after an operator has confirmed this dry run. The log has grown meanwhile, and the purge must not
    /// delete more than the prompt has shown.
    var confirmedLimit: UInt64 { firstIndex ?? 0 }

    /// Repeats the purge until it is finished. A node checks the archive only for some seconds in one request.
    ///
    /// - Returns: the last answer, with the sums of all.
    func finished(_ purgeMore: () async throws(ToolError) -> PurgeAnswer) async throws(ToolError) -> PurgeAnswer {
        var total = self
        while total.unfinished == true {
            var next = try await purgeMore()
            next.segments += total.segments
            next.bytes += total.bytes
            next.firstIndex = next.firstIndex ?? total.firstIndex
            let named = next.exceeded
            next.exceeded += total.exceeded.filter { hold in !named.contains { $0.kind == hold.kind && $0.name == hold.name } }
            total = next
        }
        return total
    }

    /// The end of a question; empty if the proved backup keeps what it needs.
    var lossOfBackup: String { exceeded.contains { $0.kind == .backup } ? ", and the verified backup can no longer be rolled forward" : "" }

    var text: String {
        let isPlan = dryRun && segments > 0
        var lines = [segments == 0 ? "nothing to purge" : "\(isPlan ? "would purge" : "purged") \(summary)"]
        lines.append("replicas \(isPlan ? "could no longer fetch" : "cannot fetch"): \(Wording.set(purgedGTIDSet))")
        for hold in heldBy { lines.append("held back by \(hold.owner): \(ByteAmount.text(hold.bytes))") }
        if heldBy.contains(where: { $0.kind == .backup }) {
            lines.append("verify a newer backup first (restore --drill), or use --force; this backup can then no longer be rolled forward")
        }
        for hold in exceeded {
            if hold.kind == .recovery {
                lines.append("\(hold.owner) \(dryRun ? "would lose" : "lost") segments that it needs")
                continue
            }
            if hold.kind == .backup {
                lines.append("\(hold.owner) \(dryRun ? "could" : "can") no longer be rolled forward")
                continue
            }
            if hold.kind == .archive {
                lines.append("the archive \(dryRun ? "would have" : "has") a gap of \(ByteAmount.text(hold.bytes))")
                continue
            }
            lines.append("\(hold.owner) \(dryRun ? "would lose" : "lost") segments that it needs: its backlog exceeds its retention limit")
        }
        return lines.map { $0 + "\n" }.joined()
    }
}

extension PurgeHold {
    fileprivate var owner: String {
        switch kind {
        case .reader: "a replica connected to \(name)"
        case .member: "the node \(name), which is lagging"
        case .archive: "the archive, which is not yet known to have these segments"
        case .backup: "the verified backup \(name.onOneLine)"
        case .recovery: "the running command \(name.onOneLine)"
        default: "the \(kind) \(name.onOneLine)"
        }
    }
}
