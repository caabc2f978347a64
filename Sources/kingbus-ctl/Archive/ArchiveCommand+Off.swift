import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

extension ArchiveCommand {
    struct Off: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Disable the archive without deleting any objects.",
            discussion: """
                The cluster stops writing and reading the archive, and discards its URL, credentials and keys. Replicas can then fetch \
                only the binlog on the nodes. The nodes purge their logs according to the retention settings alone, including segments \
                that are not archived yet. The command-line tools can still read the objects. A copy created with recover --detached \
                rejects this command.
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let archive = try await client.call(API.archive)
            let change =
                "Stops using \(archive.url ?? "the archive"); replicas can then no longer fetch transactions that exist only there"
                + (archive.keys > 0 ? ", and the cluster discards the archive's decryption keys" : "")
                + (archive.state == .off || archive.pendingBytes == 0
                    ? ""
                    : ". The nodes may immediately purge unarchived data\(archive.pendingBytes.map { ": \(ByteAmount.text($0))" } ?? "")")
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            return try printArchive(try await client.changeArchive(API.turnArchiveOff, NoParameters()))
        }
    }

    struct Resume: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Resume a paused archive in a new timeline.",
            discussion: """
                Archiving is paused after a cluster without registered servers is recovered, or if the cluster finds objects written by \
                another cluster. Run this command only on the cluster that continues the history, never on a test copy. The command first \
                monitors the archive for three upload intervals to detect another writer. It fails if the archive contains transactions \
                that the cluster is missing.

                EXAMPLES
                  kingbus-ctl archive resume
                  kingbus-ctl archive resume --force
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Flag(
            help:
                """
                Resume even if another cluster is writing to the archive, or the archive has transactions that this cluster is missing. If \
                the archive no longer exists, start over from the nodes' log. Prompts for confirmation.
                """
        )
        var force = false

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            if force || confirmation.dryRun {
                let hidden = try await client.hiddenTransactions(
                    API.resumeArchive, ArchiveResumption(force: force, dryRun: true), connection.dialogue(with: confirmation))
                let change =
                    "Starts a new archive timeline"
                    + (force ? "; any other cluster writing there will pause, and segments now missing from the store are forgotten" : "")
                    + (hidden.map { "; \($0)" } ?? "")
                guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            }
            return try printArchive(try await client.changeArchive(API.resumeArchive, ArchiveResumption(force: force)))
        }
    }
}
