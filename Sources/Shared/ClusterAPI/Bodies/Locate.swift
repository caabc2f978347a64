import Common

/// `GET /v1/locate`: a cut through the log, which is before one transaction or at the log's end.
package struct LocateAnswer: APIObject {
    @Field("The first transaction after the recovery point. Null if the recovery point is the end of the cluster log.")
    package var transaction: LocatedTransaction?
    @Field("The last transaction before the recovery point. Null if there is none, or if it was purged.")
    package var previous: LocatedTransaction?
    @Field("All transactions before the recovery point, including purged ones.")
    package var gtidSetBefore: String
    @Field("The purged transactions, which replicas can no longer fetch.")
    package var purgedGTIDSet: String
    @Field("Only with \"around\" or \"table\": the requested transactions before the recovery point, in log order.", .occasional)
    package var earlier: [LocatedTransaction]?
    @Field("Only with \"around\": the first transactions after the recovery point.", .occasional)
    package var later: [LocatedTransaction]?
    @Field(
        "The oldest transaction that a table search has read. Present only if the search did not reach the start of the cluster log.",
        .occasional)
    package var searchedFrom: LocatedTransaction?
    @Field(
        "How many segments (log files) the backward table search has read to their start. Present only if \"searched_from\" is present.",
        .occasional)
    package var searchedSegments: UInt64?

    package init() {}

    package init(transaction: LocatedTransaction?, previous: LocatedTransaction?, gtidSetBefore: String, purgedGTIDSet: String) {
        self.transaction = transaction
        self.previous = previous
        self.gtidSetBefore = gtidSetBefore
        self.purgedGTIDSet = purgedGTIDSet
    }
}

package struct LocatedTransaction: APIObject {
    /// What a transaction does to a table.
    package struct Effect: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// - Parameter statement: begins with its first keyword, in capitals.
        package init(statement: String) {
            self.init(rawValue: (statement.hasPrefix("DROP") || statement.hasPrefix("TRUNCATE") ? Self.removal : Self.statement).rawValue)
        }

        package static let rows = Effect(rawValue: "rows")
        /// DROP or TRUNCATE.
        package static let removal = Effect(rawValue: "removal")
        /// Any other statement.
        package static let statement = Effect(rawValue: "statement")
        package static let allCases = [rows, removal, statement]
    }

    @Field("The transaction's GTID.")
    package var gtid: String
    @Field("The commit time: RFC 3339, UTC, with microseconds.")
    package var time: String
    @Field("The commit time, in microseconds since 1970.")
    package var microseconds: UInt64
    @Field("The binlog file in which the transaction starts, under the name that replicas see.")
    package var file: String
    @Field("The position of the transaction's first event in that file.")
    package var position: UInt64
    @Field("The server_id of the originating server.")
    package var serverID: UInt32
    @Field("The transaction's first statement types and the first tables that it changes, without row values.")
    package var summary: String
    @Field("Only for changes listed by \"table\": the transaction's effect on that table. A removal is DROP or TRUNCATE.", .occasional)
    package var effect: Effect?

    package init() {}

    package init(gtid: String, time: String, microseconds: UInt64, file: String, position: UInt64, serverID: UInt32, summary: String) {
        self.gtid = gtid
        self.time = time
        self.microseconds = microseconds
        self.file = file
        self.position = position
        self.serverID = serverID
        self.summary = summary
    }
}

/// What `GET /v1/locate` searches for.
package enum LocateTarget: Hashable, Sendable {
    /// The first transaction of the log with this commit time or a later one, in microseconds since 1970.
    case time(UInt64)
    case gtid(GTID)
    /// The log's end.
    case end
}

/// Which other transactions `GET /v1/locate` lists.
package enum LocateListing: Hashable, Sendable {
    /// So many on each side of the cut; see ``aroundCounts``.
    case around(Int)
    /// The last ones before the cut that change a table; see ``TableChanges``. The table `*` means all of the database.
    case table(database: String, table: String)

    package static let aroundCounts: ClosedRange<Int> = 1...200
    /// A search for a table pauses after so many segments, so that the client can decide whether it goes on.
    package static let maxSegments: UInt64 = 8

    /// Reads `shop.coupons` or `shop.*`, also with backticks; nil if a part is missing.
    package init?(table text: String) {
        let parts = text.split(separator: text.hasPrefix("`") ? "`." : ".", maxSplits: 1)
        let names = parts.map { String($0.filter { $0 != "`" }) }
        guard names.count == 2, !names.contains(where: \.isEmpty) else { return nil }
        self = .table(database: names[0], table: names[1])
    }
}

/// The last changes of a table. Statements are counted apart, because the rows that were written after a TRUNCATE would hide it.
package struct TableChanges<Transaction> {
    private static var maxStatements: Int { 10 }
    package static var maxRowChanges: Int { 5 }

    /// The newest first.
    package private(set) var found: [Transaction] = []
    private var statementCount = 0

    package init() {}

    /// Whether it takes no more statements.
    package var isFull: Bool { statementCount == Self.maxStatements }

    /// Takes a change that is before all that it has, if there is room for its kind.
    package mutating func add(_ transaction: Transaction, effect: LocatedTransaction.Effect) {
        let isStatement = effect != .rows
        guard !isFull, isStatement || found.count - statementCount < Self.maxRowChanges else { return }
        found.append(transaction)
        if isStatement { statementCount += 1 }
    }
}
