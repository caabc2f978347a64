import Common
import MySQLWire

/// The accounts of a server that depend on an optional authentication plugin, and the plugins that are active there.
///
/// Accounts replicate, but plugins do not. MySQL 8.4 disables `mysql_native_password` by default, and MySQL 9 no longer has it. Such a
/// server starts and replicates as usual, and refuses these accounts with error 1524.
package struct ServerAccounts: Hashable, Sendable {
    /// A row of `mysql.user`.
    package struct Account: Hashable, Sendable {
        package let user: String
        package let host: String
        /// In lower case.
        package let plugin: String

        package init(user: String, host: String, plugin: String) { (self.user, self.host, self.plugin) = (user, host, plugin) }

        /// As in an ALTER USER statement, without control characters.
        package var name: String { "\(SQLText.quoted(user))@\(SQLText.quoted(host))".onOneLine }
    }

    package static let nativePlugin: String = "mysql_native_password"

    /// The names of the active authentication plugins, in lower case.
    package let activePlugins: Set<String>
    /// Whether the Kingbus account may read `mysql.user`. Otherwise only ``activePlugins`` is known.
    package let areListed: Bool
    /// Without locked accounts, such as roles and MySQL's own ones, and without those whose plugin cannot be disabled or allows no login.
    package let unlocked: [Account]
    /// The user names of ``unlocked``.
    package let users: Set<String>
    /// The ``users`` that have logged in since the server's start. MySQL does not record which account of a user has matched. It is empty
    /// without performance_schema.
    package let usersSeen: Set<String>
    /// The ``unlocked`` accounts that cannot log in to this server.
    package let refused: [Account]

    /// - Parameters:
    ///   - unlocked: nil if they cannot be read.
    ///   - loggedIn: the names of all users that have logged in.
    package init(activePlugins: Set<String>, unlocked: [Account]?, loggedIn: Set<String> = []) {
        let accounts = unlocked ?? []
        (self.activePlugins, areListed, self.unlocked) = (activePlugins, unlocked != nil, accounts)
        users = Set(accounts.map(\.user))
        // If an account's plugin is inactive, a login with its user name has matched another account. Accounts with auth_socket, such
        // as Debian's root, are ignored, because they cannot log in through a proxy.
        let usable = accounts.filter { activePlugins.contains($0.plugin) && $0.plugin != "auth_socket" }
        usersSeen = loggedIn.intersection(usable.map(\.user))
        refused = accounts.filter { !activePlugins.contains($0.plugin) }
    }

    /// How to make an account independent of its plugin. MySQL refuses most other statements about an account whose plugin is inactive, so
    /// locking the account on the primary would stop the applier of such a replica.
    package static func conversion(of account: String) -> String {
        "Convert each account on the primary, with its password in place of the dots: "
            + "ALTER USER \(account) IDENTIFIED WITH caching_sha2_password BY '…'. "
            + "Drop an unused account with DROP USER; ACCOUNT LOCK or GRANT would stop the replication to a server without its plugin."
    }
}

extension [ServerAccounts.Account] {
    private static let namedAccounts: Int = 10

    /// The first names, for a message.
    package var brief: String {
        prefix(Self.namedAccounts).map(\.name).joined(separator: ", ")
            + (count > Self.namedAccounts ? " and \(count - Self.namedAccounts) more" : "")
    }
}

extension ObservedServer {
    /// Asks for ``accounts``. Each query has a time limit, because it may look up a privilege while a GRANT waits for its ACK. If the
    /// server refuses, or needs too long, ``accounts`` keeps its value.
    ///
    /// - Throws: ``ClientError`` if the connection fails.
    package mutating func readAccounts(over connection: MySQLConnection) throws(ClientError) {
        guard !release.isMariaDB, !isKingbus, release >= ServerVersion(8, 0, 4) else { return }
        do throws(ClientError) {
            let plugins = try connection.query(
                "\(Self.timedSelect) PLUGIN_NAME FROM information_schema.PLUGINS "
                    + "WHERE PLUGIN_TYPE = 'AUTHENTICATION' AND PLUGIN_STATUS = 'ACTIVE'")
            let unlocked = try Self.unlockedAccounts(at: connection)
            var loggedIn: [String] = []
            if unlocked?.isEmpty == false {
                // A refused login has no user name in this table.
                let query = "\(Self.timedSelect) USER FROM performance_schema.users WHERE USER IS NOT NULL AND TOTAL_CONNECTIONS > 0"
                loggedIn = try connection.permitted(query)?.firstColumn ?? []
            }
            accounts = ServerAccounts(
                activePlugins: Set(plugins.firstColumn.map { $0.lowercased() }), unlocked: unlocked, loggedIn: Set(loggedIn))
            checkRequirements()
        } catch { guard case .server = error.code else { throw error } }
    }

    /// - Returns: nil if the user lacks the privilege.
    private static func unlockedAccounts(at connection: MySQLConnection) throws(ClientError) -> [ServerAccounts.Account]? {
        let query =
            "\(timedSelect) User, Host, plugin FROM mysql.user "
            + "WHERE account_locked = 'N' AND plugin NOT IN ('', 'caching_sha2_password', 'mysql_no_login')"
        guard let rows = try connection.permitted(query) else { return nil }
        return rows.rows.indices.map { row in
            ServerAccounts.Account(
                user: rows.text(row: row, column: 0) ?? "", host: rows.text(row: row, column: 1) ?? "",
                plugin: rows.text(row: row, column: 2)?.lowercased() ?? "")
        }
    }
}
