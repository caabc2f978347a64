import BinlogInput
import Common

/// An XA transaction whose events were read and not judged. They are judged once it is known that it is committed.
struct XATransaction {
    /// How a transaction ends.
    enum End {
        /// It is committed in one phase.
        case committed
        /// An XA COMMIT or XA ROLLBACK with its XID decides later, in another transaction.
        case prepared
        case rolledBack
    }

    /// As in statements: `X'6b',X'',1`.
    let xid: [UInt8]
    let gtid: GTID?
    let mariaDBGTID: MariaDBGTID?
    let format: FileFormat
    /// Where its events are. Only a transaction of relay logs has more than one part.
    let parts: [TransactionPart]
    /// Whether the filters select it at the position of its events. The position of its XA COMMIT does not matter here.
    let isWanted: Bool
    /// Whether a change before it is undone.
    let isLater: Bool

    /// The file and the offset at which it begins.
    var input: PlannedInput { parts[0].input }
    var begin: UInt64 { parts[0].events.lowerBound }
    /// Its place in the log.
    var order: UInt64 { input.place.order(at: begin) }

    /// Lets its files be closed.
    func release() { for part in parts { part.input.release() } }
}

/// XA transactions whose events were read and not judged yet.
struct OpenXATransactions {
    /// Those that were prepared, by their XIDs.
    var prepared: [[UInt8]: XATransaction] = [:]
    /// Those whose end will never be known, because another transaction has got their XID.
    var undecided: [XATransaction] = []
    /// The transaction that the last event has committed. `keptBy` is the reason to report if the filters select its XA PREPARE, but not
    /// its XA COMMIT.
    var committed: (transaction: XATransaction, isWanted: Bool, keptBy: String?)?
}
