import BinlogInput
import Common

/// The SQL before, between and after the statements of `--format sql`.
///
/// Both MySQL and MariaDB accept it. Statements that only one of them has are in version comments, which the other one skips.
enum RedoScript {
    private static let saved = SavedVariables([
        "character_set_client", "character_set_results", "collation_connection", "collation_server", "time_zone", "sql_mode",
        "foreign_key_checks", "unique_checks", "sql_auto_is_null", "sql_safe_updates", "completion_type", "auto_increment_increment",
        "auto_increment_offset", "lc_time_names", "explicit_defaults_for_timestamp",
    ])

    /// Variables that only MySQL has, with the version that added each.
    private static let mysqlVariables = [
        ("80011", "default_collation_for_utf8mb4"), ("80013", "sql_require_primary_key"), ("80016", "default_table_encryption"),
    ]

    /// NO_DIR_IN_CREATE has no effect on rows. Without it, `flashback --repair` would take the replayed changes for those of rollback SQL.
    private static let rowMode: String = "\(RowSession.sqlMode),NO_DIR_IN_CREATE"

    /// One more assignment for MariaDB, which logs no `sql_mode` with rows. It marks the replayed changes by a flag in their GTID events.
    private static func skipParallel(_ assignment: (String) -> String) -> String {
        "/*M!100103 ,\(assignment("skip_parallel_replication"))*/"
    }

    /// The session state in which rows are changed.
    static let rowState = state(sqlMode: rowMode, checksConstraints: false)

    /// Sets `sql_mode` for a table.
    ///
    /// - Parameter hasPlainBackslashes: see ``TableSQL/needsPlainBackslashes``.
    static func setSQLMode(hasPlainBackslashes: Bool) -> String {
        "SET @@SESSION.sql_mode='\(rowMode)\(hasPlainBackslashes ? ",NO_BACKSLASH_ESCAPES" : "")';\n"
    }

    /// The session state to which the settings of a statement are added. Backslashes are ordinary characters in strings, because a
    /// database's name may end with one.
    static let statementState = state(sqlMode: "\(RowSession.sqlMode),NO_BACKSLASH_ESCAPES", checksConstraints: true)

    /// `mysql` itself must know the charset: otherwise it finds quotes inside of characters.
    private static func state(sqlMode: String, checksConstraints: Bool) -> String {
        """
        \\C utf8mb4
        SET @@SESSION.collation_connection=utf8mb4_general_ci,@@SESSION.time_zone='+00:00',@@SESSION.sql_mode='\(sqlMode)',\
        @@SESSION.foreign_key_checks=0,@@SESSION.unique_checks=1,@@SESSION.sql_auto_is_null=0\
        \(RowSession.checkConstraints { "@@SESSION.\($0)=\(checksConstraints ? 1 : 0)" });

        """
    }

    /// In MariaDB, a session that has prepared a transaction can run nothing else before that transaction ends, unless the session acts as
    /// a replica. Another session does not help: until the first one is closed completely, MariaDB accepts `XA COMMIT` and commits nothing.
    static let detachPrepared = "/*M!100502 SET @@SESSION.pseudo_slave_mode=1 */;\n"
    static let keepPrepared = "/*M!100502 SET @@SESSION.pseudo_slave_mode=0 */;\n"

    static let begin = Array("BEGIN".utf8)
    static let commit = Array("COMMIT".utf8)
    static let rollback = Array("ROLLBACK".utf8)

    static let prologue = """
        # SQL by binlog-inspect \(kingbusVersion), for the mysql or mariadb client.
        # Generated columns are omitted if --schema describes them; otherwise MySQL rejects their values (error 3105).
        # Without --schema or --writer-time-zone, indexes and columns that use a TIMESTAMP are computed in UTC.
        \(saved.saving)\(RowSession.checkConstraints(SavedVariables.save))\(skipParallel(SavedVariables.save));
        \(mysqlVariables.map { "/*!\($0) SET @kingbus_\($1)=@@SESSION.\($1) */;\n" }.joined())\
        SET @@SESSION.sql_safe_updates=0,@@SESSION.completion_type=0\(skipParallel { "@@SESSION.\($0)=1" });
        \(rowState)\
        SET \(TriggerPrivilege.accountAssignment);

        """

    /// Setting one of these needs a privilege that a script of row changes does not need. So only those that have changed are set.
    private static let restoringMySQLVariables: String =
        "SET @kingbus_sql='SET @kingbus_sql=NULL';\n"
        + mysqlVariables.map { version, name in
            let (value, former) = ("@@SESSION.\(name)", "@kingbus_\(name)")
            return "/*!\(version) SET @kingbus_sql=CONCAT(@kingbus_sql,IF(\(value)<=>\(former),'',',\(value)=\(former)')) */;\n"
        }.joined() + "PREPARE kingbus_restoring FROM @kingbus_sql; EXECUTE kingbus_restoring; DEALLOCATE PREPARE kingbus_restoring;\n"

    static let epilogue = """
        SET TIMESTAMP=DEFAULT;
        \(restoringMySQLVariables)\
        \(saved.restoring)\(RowSession.checkConstraints(SavedVariables.restore))\(skipParallel(SavedVariables.restore));

        """
}
