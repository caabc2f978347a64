import NIOCore

/// The number of semi-synchronous replicas of a server, without old connections of nodes.
///
/// If a node dies or stops leading, the server counts its connection until it notices that it is closed. So several replicas count only if the server
/// still reports them after two seconds.
struct SemiSyncReplicaCount {
    private static let minDuration = TimeAmount.seconds(2)

    /// When the server first reported several replicas; nil if it reports none or one.
    private var severalSince: NIODeadline?

    /// - Parameter count: what the server has reported.
    mutating func value(after count: Int, at now: NIODeadline) -> Int {
        severalSince = count > 1 ? severalSince ?? now : nil
        return severalSince.map { now - $0 < Self.minDuration ? 1 : count } ?? count
    }
}
