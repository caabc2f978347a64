import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct RotateCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate",
        abstract: "Rotate the passwords that the cluster manages, without interrupting writes.",
        discussion: """
            The argument 'servers' selects the password of the Kingbus account on the MySQL servers. The command writes the new password \
            to the cluster's password-file, and to that of each server. The old password stays valid until all servers have the new one.

            The argument 'replicas' selects the password that the registered servers use to log in to the nodes. Every backup or clone of \
            a server's data directory contains that password.

            For other users, see users passwd. For the tokens, the CA and the secret, see init --renew.

            EXAMPLES
              kingbus-ctl -c shop rotate
              kingbus-ctl -c shop rotate replicas --yes

            EXIT CODES
              0 the old passwords no longer work, 2 a server is unreachable or delayed: run the command again later; or a file does not have the new password
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Argument(help: ArgumentHelp("The passwords to change. (default: both)", valueName: "password"))
    var passwords: [RotateJob.Password] = []

    @Option(
        help: ArgumentHelp(
            "The file to write the Kingbus account's new password to. (default: the cluster's password-file)", valueName: "file"))
    var passwordFile: String?

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let access = try ClusterAccess(connection)
        let job = try await RotateJob(
            passwords.isEmpty ? RotateJob.Password.allCases : passwords, file: passwordFile ?? access.passwordFile,
            listed: ClusterFile(describing: access, connection)?.passwordFiles ?? [],
            cluster: connection.cluster, replicaPasswordFile: access.replicaPasswordFile, client)
        return try await job.run(in: connection.dialogue(with: confirmation)) == false ? .degraded : .success
    }
}

extension RotateJob.Password: ExpressibleByArgument {}
