import Common
import Glibc
import MySQLWire
import Terminal

/// The user and the password for a server, from all the places that MySQL's own tools read.
///
///     let credentials = try Credentials(for: url, passwordFile: passwordFile)
///     if let warning = credentials.warning { logLine(warning) }
///     let connection = try MySQLConnection(to: credentials.url, password: credentials.password)
///
/// The password comes from the first of these that has one: `--password-file`, the URL, `MYSQL_PWD`, `KINGBUS_UPSTREAM_PASSWORD`,
/// `~/.my.cnf`, the terminal. The user comes from the URL, or from `~/.my.cnf`.
package struct Credentials: Sendable {
    /// The URL with a user, and without a password.
    package var url: MySQLURL
    /// Nil for none.
    package var password: SecretBytes?
    /// A warning for the user.
    package var warning: String?

    /// - Parameters:
    ///   - passwordFile: the value of `--password-file`.
    ///   - asks: whether the user may be asked.
    /// - Throws: ``ClientError`` with the code `refused` if a login cannot be tried.
    package init(for url: MySQLURL, passwordFile: String? = nil, asks: Bool = true) throws(ClientError) {
        let home = getenv("HOME").map { String(cString: $0) }
        let variable = getenv("MYSQL_PWD") ?? getenv("KINGBUS_UPSTREAM_PASSWORD")
        try self.init(
            for: url, passwordFile: passwordFile, variable: variable.map { SecretBytes(Array(String(cString: $0).utf8)) },
            optionFile: home.flatMap { OptionFile(path: $0 + "/.my.cnf", home: $0) }, ask: asks ? PasswordInput.ask : { _ in nil })
    }

    init(
        for url: MySQLURL, passwordFile: String?, variable: SecretBytes?, optionFile: OptionFile?, ask: (String) -> SecretBytes?
    ) throws(ClientError) {
        self.url = url
        self.url.password = nil
        let endpoint = HostPort(host: url.host, port: url.port).description
        if url.user.isEmpty {
            guard let user = optionFile?.user, !user.isEmpty else {
                throw ClientError(
                    .refused(.accessDenied), at: endpoint,
                    (["no user name was specified"] + (optionFile?.problems ?? [])).joined(separator: "; "),
                    hint: "use mysql://user@host:port, or set user=… under [client] in ~/.my.cnf")
            }
            self.url.user = user
        }
        if let passwordFile {
            do { password = try PasswordInput.read(file: passwordFile) } catch {
                throw ClientError(.unsupported, at: endpoint, "--password-file \(error)")
            }
        } else if let password = url.password {
            self.password = SecretBytes(Array(password.utf8))
            warning = "a password in a URL can be seen by others; use --password-file, MYSQL_PWD or ~/.my.cnf"
        } else if let variable {
            password = variable
        } else {
            let isOwn = optionFile?.user ?? self.url.user == self.url.user
            password = (isOwn ? optionFile?.password : nil) ?? ask("Password for \(self.url.user) at \(endpoint): ")
            // Otherwise the user only sees that the server denies the access.
            var problems = optionFile?.problems ?? []
            if password == nil, let optionFile {
                if optionFile.password != nil {
                    problems.append("the password in ~/.my.cnf is not used, because it is for the user \(optionFile.user ?? "")".onOneLine)
                } else if let group = optionFile.otherGroup {
                    problems.append("the password under [\(group)] in ~/.my.cnf is not used; put it under [client]")
                }
            }
            if !problems.isEmpty { warning = problems.joined(separator: "; ") }
        }
    }
}
