import ArgumentParser
import ClusterAPI
import Common
import LogFormat

struct MaintenanceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "maintenance",
        abstract: "Temporarily suspend automatic actions on one MySQL server or on all of them.",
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
            abstract: "Start maintenance, or change its end time.",
            discussion: """
                With a server name, Kingbus makes no changes to that server and does not select it for promotion. Only alerts about writes \
                stay active for the server, and load balancers send it no read connections. If the server is the primary, there is no \
                automatic failover. During maintenance, a replica installed from Debian's package starts with read_only instead of \
                super_read_only, so that the package can be upgraded.

                Without a server name, Kingbus makes no changes to any server and performs no automatic failover. A primary that restarts \
                stays read-only. The cluster still stores and acknowledges commits, and kingbus-ctl switchover and kingbus-ctl failover \
                still work.

                In both cases, a task that is already running on a server is completed, and the clients of a replaced primary are \
                disconnected. Maintenance started by another operator can only be extended.

                EXAMPLES
                  kingbus-ctl maintenance on db2 --for 2h --reason "new disk"
                  kingbus-ctl maintenance on --for 30m --reason "work on the network"
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The server. (default: the whole cluster)")
        var name: String?

        @Option(
            name: .customLong("for"),
            help: ArgumentHelp("End maintenance automatically after this time, such as 30m or 2h; at most 7d.", valueName: "time"),
            transform: AgeAmount.init(typed:))
        var duration: AgeAmount

        @Option(help: ArgumentHelp("The reason, shown in status and history.", valueName: "text"))
        var reason: String

        func validate() throws {
            guard (1...Maintenance.maxSeconds).contains(duration.seconds) else { throw ValidationError("--for must be from 1s to 7d") }
            guard reason.utf8.count <= Maintenance.maxReasonBytes, reason.contains(where: { !$0.isWhitespace }) else {
                throw ValidationError("--reason must be 1 to \(Maintenance.maxReasonBytes) bytes")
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
            abstract: "End maintenance.",
            discussion: """
                Without a server name, the command ends cluster-wide maintenance, but not the maintenance of individual servers.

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
        static let configuration = CommandConfiguration(abstract: "Show what is in maintenance, and until when.")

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
