/// The body of `POST /v1/recovery`: lets a node continue without the other region. Each request takes one step, so the client repeats it.
package struct RecoveryRequest: RequestParameters {
    @Field("The server to promote. Only a node of its region takes a step.")
    package var to: String
    @Field("Continue even if the other region shows a sign of life. It is then stopped.")
    package var force: Bool?
    @Field("If true, nothing is changed, and the response contains a plan.")
    package var dryRun: Bool?
    @Field("Do not read the archive. Set this only if the plan had an archive_problem.")
    package var withoutArchive: Bool?
    @Field("The warnings of the plan. If there are new ones after the restart, the error is change_in_progress; get a new plan then.")
    package var accepts: [String]?

    package init() {}

    package init(to: String) { self.to = to }
}

/// The answer to `POST /v1/recovery`.
package struct RecoveryAnswer: APIObject {
    /// How far a node has come.
    package struct Stage: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// The node is not in the server's region.
        package static let otherRegion: Stage = Stage(rawValue: "other_region")
        /// The node still reads the archive for the plan.
        package static let planning: Stage = Stage(rawValue: "planning")
        /// Its region has no quorum. Without `dry_run`, the node now restarts as the only member of a new cluster.
        package static let withoutQuorum: Stage = Stage(rawValue: "without_quorum")
        /// It has restarted, and has yet to take over the servers.
        package static let recovered: Stage = Stage(rawValue: "recovered")
        /// Its region has the votes and a quorum.
        package static let voting: Stage = Stage(rawValue: "voting")
        package static let allCases: [Stage] = [otherRegion, planning, withoutQuorum, recovered, voting]
    }

    @Field("The name of the node.")
    package var node: String
    @Field("How far the node has come. Repeat the request until this is voting.")
    package var stage: Stage
    @Field("The index of the last Raft log entry that the node has applied. Of several nodes, choose the one with the highest.")
    package var index: UInt64
    @Field("What continuing would keep and give up. Present only after a dry run, in the stages without_quorum and recovered.", .occasional)
    package var plan: RecoveryPlan?

    package init() {}

    package init(node: String, stage: Stage, index: UInt64) { (self.node, self.stage, self.index) = (node, stage, index) }
}

/// What a region has, and what it gives up if it continues alone.
package struct RecoveryPlan: APIObject {
    @Field("The region that continues.")
    package var region: String
    @Field("The region that is given up.")
    package var lostRegion: String
    @Field("The time of the newest commit in the node's log and the archive. Null if it is not known.")
    package var lastCommit: String?
    @Field("The time since the node last heard from the other region. Null if it has not since its start.")
    package var silentSeconds: UInt64?
    @Field("The transactions that the node gets from the archive.")
    package var archiveGTIDSet: String = ""
    @Field("The later transactions of the newest server that responds. The node reads them from there.")
    package var serversGTIDSet: String = ""
    @Field("The transactions at the end of the node's log that are not known to be committed. They move to abandoned/.")
    package var abandonedGTIDSet: String = ""
    @Field("Why the archive cannot be used. Otherwise null.")
    package var archiveProblem: String?
    @Field("What shows that the other region still runs. If there is any, do not continue without force.")
    package var signsOfLife: [String] = []
    @Field("What continuing gives up or risks.")
    package var warnings: [String] = []

    package init() {}

    package init(region: String, lostRegion: String) { (self.region, self.lostRegion) = (region, lostRegion) }
}

extension RecoveryPlan {
    /// The refusal of a request without force, for the node and for a client that has seen a sign of life itself.
    ///
    /// - Parameter isRecovered: whether the node has left the old cluster already.
    package func refusal(isRecovered: Bool) -> (message: String, hint: String) {
        let otherWay =
            isRecovered
            ? "To keep it, stop this node, empty its data directory, start it, and run kingbus-ctl apply."
            : "To move without a loss, run kingbus-ctl switchover --to SERVER."
        return (
            "the cluster may still be running: \(signsOfLife.joined(separator: "; "))",
            "\(otherWay) To stop it and continue here, add --force."
        )
    }
}
