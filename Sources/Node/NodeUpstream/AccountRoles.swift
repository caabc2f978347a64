import MySQLClient
import MySQLWire

/// What the active roles of Kingbus's MySQL user add to its privileges. This decides which statements the user can run at a primary while a
/// CREATE USER or GRANT waits there for its semi-sync ACK, and holds MySQL's lock on the accounts.
///
/// - A session without a role blocks whenever it looks up a privilege, as `SET GLOBAL` and `KILL` do. Most queries and a binlog dump still
///   work.
/// - A session with a role uses a copy of its privileges, so all statements work. But any GRANT, REVOKE or DROP USER makes that copy
///   invalid (`Acl_cache::checkout_acl_map`). If the session has not renewed the copy before the lock is held, no statement works.
///
/// So connections that only poll or dump disable their roles if the roles add no privilege.
package enum AccountRoles: Hashable, Sendable {
    /// The user has no active role.
    case absent
    /// The roles add no privilege.
    case empty
    /// The user has some privilege only through a role.
    case privileged

    /// Turns off the roles of a session.
    package static let disableStatement: String = "SET ROLE NONE"

    /// The query for the privileges of an account without those of its roles.
    package static func ownGrantsQuery(about grants: Grants) -> String { "SHOW GRANTS FOR \(grants.account)" }

    /// For a user with roles: compares the session's `grants`, which include those of the roles, with the response to the query above.
    package init(in grants: Grants, response: ResultSet) { self = Grants(response) == grants ? .empty : .privileged }
}

extension Grants {
    /// - Parameter result: the rows of `SHOW GRANTS`.
    package init(_ result: ResultSet) { self.init(result.rows.indices.compactMap { result.text(row: $0, column: 0) }) }
}
