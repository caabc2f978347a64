import Common

/// The last answer of a primary that has crashed later. It proves only for a short time that commits there waited for the cluster. If they hang
/// for longer, a person may switch semi-synchronous replication off, and the binlog does not show that.
package struct LastAnswer: Sendable {
    private static let validSeconds: UInt64 = 10

    /// Why a transaction that is not covered may have been reported, as a clause.
    package static let objection: String = "the server wrote to its binlog more than \(validSeconds) s after its last response to Kingbus"

    private let time: UInt64

    /// - Parameter time: seconds since 1970 by the server's clock.
    package init(at time: UInt64) { self.time = time }

    /// Whether the server wrote a transaction soon enough. A session can set the time in the header of an event, but not that of its commit.
    package func covers(_ transaction: GTIDEvent) -> Bool {
        guard let written = transaction.immediateCommitTimestamp.map({ $0 / 1_000_000 }) else { return false }
        return written - min(written, time) <= Self.validSeconds
    }
}
