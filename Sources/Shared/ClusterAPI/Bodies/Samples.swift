/// `GET /v1/samples`: what the node that answers has measured in the last hour, for charts.
package struct SamplesAnswer: APIObject {
    @Field("This node's current time, in seconds since 1970.")
    package var now: UInt64
    @Field("About one sample for each second that this node was running in the last hour, oldest first.")
    package var samples: [LoadSample]

    package init() {}

    package init(now: UInt64, samples: [LoadSample]) {
        self.now = now
        self.samples = samples
    }
}

/// The work and the lags of a cluster in one second. What is not known is nil.
package struct LoadSample: APIObject {
    @Field("When the sample was taken, in seconds since 1970.")
    package var time: UInt64
    @Field("The rate at which transactions were committed to this node's log. Null in the first sample.")
    package var transactionsPerSecond: Double?
    @Field("The mean time for a quorum to store events. Null if this node was not the leader, or nothing was committed.")
    package var commitSeconds: Double?
    @Field("The mean time of a write to this node's disk. Null if nothing was written.")
    package var syncSeconds: Double?
    @Field("How far the cluster log lagged behind the upstream. Null if nothing was read.")
    package var upstreamLagSeconds: Double?
    @Field("The lag of the slowest replica: apply lag for a registered server, receive lag for others. Null if there are no replicas.")
    package var replicaLagSeconds: Double?
    @Field("The name of the slowest replica. Null if no replica lagged.")
    package var slowestReplica: String?

    package init() {}

    package init(time: UInt64) { self.time = time }
}
