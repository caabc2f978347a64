import ArgumentParser
import BinlogInput
import ClusterAPI
import ClusterSetup
import Common
import Job

extension ArchiveCommand {
    struct Verify: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Checks the archive, and lists all its holes with their GTIDs.",
            discussion: """
                With a URL, this command reads every byte itself, and needs no cluster. It also checks that the archive begins where its \
                cluster has last recorded. Without a URL, the leader checks the names and trailers now, and repairs what it can. The list \
                then also has the damage that it has found earlier.

                EXAMPLES
                  kingbus-ctl archive verify
                  kingbus-ctl archive verify s3://logs/shop --key-file archive.key --quick

                EXIT CODES
                  0 the archive has no hole, or only accepted ones, 65 it has a hole
                """
        )

        @Argument(help: ArgumentHelp("The archive: s3://BUCKET/PREFIX or file:///FOLDER. (default: the cluster's)", valueName: "url"))
        var url: String?

        @Flag(help: "With a URL, read only the beginning and the trailer of each closed segment.")
        var quick = false

        @OptionGroup var access: ArchiveOptions
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            guard let url else {
                guard !access.isGiven else { throw ValidationError("The options for reading an archive need its URL") }
                return
            }
            _ = try access.url(url)
        }

        func run() async throws {
            guard let url else { return try await runWithCluster() }
            do throws(ToolError) {
                try await blocking { [self] () throws(ToolError) in
                    let verification: ArchiveVerification
                    verification = try ArchiveVerification(try access.store(at: url), isQuick: quick)
                    try report(verification)
                }
            } catch {
                error.report(as: connection.output)
                throw ExitCode(error.code.exitCode)
            }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.changeArchive(API.verifyArchive, NoParameters())
            try report(ArchiveVerification(try answer.decoded()))
            return .success
        }

        private func report(_ verification: ArchiveVerification) throws(ToolError) {
            try print(result: verification) { verification.text }
            let count = UInt64(verification.holes.count { !$0.accepted })
            guard count > 0 || !verification.problems.isEmpty else { return }
            throw ToolError(.damaged, count > 0 ? "the archive has \(Wording.count(count, "hole", "holes"))" : "the archive is damaged")
        }
    }

    struct Accept: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Gives up the transactions of one hole in the archive, and ends its alert.",
            discussion: """
                Nothing is deleted. Readers still end at the hole, so a backup from before it cannot be rolled forward across it. If the \
                objects come back, the hole is closed within a day.

                EXAMPLES
                  kingbus-ctl archive accept 4711
                """
        )

        @Argument(help: ArgumentHelp("The hole's first entry, as archive verify and the alert print it.", valueName: "entry"))
        var firstIndex: UInt64

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let holes = try await client.call(API.archive).holes ?? []
            let lacking = holes.first { $0.firstIndex == firstIndex }?.gtidSet.map(Wording.set) ?? "the transactions"
            let change = "Gives up \(lacking) in the hole at entry \(firstIndex); the nodes no longer keep them for the archive"
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            return try printArchive(try await client.request(API.acceptArchiveHole, ArchiveAcceptance(firstIndex: firstIndex)))
        }
    }
}
