import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct RetentionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retention",
        abstract: "Shows or changes how much of the log the cluster keeps, and for how long.",
        subcommands: [Show.self, Set.self]
    )

    struct Show: CtlCommand {
        static let configuration = CommandConfiguration(abstract: "Shows how much of the log the cluster keeps, and for how long.")

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.retention)
            try print(answer) { () throws(ToolError) in try answer.decoded().text }
            return .success
        }
    }

    struct Set: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Sets how much of the log the cluster keeps, and for how long.",
            discussion: """
                The cluster then purges whole segments by itself as soon as they exceed one of the limits and no reader needs them. If some \
                segments exceed the new limits already, the command asks first.

                EXAMPLES
                  kingbus-ctl retention set --retain-bytes 200GiB --retain-age 14d
                  kingbus-ctl retention set --retain-age none
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Option(
            help: ArgumentHelp("Purge while the log is larger than this, as 200GiB; or none.", valueName: "bytes"),
            transform: { try Limit(typed: $0, amount: ByteAmount.init(typed:)) })
        var retainBytes: Limit<ByteAmount>?

        @Option(
            help: ArgumentHelp("Purge what arrived longer ago than this, as 12h or 14d; or none.", valueName: "time"),
            transform: { try Limit(typed: $0, amount: AgeAmount.init(typed:)) })
        var retainAge: Limit<AgeAmount>?

        @Option(
            help: ArgumentHelp("Begin a new log file after this size, as 256MiB. The log is purged in whole files.", valueName: "bytes"),
            transform: ByteAmount.init(typed:))
        var segmentSize: ByteAmount?

        func validate() throws {
            guard retainBytes != nil || retainAge != nil || segmentSize != nil else {
                throw ValidationError("Give at least one of --retain-bytes, --retain-age and --segment-size")
            }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            if let warning = retainBytes?.amount?.warning(asLimit: "--retain-bytes") { warn(warning) }
            let change = RetentionChange(retainBytes: retainBytes, retainAge: retainAge, segmentSize: segmentSize)
            if let most = try await change.largestPurge(client) {
                let purge = "Purges \(most.summary) on all nodes now, and more as the log grows"
                guard try connection.dialogue(with: confirmation).allows(purge) else { return .success }
            } else if confirmation.dryRun {
                _ = try connection.dialogue(with: confirmation).allows("Sets the limits; nothing exceeds them now")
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
        var table = Table(["size", retainBytes.map { "at most \(Wording.bytes($0))" } ?? "no limit"])
        table.add(["age", retainAge.map { "at most \(Wording.age($0))" } ?? "no limit"])
        if let segmentSize { table.add(["files", "a new one after \(Wording.bytes(segmentSize))"]) }
        return table.text
    }
}
