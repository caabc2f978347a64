import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

extension ArchiveCommand {
    struct Off: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stops writing and reading the archive. No object is deleted.",
            discussion: """
                The cluster forgets the archive's address, credentials and keys. Replicas can then get only what the nodes have, and the \
                nodes purge their logs by the retention settings alone, also what is not archived yet. The tools can still read the \
                objects. A detached copy refuses.
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let archive = try await client.call(API.archive)
            let change =
                "Stops using \(archive.url ?? "the archive"); replicas can then no longer get what only the archive has"
                + (archive.keys > 0 ? ", and the cluster forgets the keys that decrypt it" : "")
                + (archive.state == .off || archive.pendingBytes == 0
                    ? ""
                    : ". The nodes may purge at once what is not archived yet\(archive.pendingBytes.map { ": \(Wording.bytes($0))" } ?? "")")
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            return try printArchive(try await client.changeArchive(API.turnArchiveOff, NoParameters()))
        }
    }

    struct Resume: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Lets a cluster whose archive is paused write to it again, in a new timeline.",
            discussion: """
                A cluster pauses if it was recovered, or if it finds objects of another cluster. Run this command only for the cluster \
                that continues the history, never for a copy that you made for a test. The command first watches for three intervals \
                whether another cluster writes to the archive. It refuses if the archive has transactions that the cluster lacks.

                EXAMPLES
                  kingbus-ctl archive resume
                  kingbus-ctl archive resume --force
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Flag(
            help:
                "Resume even if another cluster writes to the archive, or it has transactions that this one lacks. If the archive is gone, begin again from the nodes' log. Asks first."
        )
        var force = false

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            if force || confirmation.dryRun {
                let hidden = try await client.hiddenTransactions(
                    API.resumeArchive, ArchiveResumption(force: force, dryRun: true), connection.dialogue(with: confirmation))
                let change =
                    "Begins a new timeline of the archive"
                    + (force ? "; another cluster that writes there pauses, and segments that the store lacks now are forgotten" : "")
                    + (hidden.map { "; \($0)" } ?? "")
                guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            }
            return try printArchive(try await client.changeArchive(API.resumeArchive, ArchiveResumption(force: force)))
        }
    }
}
