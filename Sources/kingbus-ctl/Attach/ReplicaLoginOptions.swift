import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import DataRecovery
import Job
import MySQLClient
import Terminal

/// Options of commands that let a MySQL server log in at the nodes.
struct ReplicaLoginOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The replication user that the server uses to log in to the Kingbus nodes.", valueName: "user"))
    var replicaUser = ClusterAccess.replicaUser

    @Option(help: ArgumentHelp("A file with the password of --replica-user.", valueName: "file"))
    var replicaPasswordFile: String?

    /// The password from the file, else from the environment, else from the file that is known for the cluster, else from the terminal; empty if
    /// there is none.
    ///
    /// - Throws: also if a MySQL replica cannot use it.
    func password(at connection: ConnectionOptions, environment: Environment = Environment()) throws(ToolError) -> String {
        var file = replicaPasswordFile
        if file == nil, replicaUser == ClusterAccess.replicaUser, environment["KINGBUS_REPLICA_PASSWORD"] == nil {
            file = try ClusterAccess(connection, environment: environment).replicaPasswordFile
        }
        return try Self.password(
            file: file, prompt: "Password of \(replicaUser) on the Kingbus nodes: ",
            hint: "set a shorter password: kingbus-ctl users passwd \(replicaUser)")
    }

    /// The user, with its ``password(at:environment:)``.
    func account(at connection: ConnectionOptions) throws(ToolError) -> LogSource.Login { (replicaUser, try password(at: connection)) }

    /// The password of any user.
    ///
    /// - Parameter hint: for a password that is too long.
    static func password(file: String?, prompt: String, hint: String? = nil) throws(ToolError) -> String {
        let password =
            try file.map(SecretFile.read) ?? Environment()["KINGBUS_REPLICA_PASSWORD"]
            ?? PasswordInput.ask(prompt)?.withBytes { String(decoding: $0, as: UTF8.self) } ?? ""
        if let objection = ReplicaPassword.objection(toByteCount: password.utf8.count) {
            throw ToolError(.failure, objection, hint: hint)
        }
        return password
    }
}
