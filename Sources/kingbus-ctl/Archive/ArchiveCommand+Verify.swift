import ArgumentParser
import BinlogInput
import ClusterAPI
import ClusterSetup
import Common
import Job

extension ArchiveCommand {
    struct Verify: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Verify the archive and list all gaps with their GTIDs.",
            discussion: """
                With a URL, the command reads all data itself and requires no running cluster. It also verifies that the archive starts at \
                the position that its cluster last recorded. Without a URL, the leader checks the object names and metadata now, and \
                uploads missing or damaged segments again if the nodes still have them. The list then also includes corruption that the \
                leader found earlier.

                EXAMPLES
                  kingbus-ctl archive verify
                  kingbus-ctl archive verify s3://logs/shop --key-file archive.key --quick

                EXIT CODES
                  0 the archive has no gaps, or only accepted gaps, 65 the archive has a gap
                """
        )

        @Argument(help: ArgumentHelp("The archive: s3://BUCKET/PREFIX or file:///DIRECTORY. (default: the cluster's)", valueName: "url"))
        var url: String?

        @Flag(help: "With a URL, read only the beginning and the metadata at the end of each complete segment.")
        var quick = false

        @OptionGroup var access: ArchiveOptions
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            guard let url else {
                guard !access.isGiven else { throw ValidationError("The options for reading an archive require an archive URL") }
                return
            }
            _ = try access.url(url)
        }

        func run() async throws {
            guard let url else { return try await runWithCluster() }
            do throws(ToolError) {
                try await blocking { [self] () throws(ToolError) in
                    let store = try connection.completed(access).store(at: url)
                    try report(try ArchiveVerification(store, isQuick: quick) { total in connection.meter("verifying", of: total()) })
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
            throw ToolError(.damaged, count > 0 ? "the archive has \(Wording.count(count, "gap", "gaps"))" : "the archive is damaged")
        }
    }

    struct Accept: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Accept the loss of the transactions in an archive gap, and clear its alert.",
            discussion: """
                Nothing is deleted. Binlog clients still stop at the gap, so a backup taken before the gap cannot be rolled forward across \
                it. If the objects reappear, the gap is closed within a day.

                EXAMPLES
                  kingbus-ctl archive accept 4711
                """
        )

        @Argument(help: ArgumentHelp("The number of the gap's first log entry, from archive verify or the alert.", valueName: "entry"))
        var firstIndex: UInt64

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let holes = try await client.call(API.archive).holes ?? []
            let lacking = holes.first { $0.firstIndex == firstIndex }?.gtidSet.map(Wording.set) ?? "the transactions"
            let change =
                "Accepts the loss of \(lacking) in the gap at log entry \(firstIndex); "
                + "the nodes no longer retain them for the archive"
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            return try printArchive(try await client.request(API.acceptArchiveHole, ArchiveAcceptance(firstIndex: firstIndex)))
        }
    }
}
