import ArgumentParser
import Common
import Job
import MySQLClient
import MySQLWire
import Terminal

/// Options of commands that log in to a MySQL server.
struct ServerOptions: ParsableArguments {
    @Argument(help: ArgumentHelp("The server, as mysql://user@host:port?ssl-mode=required.", valueName: "url"))
    var url: String

    @Option(help: ArgumentHelp("A file with the user's password.", valueName: "file"))
    var passwordFile: String?

    func validate() throws { _ = try parsed() }

    /// The error does not repeat the text, which may contain a password.
    private func parsed() throws(ValidationError) -> MySQLURL {
        do { return try MySQLURL(parsing: url) } catch { throw ValidationError(error.reason) }
    }

    /// Logs in, with the password from the same places as for `upstream set`, or from `~/.my.cnf`.
    func connect(logLevel: LogLevel) throws(ToolError) -> MySQLConnection {
        let url: MySQLURL
        do { url = try parsed() } catch { throw ToolError(.usage, "\(error)") }
        let credentials = try Credentials(url, passwordFile, logLevel: logLevel)
        do { return try MySQLConnection(to: credentials.url, password: credentials.password) } catch { throw ToolError(server: error) }
    }
}

extension Credentials {
    /// Finds the password, and prints the warning.
    init(_ url: MySQLURL, _ passwordFile: String?, logLevel: LogLevel) throws(ToolError) {
        do { try self.init(for: url, passwordFile: passwordFile) } catch { throw ToolError(server: error) }
        if let warning { LogLevel.warning.logLine(warning, tool: "kingbus-ctl", threshold: logLevel) }
    }
}
