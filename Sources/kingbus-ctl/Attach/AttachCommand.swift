import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct AttachCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "attach",
        abstract: "Configure a MySQL server to replicate from the cluster.",
        discussion: """
            The command checks whether the server can replicate from the cluster, then prints or runs the required statements. Log in to \
            the server as an administrator. The server must have a copy of the primary's data and no errant transactions. The cluster must \
            still have all transactions that the server is missing. If the server currently replicates from another source, it is \
            repointed to the cluster.

            Without --run, nothing is changed, and the printed statements show … in place of the password. With --run, the command prompts \
            for confirmation on a terminal, runs the statements, and waits until the server is replicating.

            The server must have a unique server_id and no named replication channels. If a statement fails, replication that was running \
            before is restarted.

            If the server is the primary among the registered servers, replication is only configured, not started. Kingbus uses this \
            configuration when another server becomes the primary.

            The administrator's password is read from the same sources as for upstream set. With --run, the password of --replica-user is \
            read from --replica-password-file, then from KINGBUS_REPLICA_PASSWORD; otherwise the command prompts for it.

            EXAMPLES
              kingbus-ctl attach mysql://root@db5:3306
              kingbus-ctl attach mysql://root@db5:3306 --run --replica-password-file down.txt

            EXIT CODES
              0 success, 1 the server cannot replicate from the cluster, 69 the server or the cluster is unreachable, 75 timed out, 77 \
            login denied
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var server: ServerOptions

    @Flag(name: .customLong("run"), help: "Run the statements and wait until the server is replicating.")
    var isRun = false

    @Flag(help: "Print the statements without changing anything, even with --run.")
    var dryRun = false

    @Flag(help: "With --run: do not ask for confirmation on a terminal.")
    var yes = false

    @OptionGroup var login: ReplicaLoginOptions

    /// Whether the statements are only printed.
    var isDryRun: Bool { dryRun || !isRun }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        var dialogue = connection.dialogue
        (dialogue.isDryRun, dialogue.isConfirmed) = (isDryRun, yes)
        let mysql = try server.connect(logLevel: connection.logLevel)
        let job = try await AttachJob(mysql, client, user: login.replicaUser, isByHand: !isRun, dialogue: dialogue) {
            () throws(ToolError) in
            try login.password(at: connection)
        }
        try await job.run(in: dialogue)
        return .success
    }
}
