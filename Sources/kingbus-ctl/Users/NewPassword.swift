import ArgumentParser
import ClusterAPI
import Common
import MySQLClient
import Terminal

/// The new password of a user: from a file, or typed twice.
struct NewPassword: ParsableArguments {
    private static let minLength = 12

    @Option(help: ArgumentHelp("A file with the password on its first line (default: prompt).", valueName: "file"))
    var passwordFile: String?

    /// - Parameter warn: gets the reason if only other clients than MySQL's replicas can use the password.
    func read(for user: String, warn: (String) -> Void) throws(ToolError) -> String {
        let password = if let passwordFile { try SecretFile.read(passwordFile) } else { try typed(for: user) }
        // A password that is not UTF-8 would be stored with other characters.
        guard !password.contains("\u{fffd}") else { throw ToolError(.usage, "the password is not valid UTF-8") }
        ReplicaPassword.objection(toByteCount: password.utf8.count).map(warn)
        if password.count < Self.minLength {
            warn("a password with fewer than \(Self.minLength) characters can be guessed, and this user can read every row in the binlog")
        }
        return password
    }

    private func typed(for user: String) throws(ToolError) -> String {
        guard let first = PasswordInput.ask("New password of \(user): "), !first.isEmpty else {
            throw ToolError(.usage, "no password was given", hint: "specify a file with --password-file")
        }
        guard PasswordInput.ask("Repeat the password: ") == first else { throw ToolError(.usage, "the passwords do not match") }
        return first.withBytes { String(decoding: $0, as: UTF8.self) }
    }
}
