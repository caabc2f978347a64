/// SQL with which a script finds out whether its account can see triggers. Without the privilege, a table seems to have none.
package enum TriggerPrivilege {
    /// Assigns the account and its roles to variables, spelled as in the privilege tables. It must run before the conditions.
    package static let accountAssignment: String = """
        @kingbus_account=CONVERT(CONCAT('''',LEFT(CURRENT_USER(),CHAR_LENGTH(CURRENT_USER())-LOCATE('@',REVERSE(CURRENT_USER()))),
          '''@''',SUBSTRING_INDEX(CURRENT_USER(),'@',-1),'''') USING utf8mb4),
          @kingbus_roles=''/*!80000 ,@kingbus_roles=CONVERT(REPLACE(CURRENT_ROLE(),x'60','''') USING utf8mb4)*/
        """

    /// The condition that a row of a privilege table is about this account, or about one of its active roles.
    package static let isOwnGrant: String =
        "(GRANTEE=@kingbus_account COLLATE utf8mb4_bin OR LOCATE(CONVERT(GRANTEE USING utf8mb4),@kingbus_roles))"

    /// The rest of a query for the triggers of a table, after `FROM`. Both names are SQL literals.
    package static func triggers(database: String, table: String) -> String {
        "information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA=\(database) AND EVENT_OBJECT_TABLE=\(table)"
    }

    /// The condition that the account may not see the triggers of a table. Both names are SQL literals.
    package static func isMissing(database: String, table: String) -> String {
        func grant(_ view: String, _ condition: String) -> String {
            "information_schema.\(view)_PRIVILEGES WHERE PRIVILEGE_TYPE='TRIGGER'\(condition) AND \(isOwnGrant)"
        }
        let proofs = [
            grant("USER", ""), grant("SCHEMA", " AND \(database) LIKE TABLE_SCHEMA"),
            grant("TABLE", " AND TABLE_SCHEMA=\(database) AND TABLE_NAME=\(table)"),
            // The grants of a role may be hidden. Each server has triggers in sys, which an account sees with a global privilege.
            "information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA='sys'", triggers(database: database, table: table),
        ]
        // MariaDB 10.11 shows triggers to each account that may write to the table.
        return "NOT(\(proofs.map { "EXISTS(SELECT 1 FROM \($0))" }.joined(separator: " OR "))/*M!101100 OR 1*/)"
    }
}
