import ArgumentParser
import Common
import Glibc
import Terminal
import ToolArguments

struct KingbusCtl: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kingbus-ctl",
        abstract: "Shows and administers a Kingbus cluster over its HTTP API.",
        discussion: """
            Name a cluster with -c; init and apply make it known. Or name its nodes with --admin, in the environment variable KINGBUS_ADMIN, \
            or in the file ~/.config/kingbus/ctl.yaml. Any node passes changes on to the leader.

            EXAMPLES
              kingbus-ctl init shop --nodes kb1,kb2,kb3
              kingbus-ctl apply shop/shop.yaml
              kingbus-ctl -c shop status
              kingbus-ctl -c shop failover --to db2
              kingbus-ctl -c shop servers add db4 mysql://kingbus@db4 --clone --login root
              kingbus-ctl -c shop restore shop.coupons --backup sunday.sql.zst --into mysql://admin@db1:3306

            EXIT CODES
              0 success, 1 failure, 2 degraded (status, verify, doctor) or changes to do (apply --dry-run), 64 wrong usage, 69 no node answers, 75 timed out, 77 not permitted
            """,
        version: kingbusVersion,
        subcommands: [
            InitCommand.self, ApplyCommand.self, StatusCommand.self, FailoverCommand.self, BypassCommand.self, ServersCommand.self,
            ProxyCommand.self, RestoreCommand.self, LeaveCommand.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Watching",
                subcommands: [TopCommand.self, HistoryCommand.self, PrimaryCommand.self, ReplicasCommand.self, WaitCommand.self]),
            CommandGroup(
                name: "Server and reader",
                subcommands: [
                    MaintenanceCommand.self, DoctorCommand.self, AttachCommand.self, UpstreamCommand.self, UsersCommand.self,
                    RotateCommand.self, ConsumersCommand.self,
                ]),
            CommandGroup(
                name: "Recovery",
                subcommands: [PitrCommand.self, LocateCommand.self, ArchiveCommand.self, BackupCommand.self, RecoverCommand.self]),
            CommandGroup(
                name: "Node and log",
                subcommands: [
                    ExportCommand.self, MembersCommand.self, LeaderCommand.self, RetentionCommand.self, PurgeCommand.self,
                    SegmentsCommand.self, VerifyCommand.self,
                ]),
        ]
    )
}

@main
enum Main {
    static func main() async {
        signal(SIGPIPE, SIG_IGN)
        let arguments = Array(CommandLine.arguments.dropFirst())
        hidePasswordsInArguments(CommandLine.unsafeArgv, count: Int(CommandLine.argc))
        let typed = TypedCommand(arguments)
        do {
            var command = try typed.parsed()
            try await command.perform()
        } catch { typed.end(with: error) }
    }
}
