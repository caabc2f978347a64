import ArgumentParser
import Common
import Glibc
import Terminal
import ToolArguments

struct KingbusCtl: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kingbus-ctl",
        abstract: "Monitor and manage a Kingbus cluster over its HTTP API.",
        discussion: """
            Select a cluster with -c NAME; init and apply register the name on this host. Alternatively, specify the nodes' addresses \
            with --admin, in KINGBUS_ADMIN, or in ~/.config/kingbus/ctl.yaml. Any node forwards changes to the leader.

            EXAMPLES
              kingbus-ctl init shop --nodes kb1,kb2,kb3
              kingbus-ctl apply shop/shop.yaml
              kingbus-ctl -c shop status
              kingbus-ctl -c shop switchover --to db2
              kingbus-ctl -c shop servers add db4 mysql://kingbus@db4 --clone --login root
              kingbus-ctl -c shop restore shop.coupons --backup sunday.sql.zst --into mysql://admin@db1:3306

            EXIT CODES
              0 success, 1 failure, 2 degraded (status, verify, doctor) or pending changes (apply --dry-run), 64 usage error, 69 no node responds, 75 timed out, 77 permission denied
            """,
        version: kingbusVersion,
        subcommands: [
            InitCommand.self, ApplyCommand.self, StatusCommand.self, SwitchoverCommand.self, FailoverCommand.self, BypassCommand.self,
            ServersCommand.self, ProxyCommand.self, LeaveCommand.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Monitoring",
                subcommands: [TopCommand.self, HistoryCommand.self, PrimaryCommand.self, ReplicasCommand.self, WaitCommand.self]),
            CommandGroup(
                name: "Server and replication",
                subcommands: [
                    MaintenanceCommand.self, DoctorCommand.self, AttachCommand.self, UpstreamCommand.self, UsersCommand.self,
                    RotateCommand.self, ConsumersCommand.self,
                ]),
            CommandGroup(
                name: "Data recovery", subcommands: [RestoreCommand.self, PitrCommand.self, LocateCommand.self]),
            CommandGroup(
                name: "Node and log",
                subcommands: [
                    ExportCommand.self, MembersCommand.self, LeaderCommand.self, RetentionCommand.self, PurgeCommand.self,
                    SegmentsCommand.self, VerifyCommand.self, ArchiveCommand.self, BackupCommand.self, RecoverCommand.self,
                ]),
        ]
    )
}

@main
enum Main {
    static func main() async {
        reportCrashes(of: "kingbus-ctl")
        signal(SIGPIPE, SIG_IGN)
        let arguments = Array(CommandLine.arguments.dropFirst())
        hidePasswordsInArguments(CommandLine.unsafeArgv, count: Int(CommandLine.argc))
        let typed = TypedCommand(arguments)
        do {
            var command = try typed.parsed()
            typed.showElapsedTime(of: command)
            try await command.perform()
        } catch { typed.end(with: error) }
    }
}
