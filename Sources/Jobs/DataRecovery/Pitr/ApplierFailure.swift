import Common
import MySQLClient

/// Why a restored server cannot apply a transaction.
struct ApplierFailure {
    /// Nil if the server does not name it.
    let gtid: GTID?
    /// MySQL's number of the error; 0 if it is not known.
    let number: Int
    let message: String

    /// - Parameter message: the server's. It is truncated before a password or its hash, because it repeats the statement.
    init(gtid: GTID?, number: Int, message: String) {
        (self.gtid, self.number) = (gtid, number)
        self.message = message.replacing(/(?is)\b(IDENTIFIED|SET\s+PASSWORD)\b.*/) { "\($0.1) …" }
    }

    /// `XAER_NOTA`.
    private static let unknownXID = 1397

    /// Whether the transaction may be left out. Without its `XA COMMIT`, the rows of a committed transaction would be missing.
    var maySkip: Bool { gtid != nil && number != Self.unknownXID }

    /// Whether the applier cannot start because of a file that a crash has left.
    ///
    /// An applier tests its temporary directory by creating and removing `SQL_LOAD-<channel><server_uuid>`. If the server dies in between,
    /// each later start of that channel fails with EEXIST, which is 17. The error has no number of its own.
    var isBlockedByFile: Bool { gtid == nil && message.contains(/SQL_LOAD-[^']*' \(\D*17\b/) }

    /// The likely cause, and what to do about it.
    func hint(for plan: PitrPlan) -> String {
        let again = "; fix the cause and run the command again"
        switch number {
        case Self.unknownXID: return Self.earlierXAHint
        case _ where isBlockedByFile: return "a crash has left that file; remove it on the server's host, and run the command again"
        case _ where !plan.skip.isEmpty: return "the failed transaction may depend on a skipped transaction" + again
        // An unknown database, table, routine, trigger or event.
        case 1049, 1051, 1146, 1305, 1360, 1539:
            return "the server is missing an object that the transaction changes; if the backup has only some databases, specify them with"
                + " --database; otherwise the backup is not fully loaded, or was taken without --routines and --events"
        // An unknown account, role or grant.
        case 1133, 1141, 1147, 1396, 1410, 3162, 3523:
            return "the backup is missing the primary's accounts; specify its databases with --database, which skips account changes"
        case 1298:
            return "the server's time zone tables are not loaded; load them with mysql_tzinfo_to_sql and sql_log_bin = 0, "
                + "and run the command again"
        case 1205: return "a client or a prepared XA transaction holds locks on the server; release them, and run the command again"
        // A duplicate or missing row, or a table or column that exists.
        case 1032, 1050, 1060, 1062:
            return "the backup does not match its GTID set, or is not fully loaded; take SQL dumps with \(PitrPlan.dumpCommand)" + again
        default: return "fix the cause of this MySQL error, and run the command again"
        }
    }

    /// What to do if the log ends an XA transaction that the server does not have.
    static let earlierXAHint: String =
        "the XA transaction was in the prepared state during the backup, and SQL dumps omit prepared transactions; restore another backup"
}

extension ApplierFailure {
    /// Asks the server; nil if no worker of the recovery's channel has failed.
    init?(on connection: MySQLConnection, _ dialect: PitrDialect) {
        guard let found = connection.workerFailure(on: dialect.channel) else { return nil }
        self.init(gtid: try? GTID(parsing: found.gtid), number: found.number, message: found.message)
    }
}
