/// The body of `PUT /v1/drill`: the result of an attempt to restore a backup and to roll it forward. The node adds the time.
package struct DrillReport: RequestParameters {
    @Field("Whether the backup was restored and rolled forward, and no difference was found.")
    package var passed: Bool
    @Field("Why the restore drill failed. Required if it failed.")
    package var reason: String?
    @Field("The name of the backup, such as its path.")
    package var backup: String
    @Field("The transactions in the backup. Required if the drill passed.")
    package var backupGTIDSet: String?
    @Field("When the backup was taken, in seconds since 1970. A time in the future is ignored.")
    package var backupTime: WholeNumber?
    @Field("The restored server's final GTID set. Required if the drill passed.")
    package var restoredGTIDSet: String?
    @Field("How many seconds the restore took. Required if the drill passed.")
    package var seconds: WholeNumber?
    @Field("Whether the restored rows were compared with those of a running server.")
    package var compared: Bool?
    @Field("The time until the next drill is due: seconds, or a string like 7d; 0 for never. If omitted, the interval is unchanged.")
    package var everySeconds: AgeAmount?
    @Field("The tables that the drill restored, such as shop.*, or * for all. Each selection has its own record.")
    package var selection: String?
    @Field("The tables that were deliberately excluded.")
    package var excluded: String?
    @Field(
        "Sets the recovery window: seconds, or a string like 7d. The cluster log is retained so that the backups that restore drills "
            + "verified can be rolled forward to any time in this window. If 0, it is retained only for the last verified backup.")
    package var windowSeconds: AgeAmount?
    @Field("An alert is raised if the last verified backup is older than this: seconds, or a string like 26h. If 0, the default applies.")
    package var maxAgeSeconds: AgeAmount?
    @Field("If true, the report is only validated, and nothing is recorded.")
    package var dryRun: Bool?

    package init() {}

    /// A drill that has passed.
    ///
    /// - Parameters:
    ///   - backupTime: seconds since 1970; nil if it is not known.
    ///   - seconds: how long the restore took.
    package init(
        passed backup: String, backupGTIDSet: String, backupTime: UInt64?, restoredGTIDSet: String, seconds: UInt64, compared: Bool,
        everySeconds: UInt64? = nil
    ) {
        self.passed = true
        self.backup = backup
        self.backupGTIDSet = backupGTIDSet
        self.backupTime = backupTime.map(WholeNumber.init)
        self.restoredGTIDSet = restoredGTIDSet
        self.seconds = WholeNumber(seconds)
        self.compared = compared
        self.everySeconds = everySeconds.map(AgeAmount.init(seconds:))
    }

    /// A drill that has failed. It names no GTIDs, so the cluster also records it if the backup is from another cluster.
    package init(failed backup: String, reason: String, everySeconds: UInt64? = nil) {
        self.passed = false
        self.backup = backup
        self.reason = reason
        self.everySeconds = everySeconds.map(AgeAmount.init(seconds:))
    }
}

/// `GET /v1/drill`, and the answer to a change of it: what drills have proved, and whether that still holds. With several selections of
/// tables, the fields are those of the one in the worst state.
package struct DrillAnswer: APIObject {
    package struct State: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// No drill is recorded.
        package static let untried: State = State(rawValue: "untried")
        /// The last drill has passed, and the nodes or the archive have all of the log since its backup.
        package static let recoverable: State = State(rawValue: "recoverable")
        /// The last drill has failed.
        package static let failed: State = State(rawValue: "failed")
        /// The last drill has passed, but a part of the log since its backup is gone.
        package static let broken: State = State(rawValue: "broken")
        /// The last drill has passed, but the node cannot see whether the log since its backup is complete.
        package static let unknown: State = State(rawValue: "unknown")
        package static let allCases: [State] = [untried, recoverable, failed, broken, unknown]
    }

    @Field("The state is recoverable only if the last restore drill passed and all binlogs since its backup are available.")
    package var state: State
    @Field("A one-line description of the state.")
    package var summary: String
    @Field("The last successful drill. Absent if there is none.", .occasional)
    package var passed: PassedDrill?
    @Field("The last drill. Present only if it failed.", .occasional)
    package var failed: FailedDrill?
    @Field("The interval between drills, in seconds. Null if no drill is expected.")
    package var everySeconds: UInt64?
    @Field("Until when the cluster log since the verified backup is exempt from the retention limits: RFC 3339, UTC. Null if not exempt.")
    package var heldUntil: String?
    /// Every supported cluster can record a drill, so this is always null. Scripts may still read the key.
    @Field("Why the cluster cannot record a drill yet. Null if it can.")
    package var refusal: String?
    @Field("Each selection of tables, worst state first. Present only if a drill has specified a selection.", .occasional)
    package var selections: [SelectionDrills]?

    package init() {}

    package init(state: State, summary: String) {
        self.state = state
        self.summary = summary
    }
}

/// What the drills of one selection of tables have proved.
package struct SelectionDrills: APIObject {
    @Field("The tables, or * for all.")
    package var selection: String
    @Field("The state is recoverable only if the last restore drill passed and all binlogs since its backup are available.")
    package var state: DrillAnswer.State
    @Field("A one-line description of the state.")
    package var summary: String
    @Field("The time of the oldest verified backup that can be rolled forward to the present: RFC 3339, UTC. Null if none is known.")
    package var recoverableFrom: String?
    @Field("The recovery window for verified backups, in seconds. Null if the cluster log is retained only for the last backup.")
    package var windowSeconds: UInt64?

    package init() {}
}

/// A drill that has passed.
package struct PassedDrill: APIObject {
    @Field("When the drill was reported: RFC 3339, UTC.")
    package var time: String
    @Field("The name of the backup.")
    package var backup: String
    @Field("The transactions in the backup.")
    package var backupGTIDSet: String
    @Field("When the backup was taken: RFC 3339, UTC. Null if unknown.")
    package var backupTime: String?
    @Field("How many seconds the restore took.")
    package var seconds: UInt64
    @Field("Whether the restored rows were compared with those of a running server.")
    package var compared: Bool

    package init() {}

    package init(time: String, backup: String, backupGTIDSet: String, backupTime: String?, seconds: UInt64, compared: Bool) {
        self.time = time
        self.backup = backup
        self.backupGTIDSet = backupGTIDSet
        self.backupTime = backupTime
        self.seconds = seconds
        self.compared = compared
    }
}

/// A drill that has failed.
package struct FailedDrill: APIObject {
    @Field("When the drill was reported: RFC 3339, UTC.")
    package var time: String
    @Field("The name of the backup.")
    package var backup: String
    @Field("Why the drill failed.")
    package var reason: String

    package init() {}

    package init(time: String, backup: String, reason: String) {
        self.time = time
        self.backup = backup
        self.reason = reason
    }
}

/// The body of `PUT /v1/holds`: keeps the log for a recovery that runs. A second request with the same name renews the hold.
package struct HoldRequest: RequestParameters {
    @Field("A unique name for the recovery.")
    package var name: String
    @Field("The transactions in the backup being restored. All later transactions are retained.")
    package var gtidSet: String

    package init() {}

    package init(name: String, gtidSet: String) {
        self.name = name
        self.gtidSet = gtidSet
    }
}

/// The answer to a change of a hold.
package struct HoldAnswer: APIObject {
    @Field("When the cluster log stops being retained for the recovery, unless renewed: RFC 3339, UTC. Null if the hold was released.")
    package var until: String?

    package init() {}
}
