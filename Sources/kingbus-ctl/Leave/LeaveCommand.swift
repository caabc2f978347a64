import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct LeaveCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract: "Detach all MySQL servers from Kingbus and return them to native replication.",
        discussion: """
            Reconfigure your load balancers first: the nodes' health checks fail for a detached server.

            The replicas are repointed to the primary one at a time. If a replica cannot log in to the primary, it is pointed back to the \
            nodes and the command exits. Each server's variables, persisted settings and plugins are restored to their state before \
            Kingbus. Commits then no longer wait for the cluster, which only reads the binlog, and you can stop the nodes. If the command \
            is interrupted, run it again. To put the servers under Kingbus again, run kingbus-ctl apply.

            The password of --replica-user is read from --replica-password-file, then from KINGBUS_REPLICA_PASSWORD; otherwise the command \
            prompts for it.

            EXAMPLES
              kingbus-ctl -c shop leave --replica-user repl --replica-password-file repl.txt
              kingbus-ctl -c shop leave --print > leave.sql
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Option(
        help: ArgumentHelp(
            "The replication user on the primary. (default: the user that each replica had before Kingbus)", valueName: "user"))
    var replicaUser: String?

    @Option(help: ArgumentHelp("A file with the password of the replication user.", valueName: "file"))
    var replicaPasswordFile: String?

    @Flag(
        name: .customLong("print"),
        help: "Print the SQL for each server without changing anything. If no node responds, print generic SQL.")
    var printsSQL = false

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let dialogue = connection.dialogue(with: confirmation)
        guard !printsSQL else {
            dialogue.write(try await LeaveScript.text(client, replicaUser: replicaUser))
            return .success
        }
        let job = try await LeaveJob(client, replicaUser: replicaUser) { () throws(ToolError) in
            try ReplicaLoginOptions.password(
                file: replicaPasswordFile, prompt: "Password of \(replicaUser ?? "the replication user") on the primary: ")
        }
        try await job.run(in: dialogue)
        return .success
    }
}
