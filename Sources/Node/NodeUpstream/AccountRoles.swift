import MySQLClient
import MySQLWire

/// What its active roles give to Kingbus's MySQL user. That decides which statements run while a CREATE USER or GRANT waits for its ACK.
///
/// - A session without a role waits whenever it looks up a privilege, as `SET GLOBAL` and `KILL` do. Most questions and a dump still work.
/// - A session with a role uses a copy of its privileges, so all statements work. But any GRANT, REVOKE or DROP USER makes that copy invalid
///   (`Acl_cache::checkout_acl_map`). If the waiting statement came right after one of these, no statement works.
///
/// So connections that only ask or dump give up their roles if they can.
package enum AccountRoles: Hashable, Sendable {
    /// There is none.
    case absent
    /// They add no privilege.
    case empty
    /// The user has some privilege only through them.
    case privileged

    /// Turns off the roles of a session.
    package static let giveUp: String = "SET ROLE NONE"

    /// Asks for the privileges of an account without those of its roles.
    package static func question(about grants: Grants) -> String { "SHOW GRANTS FOR \(grants.account)" }

    /// - Parameters:
    ///   - grants: those of a session.
    ///   - answer: to ``question(about:)``.
    package init(in grants: Grants, answer: ResultSet) { self = Grants(answer) == grants ? .empty : .privileged }
}

extension Grants {
    /// - Parameter answer: to `SHOW GRANTS`.
    package init(_ answer: ResultSet) { self.init(answer.rows.indices.compactMap { answer.text(row: $0, column: 0) }) }
}
