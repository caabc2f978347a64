import Common
import LogFormat
import MySQLClient

/// Everything that one node sees at one moment: its copy of the cluster log, its polls of the servers, and the other nodes' reports about
/// the primary. Each ``FailoverDecision/View`` is made from it. No property has a default, so that the simulation cannot leave one out.
struct FailoverObservation {
    /// The binlog dump with which this node replicates from the primary.
    struct Dump {
        /// Whether the dump runs, and the cluster has disk space for its transactions.
        var isReading: Bool
        /// Whether the primary's side has ended the dump, and no new dump has begun.
        var isBroken: Bool
        /// The time since its last transaction, in seconds.
        var quietSeconds: Double
    }

    /// What this node knows about other generations of its cluster; the names are those of the ``FailoverDecision/View``.
    struct Generations {
        var isReplaced: Bool = false
        var signsOfLife: [String] = []
        var reports: [AbandonedTransactions] = []
    }

    var settings: ClusterSettings
    /// See ``Regions/voting(in:)``.
    var votingRegion: String?
    /// See ``FailoverDecision/View/log``, ``FailoverDecision/View/required`` and ``FailoverDecision/View/purged``.
    var log: GTIDSet
    var required: GTIDSet
    var purged: GTIDSet
    /// The responses of the last seconds, by name. Read them before the log, or a transaction that arrives in between would look errant.
    var responses: [String: ServerMonitor.Response]
    /// The last response of each server, however old.
    var lastResponses: [String: ServerMonitor.Response]
    /// See ``ServerRecord/formerReaders``, ``ServerRecord/refusesLogin`` and ``ServerRecord/isRequested``.
    var formerReaders: [String: [DirectReader]]
    var refusingLogins: Set<String>
    var requested: Set<String>
    /// Nil while the node starts.
    var witnesses: (any PrimaryWitnesses)?
    var dump: Dump
    /// Whether the primary's host has refused this node's last connection.
    var isPortClosed: Bool
    /// The address at which replicas connect to this node.
    var address: HostPort?
    /// Seconds since 1970.
    var now: UInt64
    var generations: Generations
}

extension FailoverDecision.View {
    /// The view without what only the leader remembers; ``FailoverMemory`` adds that.
    init(_ seen: FailoverObservation) {
        self.init(settings: seen.settings.failover, log: seen.log, required: seen.required)
        purged = seen.purged
        votingRegion = seen.votingRegion
        hasLevelNine = seen.settings.featureLevel >= .nine
        isOrderChecked = hasLevelNine
        address = seen.address
        now = seen.now
        isReadingBinlog = seen.dump.isReading
        for (name, response) in seen.responses {
            self[name].facts = response.facts
            self[name].progress = response.progress
        }
        for (name, response) in seen.lastResponses {
            self[name].serverID = response.facts.serverID
            self[name].lastRelease = response.facts.release
            self[name].lastAccounts = response.facts.accounts
        }
        for (name, readers) in seen.formerReaders { self[name].formerReaders = readers }
        for name in seen.refusingLogins { self[name].refusesLogin = true }
        for name in seen.requested { self[name].isRequested = true }
        guard let step = settings.primary else { return }
        if let primary = settings[step.server] { setPrimaryHealth(of: primary, from: seen) }
        setGenerations(from: seen)
        // A bypass marker counts only if it comes from the registered server, and not from another server at its address.
        let marks = seen.lastResponses.compactMap { settings[$0]?.serverUUID == $1.facts.serverUUID ? $1.facts.bypass : nil }
        setBypasses(marks: marks)
    }

    private mutating func setGenerations(from seen: FailoverObservation) {
        let own = settings.recovery?.generation ?? .first
        isReplaced =
            seen.generations.isReplaced
            || seen.responses.contains { settings[$0]?.serverUUID == $1.facts.serverUUID && $1.facts.generation ?? .first > own }
        guard let recovery = settings.recovery else { return }
        (signsOfLife, reports) = (seen.generations.signsOfLife, seen.generations.reports)
        if settings.isInheriting { lossRisk = "the recovered cluster has not read all its transactions yet" }
        // A replica may still be connected to a node of the old cluster, or wait for one.
        let former = recovery.formerMembers.members.compactMap { HostPort(parsing: $0.mysqlAddress) }
        // The log does not know the nodes of another recovery from the same past, but only nodes accept this login.
        let stray = seen.responses.values.compactMap { response in
            response.facts.channel.flatMap { channel in
                let isStray = !channel.isConnected || settings.isUncompared(response.facts.serverUUID)
                return isStray && channel.user == ClusterSettings.serverUser && !sources.all.isEmpty ? channel.source : nil
            }
        }
        sources.lost.formUnion(Set(former + stray).subtracting(sources.serving + sources.all))
    }

    private mutating func setPrimaryHealth(of primary: RegisteredServer, from seen: FailoverObservation) {
        isDumpBroken = seen.dump.isBroken
        drainSeconds = seen.isPortClosed ? seen.dump.quietSeconds : nil
        isBarred = seen.settings.upstream.barsForLoss(primary.serverUUID)
        guard let witnesses = seen.witnesses else { return primaryQuietSeconds = 0 }
        sources = witnesses.sources
        isPrimaryUnreachable = witnesses.isUnreachable(primary.name)
        isPrimaryRefusing = witnesses.isRefusing(primary.name)
        isPrimaryHostSilent = witnesses.isHostSilent(primary.name)
        primaryQuietSeconds = witnesses.quietSeconds(of: primary.name)
        lossRisk = witnesses.lossRisk(about: primary.name, log: log)
        respondedAt = witnesses.timeOfLastResponse(of: primary.name)
    }
}
