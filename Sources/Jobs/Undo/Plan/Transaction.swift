import Common

/// The transaction that is judged.
struct Transaction {
    var gtid: GTID?
    var mariaDBGTID: MariaDBGTID?
    /// The GTID as text, for messages.
    var name: String? { gtid?.description ?? mariaDBGTID?.description }
    /// Whether the filters for times, positions and servers select it. The filters for GTIDs do not matter here.
    var isInPart = false
    /// Whether it is not to be undone.
    var isKept = false
    /// Why it is kept, if that must be reported.
    var keptBy: String?
    var begin: UInt64 = 0
    var hasRows = false
    /// Whether `--thread` was applied to it.
    var hasThread = false
    /// Whether the server got it as a replica.
    var isReplicated = false
    /// With `--thread`: its client's thread, if the binlog has that.
    var thread: UInt64?
    /// Whether ``Planner/checkThread(of:at:_:)`` has judged it.
    var isThreadChecked = false
    /// The XID of an XA transaction that is not judged yet, and how it ends as far as it was read; nil for others.
    var xa: (xid: [UInt8], end: XATransaction.End)?
    /// Whether it is an XA transaction that is judged because its end is known.
    var isDecidedXA = false
    /// Whether a run of `--repair` made it, and it is left out for that reason.
    var isOfRun = false
    /// Whether the filters for transactions would select it, but only the target has it, and not the inputs.
    var isMissed = false
    /// With a target: whether its session had the `sql_mode` of rollback SQL.
    var hasScriptMode: Bool = false
    /// With a target: whether its session had MariaDB's `skip_parallel_replication`, as the SQL of `binlog-inspect` has.
    var isReplayed: Bool = false
    /// Whether it is selected, and the filters leave out some of its row events.
    var hasKeptRows: Bool = false
    /// Whether it has changed the tables of ``RunProgress``.
    var hasProgress = false
    /// Whether it is only kept because it is after the unfinished run that the command continues.
    var isLater = false
    /// Tables in which this transaction has the first change that is undone.
    var touched: [String] = []
    /// The results from before this transaction, to restore them if the transaction is forgotten.
    var verdict = Verdict.Mark()
    var list = BlockList.Mark()
    var keptList = BlockList.Mark()
}
