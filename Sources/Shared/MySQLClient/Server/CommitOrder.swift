import Common

/// Finds a connection with two transactions. A client commits again only after it got an answer, so the first one was reported.
package struct CommitOrder: Sendable {
    private var last: [UInt32: GTID] = [:]
    /// The first transaction that was found to be reported; nil if there is none.
    package private(set) var reported: GTID?

    package init() {}

    /// Takes in a statement of a transaction. All must be from one run of the server.
    package mutating func take(_ statement: StatementHead, of gtid: GTID) {
        guard let earlier = last.updateValue(gtid, forKey: statement.threadID), earlier != gtid else { return }
        reported = reported ?? earlier
    }
}
