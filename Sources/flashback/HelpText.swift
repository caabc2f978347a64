/// The texts of `--help` and `--help-all`.
enum HelpText {
    /// For a person who has just had an accident. It fits into 36 lines of 100 columns.
    static let short = """
        flashback undoes row changes recorded in a MySQL binlog, while the application keeps running.

        After a bad UPDATE, DELETE or INSERT, specify the primary and roughly when it happened:

          flashback --repair mysql://admin@db1 --table shop.items --since -15m

        It lists the changes, asks which to undo, shows its plan, and asks for confirmation before writing.
        Later changes are kept. Rows that cannot be reverted safely are skipped and listed in a file.

          --repair URL          The primary: mysql://user@host:port. Its binlog is read, unless you also
                                specify files, a node's data directory, an archive, or a cluster (-c NAME).
          --since, --until TIME -15m, 14:05 or '2026-11-21 08:00:00'; in UTC without --time-zone.
          --table DB.TABLE      Only changes to this table.
          --became CONDITION    Only rows that match after an UPDATE but not before, such as 'price=0'.
          --where CONDITION     Only rows that match before or after their change, such as 'id=42'.
          --column NAME         Revert only this column, and keep the rest of each UPDATE.
          --thread ID           Only changes made by this connection, such as a faulty script.
          --gtid SET            Exactly these transactions.
          --dry-run             Print the list and the plan, and change nothing.
          --yes                 Do not prompt. Select the bad changes with --gtid, --thread or --became.
          --on-conflict ACTION  skip (default) or overwrite rows whose wrong values were changed later.
          --password-file FILE  Default: MYSQL_PWD, ~/.my.cnf, or a prompt.

        To generate the SQL that undoes a transaction, without changing anything:

          flashback --schema mysql://reader@db1 --gtid UUID:23 binlog.000012 > undo.sql

        Requires binlog_format=ROW and binlog_row_image=FULL. DROP, TRUNCATE and ALTER cannot be undone:
        for those, see kingbus-ctl restore --help.

        Exit codes: 0 success; 5 some rows have conflicts, the others are repaired; 3 or 4 cannot be
        undone, nothing was changed; 64 usage error.

        All options: flashback --help-all, or man flashback.
        """

    /// For `--help-all` and the manual page. An example must fit into 80 columns, or the parser breaks it.
    static let discussion = """
        --repair undoes bad changes on the primary while the application keeps running. It lists the selected transactions, asks which \
        to undo, and reverts the columns that they changed. Later changes are kept; rows that conflict with them are listed in a file.

        The binlog must have been written with binlog_format=ROW and binlog_row_image=FULL.

        flashback first checks that all selected changes can be undone. If some cannot, it lists them by GTID and position, and \
        writes nothing. DDL and other statement events cannot be undone. Exclude them with --type, with --table (if they change other \
        tables) or with --exclude-table (for all tables that they change), and run the command again.

        Without --repair, the output undoes the last transaction first and preserves transaction boundaries. It is either SQL for mysql \
        or mariadb, which works with any session settings, or a binlog file for mysqlbinlog or mariadb-binlog. SQL requires column \
        names. A binlog has them only with binlog_row_metadata=FULL (MySQL's default is MINIMAL); otherwise add --schema.

        Before it writes, the SQL checks the server for triggers, cascading foreign keys and altered columns. It stops at the first row \
        whose replaced values were changed since, and rolls that transaction back. A binlog file fires no triggers, but cannot check \
        anything: it is refused if the binlog contains a later change of the same rows, or if a later binlog file is missing.

        From a node's data directory, only committed transactions are undone. For XA transactions, --since and --until use the time of \
        the XA COMMIT; --gtid and --exclude-gtid accept the GTID of the XA COMMIT or of the XA PREPARE. An XA transaction cannot be \
        undone if the inputs contain neither its XA COMMIT nor its XA ROLLBACK.

        EXAMPLES
          flashback --repair mysql://admin@db1 --table shop.items --since -15m
          flashback --repair mysql://admin@db1 --gtid UUID:23 --yes
          flashback --repair mysql://admin@db1 --since -2h --thread 88 s3://logs/shop
          flashback --repair mysql://admin@db1 -c shop --since -3d --column phone
          flashback --repair mysql://admin@db1 --whole-rows --dry-run --gtid UUID:23
          flashback --check binlog.000012
          flashback --schema mysql://reader@db1 --gtid UUID:23 binlog.000012 | mysql
          flashback --table shop.orders --where 'id=42' binlog.000012 > undo.sql
          flashback --output binlog --gtid UUID:23-25 -o undo.binlog binlog.000012
          mysqlbinlog undo.binlog | mysql
          flashback --verify mysql://reader@db1 --undone --gtid UUID:23 binlog.000012
          flashback --not-in http://n1:8707 mysql://repl@old/binlog.000012 > undo.sql

        EXIT CODES
          0 success, 1 failure or prompt declined, 3 cannot be undone, 4 cannot be decided without --schema or --old-schema, 5 rows on \
        the server were changed later or do not get their old values back (--repair has repaired all others), 64 usage error, 65 \
        corrupt input, 69 server unreachable, 75 response or lock wait timeout, 77 login or binlog dump denied
        """
}
