import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct ArchiveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "archive",
        abstract: "Manage the archive, a copy of the cluster log in S3 or in a directory.",
        subcommands: [
            Status.self, Set.self, Off.self, Resume.self, Purge.self, Verify.self, Accept.self, List.self, Fetch.self,
        ]
    )

    struct Status: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the archive's contents and lag, and which nodes can reach the store.",
            discussion: """
                EXIT CODES
                  0 archiving is working or disabled, 2 the archive needs attention or has an alert
                """
        )

        /// After `archive set` or an election, a follower knows the state only with the leader's next report.
        private static let reportTime = Duration.seconds(3)

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let deadline = ContinuousClock.now + Self.reportTime
            while true {
                let answer = try await client.request(API.archive)
                let archive = try answer.decoded()
                guard archive.state == .unknown, .now < deadline else {
                    try print(answer) { archive.text.naming(cluster: connection.cluster) }
                    return archive.needsAttention ? .degraded : .success
                }
                try? await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    struct Purge: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete the oldest segments of the archive.",
            discussion: """
                The cluster deletes whole segments, and never the last one. It keeps segments that registered consumers still need, up to \
                each consumer's --hold-bytes. Without --force, it also keeps the segments needed to roll forward a backup that restore \
                --drill has verified. One command deletes fewer than 10000 segments.

                EXAMPLES
                  kingbus-ctl archive purge --keep-age 365d --dry-run
                  kingbus-ctl archive purge --keep-bytes 2TiB --yes
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Option(help: ArgumentHelp("Delete segments whose transactions are all in this set.", valueName: "gtid-set"))
        var to: String?

        @Option(
            help: ArgumentHelp("Delete segments while the archive exceeds this size, such as 2TiB.", valueName: "bytes"),
            transform: ByteAmount.init(typed:))
        var keepBytes: ByteAmount?

        @Option(
            help: ArgumentHelp("Delete segments whose last event was received more than this long ago, such as 365d.", valueName: "time"),
            transform: AgeAmount.init(typed:))
        var keepAge: AgeAmount?

        @Flag(help: "Also delete segments that are needed to roll a verified backup forward.")
        var force: Bool = false

        func validate() throws {
            guard [to != nil, keepBytes != nil, keepAge != nil].count(where: \.self) == 1 else {
                throw ValidationError("Specify one of --to, --keep-bytes and --keep-age")
            }
            if let to { _ = try GTIDSet(typed: to) }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            var request = ArchivePurgeRequest(toGTIDSet: to?.asTypedGTIDSet, keepBytes: keepBytes, keepAge: keepAge, dryRun: true)
            if force { request.force = true }
            let answer = try await client.changeArchive(API.purgeArchive, request)
            let plan = try answer.decoded()
            if confirmation.dryRun || (plan.segments == 0 && StandardStreams.hasTerminal) {
                try print(answer) { plan.text }
                return .success
            }
            let change = "Deletes \(plan.summary) from the archive; replicas can then no longer fetch \(Wording.set(plan.purgedGTIDSet))"
            guard try connection.dialogue(with: confirmation).allows(change + plan.lossOfBackup) else { return .success }
            request.dryRun = false
            request.belowIndex = confirmation.yes ? nil : plan.confirmedLimit
            let done = try await client.changeArchive(API.purgeArchive, request)
            try print(done) { () throws(ToolError) in try done.decoded().text }
            return .success
        }
    }
}

extension CtlCommand {
    /// Prints the answer to a change of the archive.
    func printArchive(_ answer: AdminClient.Reply<ArchiveAnswer>) throws(ToolError) -> CtlOutcome {
        try print(answer) { () throws(ToolError) in try answer.decoded().text }
        return .success
    }
}
