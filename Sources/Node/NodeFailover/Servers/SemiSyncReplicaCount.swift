import NIOCore

/// Filters a server's count of semi-sync replicas for the ``ServerPoller``. A count above one means that a replica besides Kingbus can
/// acknowledge commits, so that a failover could lose them.
/// If a node dies or stops leading, the server still counts its connection until it notices that the connection is closed. So a count above
/// one is passed on only if the server still reports it after two seconds.
struct SemiSyncReplicaCount {
    private static let minDuration = TimeAmount.seconds(2)

    /// When the server first reported several replicas; nil if it reports none or one.
    private var severalSince: NIODeadline?

    /// Returns what the poller passes on, after the server has reported `count` replicas.
    mutating func value(after count: Int, at now: NIODeadline) -> Int {
        severalSince = count > 1 ? severalSince ?? now : nil
        return severalSince.map { now - $0 < Self.minDuration ? 1 : count } ?? count
    }
}
