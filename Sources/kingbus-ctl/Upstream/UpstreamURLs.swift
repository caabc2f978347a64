import ClusterAPI
import Common
import Glibc
import MySQLWire
import Terminal

/// The servers that `upstream set` or `upstream switch` names, checked, and separated from the password that a URL may contain.
struct UpstreamURLs: Hashable {
    /// Without passwords.
    private(set) var urls: [String] = []
    private(set) var password: String?

    init(parsing texts: [String]) throws(ToolError) {
        for text in texts {
            guard !text.hasPrefix("-") else {
                throw ToolError(.usage, "unknown option", hint: "see kingbus-ctl upstream --help")
            }
            let url: MySQLURL
            // The error does not repeat the text, which may contain a password.
            do { url = try MySQLURL(parsing: text) } catch { throw ToolError(.usage, error.reason) }
            guard !url.user.isEmpty else {
                throw ToolError(.usage, "\(url.withoutPassword) has no user", hint: "use the form mysql://user@host:port")
            }
            if let found = url.password {
                guard password == nil || password == found else {
                    throw ToolError(
                        .usage, "the URLs have different passwords",
                        hint: "all servers must accept the same password; specify it with --password-file")
                }
                password = found
            }
            urls.append(url.withoutPassword)
        }
    }

    /// The password for the servers: from a file, the URLs, the environment, or a person. Nil if there is none.
    ///
    /// - Parameter file: the value of `--password-file`.
    func password(file: String?, _ logLevel: LogLevel) throws(ToolError) -> String? {
        if password != nil {
            LogLevel.warning.logLine(
                "other users on this host can see a password in a URL; use --password-file", tool: "kingbus-ctl", threshold: logLevel)
        }
        if let file { return try SecretFile.read(file) }
        if let password { return password }
        for variable in ["KINGBUS_UPSTREAM_PASSWORD", "MYSQL_PWD"] { if let value = getenv(variable) { return String(cString: value) } }
        return PasswordInput.ask("Password of the upstream user: ")?.withBytes { String(decoding: $0, as: UTF8.self) }
    }
}
