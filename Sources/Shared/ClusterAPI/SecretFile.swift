import Common
import Terminal

/// A file that contains a password or a token. Secrets are never printed.
package enum SecretFile {
    /// The first line of the file.
    package static func read(_ path: String) throws(ToolError) -> String {
        do { return try PasswordInput.read(file: path).withBytes { String(decoding: $0, as: UTF8.self) } } catch {
            throw ToolError(.failure, "\(error)")
        }
    }
}
