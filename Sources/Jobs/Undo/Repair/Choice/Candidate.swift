import Common

/// What a selected transaction has changed, and who made it.
struct Candidate {
    /// The changes of one kind in one table. Transactions with equal kinds count as alike.
    struct Kind: Hashable {
        var table: TableName
        /// INSERT, UPDATE or DELETE.
        var statement: String
        /// The columns that an UPDATE has changed in any row.
        var columns: [String] = []
    }

    struct Change {
        var kind: Kind
        var rowCount: UInt64
        /// For each of the kind's columns: its new value if that is short and the same in all rows.
        var values: [String?]
    }

    /// What an UPDATE has done to one column in all its rows. A bad deploy does the same in many transactions of different shapes.
    struct Trait: Hashable {
        var table: TableName
        var column: String
        /// `→ NULL` or `× 100`.
        var effect: String
        /// Whether the column gets NULL, 0 or an empty text.
        var isEmptying = false
    }

    /// The place among the selected transactions; the last one has 0.
    var number = 0
    var gtid: GTID?
    var mariaDBGTID: MariaDBGTID?
    /// Nil if the binlog does not name it.
    var thread: UInt64?
    var threadScope = ThreadScope()
    /// Seconds since 1970.
    var time: UInt64 = 0
    /// The input and the byte at which it begins.
    var path = ""
    var position: UInt64 = 0
    /// Sorted by table and statement.
    var changes: [Change] = []
    var traits: [Trait] = []
    /// The beginning of its first statement with selected rows; nil if the binlog does not have it.
    var statement: String?
    /// The statements with selected rows.
    var statementCount = 0

    var rowCount: UInt64 { changes.reduce(0) { $0 + $1.rowCount } }
    /// Whether it is undone whole or not at all.
    var isSmall: Bool { statementCount > 1 && rowCount <= PlanSummary.maxSmallRows }
    var gtidText: String? { gtid?.description ?? mariaDBGTID?.description }
}
