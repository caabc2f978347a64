import Common
import MySQLWire

/// The MySQL account with which a proxy polls the servers while it reaches no leader. It has no privileges, so `offline_mode` refuses it.
package enum ProxyAccount {
    package static let user: String = "kingbus_proxy"
    /// As in a GRANT statement.
    package static let name: String = "'\(user)'@'%'"
    package static let dropStatement: String = "DROP USER IF EXISTS \(name)"

    /// The account's password. It is derived from that of the replicas, so that it needs no place in the log, and both are rotated together.
    /// Its beginning satisfies `validate_password`.
    package static func password(derivedFrom replicaPassword: String) -> String {
        let input = Array("\(user) \(replicaPassword)".utf8)
        return "Kb0-" + sha256(input.span.bytes).prefix(14).map { String(Int($0) + 0x100, radix: 16).dropFirst() }.joined()
    }

    /// Logs in as a proxy does: with TLS if the server offers it, and without the CA, which an application's host may not have.
    ///
    /// - Parameter address: `host:port`.
    package static func connect(to address: String, password: String, options: MySQLConnection.Options) throws(ClientError)
        -> MySQLConnection
    {
        guard let url = try? MySQLURL(parsing: "mysql://\(user)@\(address)") else {
            throw ClientError(.unsupported, at: address, "invalid address")
        }
        let connection = try MySQLConnection(to: url, password: SecretBytes(password.utf8), options: options)
        try connection.use(.standard)
        return connection
    }
}
