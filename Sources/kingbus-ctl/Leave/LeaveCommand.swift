import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import Terminal

struct LeaveCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract: "Gives all MySQL servers back: they replicate from the primary again, and no commit waits for the cluster.",
        discussion: """
            Change your load balancers first: the nodes' health checks refuse a server that has left.

            One replica after the other gets the primary as its source. A replica that cannot log in there goes back to the nodes, and the \
            command ends. Each server gets the variables, saved settings and plugins that it had before Kingbus. The cluster then only \
            listens, and you can stop its nodes. If the command is interrupted, run it again; kingbus-ctl apply takes the servers over again.

            The password of --replica-user is taken from --replica-password-file, else from the environment (KINGBUS_REPLICA_PASSWORD), or \
            the command asks for it.

            EXAMPLES
              kingbus-ctl -c shop leave --replica-user repl --replica-password-file repl.txt
              kingbus-ctl -c shop leave --print > leave.sql
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Option(
        help: ArgumentHelp(
            "The user that replicas log in as at the primary. (default: the one of each replica before Kingbus)", valueName: "user"))
    var replicaUser: String?

    @Option(help: ArgumentHelp("A file with the password of that user.", valueName: "file"))
    var replicaPasswordFile: String?

    @Flag(name: .customLong("print"), help: "Change nothing, and print the SQL for each server. If no node answers, it prints general SQL.")
    var printsSQL = false

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let dialogue = connection.dialogue(with: confirmation)
        guard !printsSQL else {
            dialogue.write(try await LeaveScript.text(client, replicaUser: replicaUser))
            return .success
        }
        let job = try await LeaveJob(client, replicaUser: replicaUser) { () throws(ToolError) in
            try ReplicaLoginOptions.password(
                file: replicaPasswordFile, prompt: "Password of \(replicaUser ?? "the replicas' user") at the primary: ")
        }
        try await job.run(in: dialogue)
        return .success
    }
}
