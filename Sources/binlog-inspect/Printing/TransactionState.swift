import Common

/// What the lines of a transaction's events have in common.
struct TransactionState: ~Copyable {
    /// `uuid:number`, or MariaDB's `domain-server-sequence`; empty if it has none or the format does not print it.
    var gtid: [UInt8] = []
    /// The offset in the file of its beginning; nil until its first event is printed.
    var offset: UInt64?
    /// When it was committed on the server that wrote it first, in microseconds since 1970; nil if only the seconds of its events are
    /// known.
    var commitTime: UInt64?
    /// ``commitTime`` if it is known, otherwise the time of the transaction's first event; nil until that event is read.
    var time: UInt64?
    /// Whether it began with a GTID event, and its BEGIN was not read yet.
    var isAnnounced = false
    /// Whether it has had its BEGIN or XA START, so that a statement does not end it. Only `--format transactions` sets this.
    var isInside = false
    /// The thread that the binlog names, if there is one.
    var threadID: UInt64?
    /// Whether a replica has logged it with a BEGIN, so that ``threadID`` may be that of any connection.
    var hasLostThread = false
    /// The client's character set, from the last QUERY event of the transaction.
    var charset = Charset.unknown
    /// The statement of the next row events, in UTF-8; empty if the server does not log it.
    var query: [UInt8] = []
    /// The original bytes of the statement if it could not be converted completely; else empty.
    var queryBytes: [UInt8] = []
    /// How many TABLE_MAPs of the current statement are of selected tables. Only for MariaDB.
    var selectedMapCount: Int = 0
    var counts = Counts()
    /// The comment line before it, until it is printed.
    var heading = ByteSink(capacity: 256)
    /// The SQL statement that begins it, until it is printed; empty if the transaction is a single statement.
    var opening: [UInt8] = []
    /// The XID of an XA transaction in the form of statements; empty for others.
    var xid: [UInt8] = []
    /// Whether its XA END was printed.
    var hasXAEnded = false

    /// The connection that wrote it, if it is known.
    var clientThread: UInt64? { hasLostThread ? nil : threadID }

    /// Begins a transaction.
    mutating func begin() {
        Self.clear(&gtid)
        offset = nil
        commitTime = nil
        time = nil
        isAnnounced = false
        isInside = false
        threadID = nil
        hasLostThread = false
        charset = .unknown
        forgetStatement()
        counts = Counts()
        heading.removeAll()
        Self.clear(&opening)
        Self.clear(&xid)
        hasXAEnded = false
    }

    /// Forgets the statement of the rows.
    mutating func forgetStatement() {
        Self.clear(&query)
        Self.clear(&queryBytes)
        selectedMapCount = 0
    }

    /// Most arrays are empty, and emptying one costs more than checking it.
    private static func clear(_ bytes: inout [UInt8]) { if !bytes.isEmpty { bytes.removeAll(keepingCapacity: true) } }
}

extension TransactionState {
    /// The state of a transaction that continues in the next batch.
    struct Counts {
        /// Row changes up to now, selected or not.
        var rows: UInt64 = 0
        /// Those of them that were printed.
        var printedRows: UInt64 = 0
        /// Whether the comment line before it was printed.
        var isIntroduced = false
        /// Whether the SQL statement that begins it was printed, and none that ends it.
        var isOpen = false
        /// For `--format transactions`: the selected changes up to now; nil if there are none.
        var changes: TransactionChanges?
    }
}
