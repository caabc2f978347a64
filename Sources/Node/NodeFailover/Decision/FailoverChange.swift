import Common
import LogFormat
import NodeUpstream

extension FailoverDecision {
    /// A decision that the leader writes to the cluster log as one entry. Only a ``ServerTask`` changes a MySQL server.
    package enum Change: Hashable, Sendable {
        /// Begin the switchover of a ``Regions/Move``.
        case beginSwitchover
        /// Give a move up, so that the votes return to the primary's region. The reason is a clause.
        case endMove(reason: String)
        /// Abort a switchover, so that the primary stays.
        case abortSwitchover
        /// Remove each maintenance whose time is over.
        case endMaintenance
        /// A primary change during maintenance of the cluster is complete, so the maintenance applies again.
        case resumeMaintenance
        /// Replicate from the primary again. The cluster had stopped because a crash cost the primary transactions, which it has recovered.
        case unbar(serverUUID: String)
        /// Stop acknowledging the primary, and begin a new epoch. ``View/lossRisk`` and ``View/respondedAt`` are stored with the former
        /// primary for its rejoin, and the ``PrimaryStep/symptom`` with the step.
        case stopAcknowledging(
            PrimaryStep.Cause, target: String = "", lossRisk: String? = nil, respondedAt: UInt64? = nil, symptom: PrimaryStep.Symptom? = nil
        )
        /// Name the candidate that is to be promoted.
        case choose(String)
        /// Name the chosen server as the primary. A later task makes it writable.
        case promote(String)
        /// Store which scheduled events are enabled at the primary.
        case events(ScheduledEvents)
        /// Store ``FailoverSettings/usersSeen``.
        case usersSeen([String])
        /// Store the named replication channels that run at the primary, or were interrupted.
        case imports([ImportChannel])
        case bypasses([BypassRecord])
        /// A server runs with durable or non-durable settings now, or has become suspect.
        case durability(of: String, from: Durability, to: Durability)
        /// A server has a replication filter, so it may lack rows from now on.
        case filtered(String)
        /// A server no longer counts as compared, because its rows may have changed since.
        case discardComparison(of: String)
        /// A ``BinlogReset`` begins or has ended.
        case beginReset(of: String, keeping: GTIDSet)
        case endReset(of: String)
        /// These GTIDs were rolled back at another server, and this server lacks their rows, so they no longer keep it from serving.
        case checked(GTIDSet, of: String)
        /// Claim the generation of a recovery for this server; see ``FailoverDecision/claim(for:)``.
        case claim(String, keepsPrimary: Bool, log: GTIDSet, unregistered: [String])
        /// See ``Recovery/signOfLife``.
        case signOfLife(String)
        /// The log has all transactions of the first primary after a recovery; see ``Recovery/inherited``.
        case inherit(GTIDSet, isPrimaryWritable: Bool)
        /// A server has no transactions that only the old cluster had. If it was a primary there, it has to rejoin.
        case compared(String, rejoins: Bool)
        /// Record transactions that only the old cluster had, and hold the server that has them, if any.
        case abandon(AbandonedTransactions, emptied: GTIDSet, hold: Hold?)
        /// A former primary enters the next stage of its rejoin, or a server is held. The labels are those of ``RegisteredServer``.
        case standing(
            RegisteredServer.Standing, of: String, surplus: GTIDSet = GTIDSet(), reason: String = "",
            holdCause: RegisteredServer.HoldCause = .other)
    }

    /// The hold of a server for abandoned transactions. The names are those of ``RegisteredServer``.
    package struct Hold: Hashable, Sendable {
        var name: String
        var surplus: GTIDSet
        var reason: String
        var cause: RegisteredServer.HoldCause
        /// False if only a re-clone can end the hold.
        var isCompared: Bool = true
    }
}

