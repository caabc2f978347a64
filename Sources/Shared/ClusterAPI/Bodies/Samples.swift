/// `GET /v1/samples`: what the node that answers has measured in the last hour, for charts.
package struct SamplesAnswer: APIObject {
    @Field("The time of the node that answers, in seconds since 1970.")
    package var now: UInt64
    @Field("About one for each second of the last hour in which this node has run, the oldest first.")
    package var samples: [LoadSample]

    package init() {}

    package init(now: UInt64, samples: [LoadSample]) {
        self.now = now
        self.samples = samples
    }
}

/// The work and the lags of a cluster in one second. What is not known is nil.
package struct LoadSample: APIObject {
    @Field("When it was measured, in seconds since 1970.")
    package var time: UInt64
    @Field("How fast transactions were committed to this node's log. Null in the first sample.")
    package var transactionsPerSecond: Double?
    @Field("The mean time until a majority had stored events. Null if this node did not lead, or nothing was committed.")
    package var commitSeconds: Double?
    @Field("The mean time of a write to this node's disk. Null if nothing was written.")
    package var syncSeconds: Double?
    @Field("How far the log was behind the upstream. Null if nothing was read.")
    package var upstreamLagSeconds: Double?
    @Field("The lag of the slowest replica: in applying for a registered server, in receiving for others. Null without replicas.")
    package var replicaLagSeconds: Double?
    @Field("The name of that replica. Null if none was behind.")
    package var slowestReplica: String?

    package init() {}

    package init(time: UInt64) { self.time = time }
}
