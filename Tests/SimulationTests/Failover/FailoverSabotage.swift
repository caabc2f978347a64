/// Bugs that a simulated failover can have on purpose.
enum FailoverSabotage: CaseIterable, Sendable {
    /// The new primary reports commits before they are in the log.
    case opensWithoutACKs
    /// A former primary stops waiting for ACKs while clients are still connected.
    case endsWaitingFirst
    /// A former primary replicates again with rows that only it has.
    case undoesNothing
    /// Transactions that were read from a primary are stored although it has been closed since.
    case storesAfterClosing
    /// The next primary is opened before it has everything.
    case opensTooEarly
    /// GTIDs of undone transactions are not given to empty ones.
    case keepsGTIDs
    /// The fence takes all transactions of a server for unreported, and not only those that still wait.
    case fenceProvesAll
    /// A clean shutdown, which reports all waiting commits, is taken for a crash.
    case trustsShutdown
    /// What was written to a replica is covered as if it were harmless.
    case coversErrantRows
    /// A FLUSH at a replica is taken for a change of data.
    case holdsHarmless
    /// What was written during the undoing counts as undone.
    case countsLaterWrites
    /// A primary is replaced automatically although it was seen to report commits without an ACK.
    case ignoresLossRisk
    /// The entry that closes a primary lacks the time of its last answer.
    case forgetsLastAnswer
    /// A replication filter is not noticed.
    case ignoresFilters
    /// A server is opened while a replica accepts writes.
    case ignoresWritableReplicas
    /// A replica that has skipped transactions and applied later ones is not held.
    case ignoresGaps
    /// Two servers with one `server_id` are not noticed.
    case ignoresServerIDs
    /// The maintenance of the cluster is not noticed.
    case ignoresClusterMaintenance
    /// The maintenance of a server is not noticed.
    case ignoresServerMaintenance
    /// Maintenance of the cluster also stops the change that a person has asked for, before the new primary is open.
    case stopsChangeInMaintenance
    /// Maintenance stays after its time.
    case keepsMaintenance
    /// Zones are not noticed.
    case ignoresZones
    /// A silent primary is replaced after three seconds, whatever is set.
    case ignoresDetectTime
    /// One lost probe counts as a silent host.
    case trustsOneProbe
    /// A stalled MySQL whose accept queue is full counts as a silent host.
    case ignoresStall
    /// One refusal counts as a crash.
    case ignoresRefusalTime
    /// A closed port counts as a crash, although the dump goes on.
    case ignoresDump
    /// A primary that shuts down is replaced for its silence while its dump still brings transactions.
    case ignoresDraining
    /// More primaries are replaced within an hour than is set.
    case ignoresHourlyLimit
    /// A server that was promoted by hand is adopted and opened although it lacks transactions of the log.
    case adoptsIncomplete
    /// A step is committed without its event in the history.
    case skipsHistory
    /// A task changes a server without asking after its login whether its node still leads.
    case skipsConfirmation
    /// A new leader relies on a server at which a session of the former one is still open.
    case ignoresEarlierTasks
    /// The lock of a backup is not noticed.
    case ignoresBackups
    /// An automatic failover leaves the zone although a person has forbidden that.
    case crossesZones
    /// A server that is being given back is still changed or chosen.
    case ignoresLeaving
    /// The leader does not know which users the servers saw before their restart.
    case forgetsLogins
    /// A bypass marks only the primary.
    case bypassSkipsReplicas
    /// A bypass marks only the replicas.
    case bypassSkipsPrimary
    /// A bypass marks a replica without looking at it under the lock.
    case bypassSkipsCheck
    /// A bypass does not hold the primary's lock while it marks the replicas.
    case bypassReleasesPrimary
    /// A task does not check the mark under its lock.
    case taskIgnoresMark
    /// The leader does not notice marks.
    case ignoresMarks
    /// A bypass ends at a person's word, before commits wait again.
    case endsBypassAtOnce
    /// A primary is replaced although a node has seen a shutdown that the leader has not acknowledged.
    case ignoresShutdown
    /// A crash of a server without syncs is taken for a clean shutdown.
    case trustsUnsyncedServer
    /// A trimmed server is not given the GTIDs that were cut, so that a write there gets one of them.
    case keepsCutGTIDsFree
    /// The last server becomes the primary with a binlog that still has the transactions which it has rolled back.
    case skipsReset
    /// A server that has transactions which were rolled back elsewhere is taken to have the empty ones.
    case trustsCoveredGTIDs
    /// The mark of a replication filter ends with the filter.
    case forgetsFilter
    /// A server whose rows differ ranks like any other.
    case ignoresDifferences
    /// A server whose rows differ is never promoted.
    case excludesDiffering
    /// A server of the standby region is a candidate like any other.
    case ignoresRegions
    /// The leader neither completes a move of the votes nor gives it up.
    case forgetsMove

    var needsBypass: Bool {
        [
            .bypassSkipsReplicas, .bypassSkipsPrimary, .bypassSkipsCheck, .bypassReleasesPrimary, .taskIgnoresMark, .ignoresMarks,
            .endsBypassAtOnce,
        ]
        .contains(self)
    }
}