extension FailoverDecision.Change {
    /// Applies the change to the settings that the leader is about to write to the log. Returns false if the change no longer fits them,
    /// for example because the primary has changed since the decision, which was made in `epoch`.
    package func apply(to settings: inout ClusterSettings, epoch: UInt64, at now: UInt64) -> Bool {
        guard let primary = settings.failover.primary, primary.epoch == epoch else { return false }
        switch self {
        case .beginSwitchover: return settings.failover.regions.move.map { settings.leavePrimary(to: $0.server, at: now) } ?? false
        case .endMove: return settings.failover.regions.move.take() != nil
        case .abortSwitchover: return settings.keepPrimary(at: now)
        case .endMaintenance: settings.failover.endMaintenance { $0.until <= now }
        case .resumeMaintenance: return settings.resumeMaintenance(in: epoch, at: now)
        case .unbar(let serverUUID): return settings.upstream.unbar(serverUUID)
        case .stopAcknowledging(let cause, let target, let lossRisk, let respondedAt, let symptom):
            // A maintenance may have begun since the decision.
            if cause.isAutomatic, settings.failover.maintenanceOfPrimary(at: now) != nil { return false }
            guard settings.closePrimary(of: epoch, because: cause, to: target, at: now) else { return false }
            settings.recordSymptom(symptom)
            return settings.noteLastAnswer(of: primary.server, lossRisk: lossRisk, answeredAt: respondedAt)
        case .choose(let name): return settings.choose(name, during: primary, at: now)
        case .promote(let name): return settings.openPrimary(name, of: epoch, at: now)
        case .events(let events): return settings.recordScheduledEvents(events)
        case .usersSeen(let users): settings.failover.usersSeen = users
        case .imports(let channels): settings.failover.importChannels = channels
        case .bypasses(let bypasses): settings.record(bypasses: bypasses)
        case .durability(let name, let old, let new): return settings.changeDurability(of: name, from: old, to: new)
        case .filtered(let name): return settings.recordFilter(at: name)
        case .discardComparison(let name):
            guard let server = settings.failover[name] else { return false }
            settings.failover.rows.discardComparison(of: server.serverUUID)
        case .beginReset(let name, let kept): return settings.beginReset(of: name, keeping: kept)
        case .endReset(let name): return settings.endReset(of: name)
        case .checked(let gtids, let name): settings.recordCheck(of: gtids, at: name)
        case .claim(let name, let keeps, let log, let unregistered):
            return settings.claim(for: name, keepsPrimary: keeps, log: log, unregistered: unregistered, at: now)
        case .signOfLife(let clause): settings.failover.recovery?.signOfLife = clause
        case .inherit(let log, let isWritable):
            // The time of a move begins only now.
            settings.failover.regions.move = settings.failover.regions.move.map { Regions.Move(to: $0.server, at: now) }
            return settings.inherit(log, isPrimaryWritable: isWritable)
        case .compared(let name, let rejoins):
            return settings.recordComparison(of: name) && (!rejoins || settings.setStanding(.fenced, of: name))
        case .abandon(let transactions, let emptied, let hold):
            guard settings.abandon(transactions, emptied: emptied, of: hold?.name, at: now) else { return false }
            guard let hold else { return true }
            return (!hold.isCompared || settings.recordComparison(of: hold.name))
                && settings.hold(hold.name, because: hold.cause, errant: hold.surplus, reason: hold.reason)
        case .standing(let standing, let name, let errant, let reason, let cause):
            if standing == .held { return settings.hold(name, because: cause, errant: errant, reason: reason) }
            return settings.setStanding(standing, of: name, surplus: errant, reason: reason)
        }
        return true
    }
}

extension ClusterSettings {
    /// The maintenance of the cluster, which has an empty server name, is suspended while its epoch is older than the primary's.
    fileprivate mutating func resumeMaintenance(in epoch: UInt64, at now: UInt64) -> Bool {
        guard var maintenance = failover.maintenance(of: "", at: now) else { return false }
        maintenance.epoch = epoch
        failover.begin(maintenance)
        return true
    }

    fileprivate mutating func choose(_ name: String, during step: PrimaryStep, at now: UInt64) -> Bool {
        let wasMember = failover[step.server]?.standing == .member
        guard choosePrimary(name, of: step.epoch, at: now) else { return false }
        guard wasMember, failover[step.server]?.standing == .left else { return true }
        // The replica that was chosen earlier now counts as a former primary. A rejoin normally rolls back the last commits before a crash,
        // because they still waited for an ACK. But if clients wrote to this server, an operator had made it writable without semi-sync.
        // With a `reason`, its rejoin leaves such commits to an operator.
        return setStanding(.left, of: step.server, reason: "its commits never waited for a semi-sync ACK from the cluster")
    }
}

extension UpstreamSettings {
    /// Whether the cluster refuses to replicate from a server, because the server had lost transactions that it had committed itself.
    func barsForLoss(_ serverUUID: String) -> Bool {
        blocks.contains { $0.serverUUID == serverUUID && $0.code == UpstreamFailure.code(of: .upstreamErrant) }
    }

    fileprivate mutating func unbar(_ serverUUID: String) -> Bool {
        guard barsForLoss(serverUUID) else { return false }
        blocks.removeAll { $0.serverUUID == serverUUID }
        version += 1
        return true
    }
}
