/// The settings of a session that writes rows exactly as they are in a binlog, even if the usual checks of the server would refuse them.
package enum RowSession {
    /// A row may hold values that strict modes refuse, and 0 in an AUTO_INCREMENT column. NO_BACKSLASH_ESCAPES is not needed, since no
    /// value has a backslash in quotes; with it, MySQL cannot open tables that have a quote in an expression (error 1064).
    package static let sqlMode = "NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES"

    /// One more assignment for MariaDB, in a comment that MySQL ignores.
    ///
    /// MariaDB may hold rows that break a CHECK constraint: `ALTER TABLE … ADD j JSON NOT NULL` gives '' to every row, which is not valid
    /// JSON. With checks on, it refuses to insert such a row again, or to update another column of it (error 4025).
    package static func checkConstraints(_ assignment: (String) -> String) -> String {
        "/*M!100201 ,\(assignment("check_constraint_checks"))*/"
    }
}
