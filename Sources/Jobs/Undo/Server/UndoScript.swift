import BinlogInput
import Common

/// The settings of a session that undoes rows.
///
/// Both MySQL and MariaDB accept it, whatever the settings of the session are. Statements that only one of them has are in version
/// comments, which the other one skips.
enum UndoScript {
    /// Statements that set the session to what the script needs.
    static let session = [
        "SET NAMES utf8mb4 COLLATE utf8mb4_general_ci",
        "SET @@SESSION.time_zone='+00:00',@@SESSION.sql_mode='\(RowSession.sqlMode)',"
            + "@@SESSION.foreign_key_checks=0,@@SESSION.sql_auto_is_null=0,@@SESSION.sql_safe_updates=0,@@SESSION.completion_type=0"
            + RowSession.checkConstraints { "@@SESSION.\($0)=0" },
    ]

    /// NO_AUTO_VALUE_ON_ZERO and ALLOW_INVALID_DATES, and the bits that a script may add: STRICT_ALL_TABLES and NO_BACKSLASH_ESCAPES.
    private static let modeBits: (required: UInt64, optional: UInt64) = (1 << 19 | 1 << 25, 1 << 22 | 1 << 20)

    /// `NO_CHECK_CONSTRAINT_CHECKS_F` of MariaDB's `log_event.h`. MariaDB logs no BEGIN with an `sql_mode`, but has this flag in the row
    /// events of such a session.
    static let mariaDBRowFlag: RowsEvent.Flags = RowsEvent.Flags(rawValue: 1 << 7)

    /// Whether a logged `sql_mode` is that of such a session. No application is likely to have it.
    static func isOwn(sqlMode: UInt64) -> Bool { sqlMode & ~modeBits.optional == modeBits.required }
}
