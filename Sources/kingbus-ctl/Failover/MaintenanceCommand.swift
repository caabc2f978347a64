import ArgumentParser
import ClusterAPI
import Common
import LogFormat

struct MaintenanceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "maintenance",
        abstract: "Makes Kingbus leave a MySQL server alone for a time, or all of them.",
        discussion: """
            EXAMPLES
              kingbus-ctl maintenance on db2 --for 2h --reason "new disk"
              kingbus-ctl maintenance list
              kingbus-ctl maintenance off db2
            """,
        subcommands: [On.self, Off.self, List.self]
    )

    struct On: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Begins a maintenance, or gives it another end. That of another person can only be extended.",
            discussion: """
                With a name, Kingbus changes nothing at this server, and does not choose it. Only alerts about writes remain. Load \
                balancers send no readers there. If it is the primary, it is not replaced automatically. A replica with Debian's package \
                starts with read_only instead of super_read_only meanwhile, so that the package can be updated.

                Without a name, Kingbus changes nothing at any server and replaces no primary. A primary that restarts stays read-only. The \
                cluster still stores and acknowledges commits, and kingbus-ctl failover works.

                In both cases, a task that has begun at a server is finished, and the clients of a replaced primary are disconnected.

                EXAMPLES
                  kingbus-ctl maintenance on db2 --for 2h --reason "new disk"
                  kingbus-ctl maintenance on --for 30m --reason "work on the network"
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The server. (default: the whole cluster)")
        var name: String?

        @Option(
            name: .customLong("for"), help: ArgumentHelp("It ends by itself after this time, as 30m or 2h; at most 7d.", valueName: "time"),
            transform: AgeAmount.init(typed:))
        var duration: AgeAmount

        @Option(help: ArgumentHelp("Why, for the status and the history.", valueName: "text"))
        var reason: String

        func validate() throws {
            guard (1...Maintenance.maxSeconds).contains(duration.seconds) else { throw ValidationError("--for must be from 1s to 7d") }
            guard reason.utf8.count <= Maintenance.maxReasonBytes, reason.contains(where: { !$0.isWhitespace }) else {
                throw ValidationError("--reason must have 1 to \(Maintenance.maxReasonBytes) bytes")
            }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(
                API.beginMaintenance, MaintenanceRequest(server: name, seconds: duration.seconds, reason: reason))
            try print(answer) { () throws(ToolError) in try answer.decoded().text }
            try answer.decoded().note.map(report)
            return .success
        }
    }

    struct Off: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Ends a maintenance.",
            discussion: """
                Without a name, this ends the maintenance of the cluster, but not those of single servers.

                EXAMPLES
                  kingbus-ctl maintenance off db2
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The server. (default: the whole cluster)")
        var name: String?

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.endMaintenance, MaintenanceEnd(server: name))
            try print(answer) { () throws(ToolError) in try answer.decoded().text }
            return .success
        }
    }

    struct List: CtlCommand {
        static let configuration = CommandConfiguration(abstract: "Shows what is in maintenance, and until when.")

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.maintenance)
            try print(answer) { () throws(ToolError) in try answer.decoded().text }
            return .success
        }
    }
}

extension MaintenanceListAnswer {
    var text: String { maintenance.isEmpty ? "nothing is in maintenance\n" : maintenance.map { $0.line + "\n" }.joined() }
}

extension MaintenanceStatus {
    /// `db2 is in maintenance until 2026-01-31T10:20:30Z (1h59m): new disk; by ann@pc7`.
    var line: String {
        let left = QuantityText.text(seconds: secondsLeft < 600 ? secondsLeft : secondsLeft / 60 * 60)
        return "\(server ?? "the cluster") is in maintenance until \(until) (\(left)): \(reason)\(by.map { "; by \($0)" } ?? "")".onOneLine
    }
}
