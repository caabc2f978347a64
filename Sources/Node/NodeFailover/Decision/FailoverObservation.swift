import Common
import LogFormat
import MySQLClient

/// All that one node sees at one moment. It is the only source of a ``FailoverDecision/View``, in the product and in the simulation.
///
/// No property has a default, so that the simulation cannot leave out a new one.
struct FailoverObservation {
    /// The node's dump from the primary.
    struct Dump {
        /// Whether it runs, and the cluster has space to store what it brings.
        var isPulling: Bool
        /// Whether it was ended from the primary's side, and no other one has begun.
        var isCut: Bool
        /// The time since its last transaction, in seconds.
        var quietSeconds: Double
    }

    var settings: ClusterSettings
    /// See ``FailoverDecision/View/log``, ``FailoverDecision/View/required`` and ``FailoverDecision/View/purged``.
    var log: GTIDSet
    var required: GTIDSet
    var purged: GTIDSet
    /// The responses of the last seconds, by the server's name. They must be read before the log. Otherwise a transaction that arrives in
    /// between would look errant.
    var answers: [String: ServerMonitor.Answer]
    /// The last response of each server, however old.
    var lastAnswers: [String: ServerMonitor.Answer]
    /// See the properties of ``ServerRecord``.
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
}

extension FailoverDecision.View {
    /// The view without what only the leader remembers; ``FailoverMemory`` adds that.
    init(_ seen: FailoverObservation) {
        self.init(settings: seen.settings.failover, log: seen.log, required: seen.required)
        purged = seen.purged
        address = seen.address
        now = seen.now
        isPulling = seen.dump.isPulling
        for (name, answer) in seen.answers {
            self[name].facts = answer.facts
            self[name].progress = answer.progress
        }
        for (name, answer) in seen.lastAnswers { self[name].serverID = answer.facts.serverID }
        for (name, readers) in seen.formerReaders { self[name].formerReaders = readers }
        for name in seen.refusingLogins { self[name].refusesLogin = true }
        for name in seen.requested { self[name].isRequested = true }
        guard let step = settings.primary else { return }
        if let primary = settings[step.server] { takeSigns(of: primary, from: seen) }
        let marks = seen.lastAnswers.compactMap { settings[$0]?.serverUUID == $1.facts.serverUUID ? $1.facts.bypass : nil }
        take(marks: marks)
    }

    private mutating func takeSigns(of primary: RegisteredServer, from seen: FailoverObservation) {
        isDumpCut = seen.dump.isCut
        drainSeconds = seen.isPortClosed ? seen.dump.quietSeconds : nil
        isBarred = seen.settings.upstream.barsForLoss(primary.serverUUID)
        guard let witnesses = seen.witnesses else { return primaryQuietSeconds = 0 }
        sources = witnesses.sources
        isPrimarySilent = witnesses.isSilent(primary.name)
        isPrimaryRefusing = witnesses.isRefusing(primary.name)
        primaryQuietSeconds = witnesses.quietSeconds(of: primary.name)
        lossRisk = witnesses.lossRisk(about: primary.name, log: log)
        answeredAt = witnesses.timeOfLastAnswer(of: primary.name)
    }
}
