/// `GET /v1/samples`: what the node that answers has measured in the last hour, for charts.
package struct SamplesAnswer: Codable, Hashable, Sendable {
    /// Seconds since 1970 by the node's clock.
    package var now: UInt64
    /// About one a second, the oldest first.
    package var samples: [LoadSample]

    package init(now: UInt64, samples: [LoadSample]) {
        self.now = now
        self.samples = samples
    }
}

/// The work and the lags of a cluster in one second. What is not known is nil.
package struct LoadSample: Codable, Hashable, Sendable {
    /// Seconds since 1970 by the node's clock.
    package var time: UInt64
    @Nullable package var transactionsPerSecond: Double? = nil
    /// The mean time until a majority had stored events; nil if the node did not lead, or nothing was committed.
    @Nullable package var commitSeconds: Double? = nil
    /// The mean time of a write to the node's disk; nil if nothing was written.
    @Nullable package var syncSeconds: Double? = nil
    @Nullable package var upstreamLagSeconds: Double? = nil
    /// The lag of the slowest replica: in applying for a registered server, in receiving for other readers.
    @Nullable package var replicaLagSeconds: Double? = nil
    /// The name of that replica; nil if none was behind.
    @Nullable package var slowestReplica: String? = nil

    package init(time: UInt64) { self.time = time }

    enum CodingKeys: String, CodingKey {
        case time
        case transactionsPerSecond = "transactions_per_second"
        case commitSeconds = "commit_seconds"
        case syncSeconds = "sync_seconds"
        case upstreamLagSeconds = "upstream_lag_seconds"
        case replicaLagSeconds = "replica_lag_seconds"
        case slowestReplica = "slowest_replica"
    }
}
