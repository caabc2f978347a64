import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct RetentionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retention",
        abstract: "Show or change the size and age limits of the cluster log.",
        subcommands: [Show.self, Set.self]
    )

    struct Show: CtlCommand {
        static let configuration = CommandConfiguration(abstract: "Show the size and age limits of the cluster log.")

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.retention)
            try print(answer) { () throws(ToolError) in try answer.decoded().text }
            return .success
        }
    }

    struct Set: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Set the size and age limits of the cluster log.",
            discussion: """
                The cluster automatically purges whole segments as soon as they exceed one of the limits and no binlog client needs them. \
                If some segments already exceed the new limits, the command prompts for confirmation.

                EXAMPLES
                  kingbus-ctl retention set --retain-bytes 200GiB --retain-age 14d
                  kingbus-ctl retention set --retain-age none
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Option(
            help: ArgumentHelp("Purge while the log exceeds this size, such as 200GiB; or none.", valueName: "bytes"),
            transform: { try Limit(typed: $0, amount: ByteAmount.init(typed:)) })
        var retainBytes: Limit<ByteAmount>?

        @Option(
            help: ArgumentHelp("Purge segments older than this, such as 12h or 14d; or none.", valueName: "time"),
            transform: { try Limit(typed: $0, amount: AgeAmount.init(typed:)) })
        var retainAge: Limit<AgeAmount>?

        @Option(
            help: ArgumentHelp(
                "Start a new segment at this size, such as 256MiB. The log is purged in whole segments.", valueName: "bytes"),
            transform: ByteAmount.init(typed:))
        var segmentSize: ByteAmount?

        func validate() throws {
            guard retainBytes != nil || retainAge != nil || segmentSize != nil else {
                throw ValidationError("Specify at least one of --retain-bytes, --retain-age and --segment-size")
            }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            if let warning = retainBytes?.amount?.warning(asLimit: "--retain-bytes") { warn(warning) }
            let change = RetentionChange(retainBytes: retainBytes, retainAge: retainAge, segmentSize: segmentSize)
            if let most = try await change.largestPurge(client) {
                let purge = "Purges \(most.summary) on all nodes now, and more as the log grows"
                guard try connection.dialogue(with: confirmation).allows(purge) else { return .success }
            } else if confirmation.dryRun {
                _ = try connection.dialogue(with: confirmation).allows("Sets the limits; nothing currently exceeds them")
                return .success
            }
            let answer = try await client.request(API.setRetention, change)
            try print(answer) { () throws(ToolError) in try answer.decoded().text }
            return .success
        }
    }
}

extension RetentionAnswer {
    var text: String {
        var table = Table(["size", retainBytes.map { "at most \(ByteAmount.text($0))" } ?? "no limit"])
        table.add(["age", retainAge.map { "at most \(Wording.age($0))" } ?? "no limit"])
        if let segmentSize { table.add(["files", "rotated after \(ByteAmount.text(segmentSize))"]) }
        return table.text
    }
}
