import BinlogInput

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
}
