import ArgumentParser
import ClusterAPI
import Common
import MySQLClient
import Terminal

/// The new password of a user: from a file, or typed twice.
struct NewPassword: ParsableArguments {
    private static let minLength = 12

    @Option(help: ArgumentHelp("A file with the password in its first line (default: ask for it).", valueName: "file"))
    var passwordFile: String?

    /// - Parameter warn: gets the reason if only other clients than MySQL's replicas can use the password.
    func read(for user: String, warn: (String) -> Void) throws(ToolError) -> String {
        let password = if let passwordFile { try SecretFile.read(passwordFile) } else { try typed(for: user) }
        // A password that is not UTF-8 would be stored with other characters.
        guard !password.contains("\u{fffd}") else { throw ToolError(.usage, "the password is not valid UTF-8") }
        ReplicaPassword.objection(toByteCount: password.utf8.count).map(warn)
        if password.count < Self.minLength {
            warn("a password with fewer than \(Self.minLength) characters can be guessed, and this one reads all rows")
        }
        return password
    }

    private func typed(for user: String) throws(ToolError) -> String {
        guard let first = PasswordInput.ask("New password of \(user): "), !first.isEmpty else {
            throw ToolError(.usage, "no password is given", hint: "name a file with --password-file")
        }
        guard PasswordInput.ask("The same again: ") == first else { throw ToolError(.usage, "the two passwords differ") }
        return first.withBytes { String(decoding: $0, as: UTF8.self) }
    }
}
