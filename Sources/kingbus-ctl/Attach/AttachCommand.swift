import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import MySQLClient
import MySQLWire
import Terminal

struct AttachCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "attach",
        abstract: "Checks whether a MySQL server can replicate from the cluster, and prints or runs the statements that attach it.",
        discussion: """
            Log in to the server as an administrator. The server must have a copy of the primary's data, and no transactions of its own. The \
            cluster must still have everything that the server lacks. If the server replicates from another one now, it replicates from the \
            cluster afterwards.

            Without --run, nothing is changed, and the printed statements have … for the password. With --run, the command asks on \
            a terminal, runs them, and waits until the server replicates.

            The server needs a server_id of its own, and must not have named replication channels. If a statement fails, replication that ran \
            before is started again.

            If the server is the primary among the registered servers, it only gets the settings for replication. Kingbus uses them when \
            another server is the primary.

            The administrator's password is taken from the same places as for upstream set. With --run, the password of --replica-user is \
            taken from --replica-password-file, else from the environment (KINGBUS_REPLICA_PASSWORD), or the command asks for it.

            EXAMPLES
              kingbus-ctl attach mysql://root@db5:3306
              kingbus-ctl attach mysql://root@db5:3306 --run --replica-password-file down.txt

            EXIT CODES
              0 success, 1 the server cannot replicate from the cluster, 69 the server or the cluster cannot be reached, 75 timed out, \
            77 a login is refused
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var server: ServerOptions

    @Flag(name: .customLong("run"), help: "Run the statements, and wait until the server replicates.")
    var isRun = false

    @Flag(help: "Print the statements, and change nothing, even with --run.")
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
