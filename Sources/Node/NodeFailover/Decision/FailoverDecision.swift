import Common
import LogFormat
import MySQLClient
import NodeUpstream

/// Decides what the leader does next with the registered servers. It is a value without IO or a clock.
///
///     switch FailoverDecision(view).next {
///     case .change(let change): …        // one entry of the log
///     case .perform(let task, let on): … // at one server
///     case .wait: …
///     }
///
/// Everything that must survive a change of the leader is in ``FailoverSettings``. So a new leader gets the same answer, and repeats at most one
/// task at each server.
package struct FailoverDecision {
    /// What the leader knows.
    package struct View: Sendable {
        package var settings: FailoverSettings
        /// Every committed transaction.
        package var log: GTIDSet
        /// The transactions that the next primary must have. This leaves out transactions that the cluster never got, and those whose loss a person
        /// has accepted.
        package var required: GTIDSet
        /// The transactions that the nodes can no longer serve.
        var purged = GTIDSet()
        /// The last answer of each server that answers, if it is newer than the last task at that server. In ``PrimaryStep/Step/closed`` and later
        /// steps the log no longer grows, so that answers can be compared with it.
        package var facts: [String: ObservedServer] = [:]
        /// What the answers of each server have shown over time.
        package var progress: [String: ServerProgress] = [:]
        /// The `server_id` of each server in its last answer, however old.
        package var serverIDs: [String: UInt32] = [:]
        /// Whether a majority of the voters gets no answer from the primary, and no voter that can be reached gets one.
        package var isPrimarySilent = false
        /// The time since the primary's last sign of life to any voter, in seconds.
        var primaryQuietSeconds = Double.infinity
        /// Whether the primary's machine has refused the connections of a majority of the voters for ``FailoverPolicy/crashMilliseconds``, and
        /// no voter that can be reached gets an answer.
        var isPrimaryRefusing = false
        /// Whether this leader's dump was ended from the primary's side, and no other one has begun.
        var isDumpCut = false
        /// The time since the dump's last transaction, in seconds, if the primary's port is closed for this node; otherwise nil.
        var drainSeconds: Double?
        /// Why the primary may have reported commits that the cluster does not have; nil if there is no reason. It comes from the primary's last
        /// answer to any node, which may be old.
        package var lossRisk: String?
        /// The time of that answer, in seconds since 1970 by the primary's clock.
        package var answeredAt: UInt64?
        /// Whether the cluster pulls from the primary at the moment, and has space to store what it gets.
        package var isPulling = false
        /// Whether the cluster refuses to pull from the primary, because the primary had lost transactions that it had committed itself.
        package var isBarred = false
        /// The bypasses that have not ended, the newest last; see ``take(marks:remembered:)``.
        package var bypasses: [BypassRecord] = []
        /// The ids of the bypasses that a leader has recorded.
        var recordedBypasses: Set<UInt64> = []
        var bypassProgress = BypassProgress()
        /// The readers of each server when it last accepted writes, apart from the nodes and the registered servers.
        var formerReaders: [String: [DirectReader]] = [:]
        /// What a planned change has last waited for; empty if that is not known.
        var leavingWait = ""
        /// Whether this leader has written the current step itself.
        var isOwnStep = false
        /// For how long this node has known the current step, in seconds.
        var stepAge = 0.0
        /// The time since this leader closed the primary in a planned change, in seconds; nil if the last change was another one.
        var plannedAge: Double?
        /// The answers that are not in ``facts`` because a session that is not a running task holds the ``TaskLock`` there. They can show a danger,
        /// but never prove that something is safe.
        var unsettled: [String: ObservedServer] = [:]
        /// See ``RequestedChanges/servers(in:)``.
        var requested: Set<String> = []
        /// The replicas whose source could not be changed. Kingbus may have left their receiver stopped.
        var unmoved: Set<String> = []
        /// The servers that answer, but at which a new login fails. Every task needs one.
        package var refusing: Set<String> = []
        /// The servers that answer, and are not in ``facts`` only because they have not answered since their last task.
        var outdated: Set<String> = []
        /// Candidates that failed in this epoch.
        var failed: Set<String> = []
        /// The servers with a task that failed and must not be repeated yet.
        var backingOff: Set<String> = []
        /// The servers at which a task that ``ServerTask/isOptional`` has ended just now. If that had no effect, it must not be repeated at once.
        var restored: Set<String> = []
        /// The task that is under way for each server.
        var running: [String: ServerTask] = [:]
        /// What this leader's tasks have shown about each server.
        var evidence: [String: Evidence] = [:]
        var crashChecks: [String: CrashCheck] = [:]
        /// Whether the hook has yet to allow the next step; see ``HookSchedule``.
        var waitsForHook = false
        /// Why the hook `closed` has failed, if the change waits for its success. It completes "the hook …".
        var hookFailure: String?
        /// Whether Kingbus has tried to enable scheduled events just now.
        var areEventsBackingOff = false
        package var featureLevel = FeatureLevel.supported
        /// The address at which replicas connect to this node.
        var address: HostPort?
        var sources = ReplicaSources()
        /// Seconds since 1970.
        package var now: UInt64 = 0
    }

    /// What tasks have shown about the transactions that only one server has.
    struct Evidence: Hashable, Sendable {
        /// Transactions that no client can miss: no client was told that they are committed, or they change no data.
        var expendable = GTIDSet()
        /// The transactions that the last task has undone; nil if it was another task.
        var undone: GTIDSet?
        /// The GTIDs that the server has from ``ServerTask/skip(_:)``.
        var skipped = GTIDSet()
        /// The run of the last ``ServerTask/refetchRelayLog(inRun:)`` that has succeeded.
        var refetchedRun: UInt64?
        /// Why the last task cannot succeed before a person has done something.
        var reasonToHold: String?
        var holdCause = RegisteredServer.HoldCause.other
    }

    /// A ``ServerTask/findCrash(after:before:)``, and its result.
    struct CrashCheck: Hashable, Sendable {
        var task: ServerTask
        var hasCrashed: Bool
    }

    enum Action: Hashable, Sendable {
        case wait(for: String)
        case change(Change)
        case perform(ServerTask, on: String)
    }

    /// A step for the log.
    package enum Change: Hashable, Sendable {
        case keep
        /// Remove each maintenance whose time is over.
        case endMaintenance
        /// A change of the primary during maintenance of the cluster is complete.
        case resumeMaintenance
        /// Pull from the primary again, because it has got back its lost transactions.
        case trust(serverUUID: String)
        /// ``View/lossRisk`` and ``View/answeredAt`` are stored with the primary, and ``PrimaryStep/hasCrashed`` with the step.
        case close(PrimaryStep.Cause, target: String = "", lossRisk: String? = nil, answeredAt: UInt64? = nil, hasCrashed: Bool = false)
        case choose(String)
        case open(String)
        case events(ScheduledEvents)
        /// Bypasses have begun or ended.
        case bypasses([BypassRecord])
        case durability(of: String, from: Durability, to: Durability)
        case standing(
            RegisteredServer.Standing, of: String, surplus: GTIDSet = GTIDSet(), reason: String = "",
            holdCause: RegisteredServer.HoldCause = .other)

        /// - Parameter epoch: the epoch of the view that led to this change.
        /// - Returns: false if the settings have changed since, so that it no longer fits.
        package func apply(to settings: inout ClusterSettings, epoch: UInt64, at now: UInt64) -> Bool {
            guard let primary = settings.failover.primary, primary.epoch == epoch else { return false }
            switch self {
            case .keep: return settings.keepPrimary(at: now)
            case .endMaintenance:
                settings.failover.endMaintenance { $0.until <= now }
                return true
            case .resumeMaintenance:
                guard var maintenance = settings.failover.maintenance(of: "", at: now) else { return false }
                maintenance.epoch = epoch
                settings.failover.begin(maintenance)
                return true
            case .trust(let serverUUID):
                guard settings.upstream.barsForLoss(serverUUID) else { return false }
                settings.upstream.blocks.removeAll { $0.serverUUID == serverUUID }
                settings.upstream.version += 1
                return true
            case .close(let cause, let target, let lossRisk, let answeredAt, let hasCrashed):
                // A maintenance may have begun since the decision.
                if cause.isAutomatic, settings.failover.maintenanceOfPrimary(at: now) != nil { return false }
                guard settings.closePrimary(of: epoch, because: cause, to: target, at: now) else { return false }
                if hasCrashed { settings.noteCrash() }
                return settings.noteLastAnswer(of: primary.server, lossRisk: lossRisk, answeredAt: answeredAt)
            case .choose(let name):
                let wasMember = settings.failover[primary.server]?.standing == .member
                guard settings.choosePrimary(name, of: epoch, at: now) else { return false }
                guard wasMember, settings.failover[primary.server]?.standing == .left else { return true }
                // Only a person can have let clients write at a candidate that is given up. So a crash there proves nothing.
                return settings.setStanding(.left, of: primary.server, reason: "its commits have never waited for the cluster")
            case .open(let name): return settings.openPrimary(name, of: epoch, at: now)
            case .events(let events): return settings.remember(events)
            case .bypasses(let bypasses):
                settings.note(bypasses: bypasses)
                return true
            case .durability(let name, let old, let new): return settings.changeDurability(of: name, from: old, to: new)
            case .standing(.held, let name, let surplus, let reason, let cause):
                return settings.hold(name, because: cause, surplus: surplus, reason: reason)
            case .standing(let standing, let name, let surplus, let reason, _):
                return settings.setStanding(standing, of: name, surplus: surplus, reason: reason)
            }
        }
    }

    /// After this time a candidate that lacks transactions is connected to this node, in seconds.
    static let receivingTimeout = 1.0
    /// A candidate that does not answer for this long is given up, in seconds.
    static let candidateTimeout = 3.0
    /// If a chosen server applies nothing for this long, the sessions that block its applier are ended, in seconds.
    private static let blockedSeconds: UInt64 = 2

    let view: View
    /// ``View/facts``, without those of servers that Kingbus must not change.
    package let facts: [String: ObservedServer]

    package init(_ view: View) {
        self.view = view
        facts = view.facts.filter { name, facts in view.settings[name]?.reasonToLeaveAlone(facts) == nil && !view.isLeftAlone(name) }
    }

    /// The last answer of a server, also if it is in maintenance. Maintenance forbids changes; it must not hide that a server accepts writes.
    func observed(_ name: String) -> ObservedServer? {
        view.facts[name].flatMap { view.settings[name]?.reasonToLeaveAlone($0) == nil ? $0 : nil }
    }

    /// What ``next`` would be without maintenance of the cluster.
    var wanted: Action {
        guard let primary = view.settings.primary else { return .wait(for: "a registered server") }
        if let action = followBypass(primary) { return action }
        // The server that a person has named may have clients already. It must not look as if it were gone.
        if view.settings.openPrimary == nil, view.outdated.contains(primary.target) { return .wait(for: primary.target) }
        switch primary.step {
        case .open:
            return keepOpen(primary) ?? reconcileReplicas() ?? reconcileEvents() ?? runningTask
                ?? .wait(for: lacksCandidate ? missingCandidate : "")
        case .leaving: return leave(primary)
        // If no other server is left, a former primary may become the primary again.
        case .closed:
            return goBack(insteadOf: choose(besides: view.failed) ?? reconcileReplicas() ?? waitForAdopted ?? .wait(for: Self.anyCandidate))
        case .chosen: return goBack(insteadOf: prepare(primary))
        }
    }

    static let anyCandidate = "a server that can become the primary"

    /// What an automatic failover waits for. The other nodes show this text.
    private var missingCandidate: String {
        candidates(besides: primaryName).isEmpty ? Self.anyCandidate : "a server in the zone \(primaryZone) that can become the primary"
    }

    /// Whether a primary is needed, and this node knows no server that can become it.
    var lacksCandidate: Bool {
        // A server that has not answered since its last task is no reason to look for another leader.
        guard view.outdated.isSubset(of: view.backingOff) else { return false }
        guard view.settings.openPrimary != nil else { return view.settings.primary != nil && candidates(besides: []).isEmpty }
        return view.isPrimaryOverdue && reasonNotToReplace == nil && automaticCandidates.isEmpty
    }

    /// Nil unless an adoption is under way.
    private var waitForAdopted: Action? {
        adopted.map { .wait(for: "\($0), which was promoted by hand, or a person to name another server") }
    }

    private var runningTask: Action? { view.running.keys.min().flatMap(waitForTask) }

    /// Nil if no task is under way for the server.
    func waitForTask(of name: String) -> Action? { view.running[name].map { .wait(for: "\(name) to \($0.goal)") } }

    // MARK: - The present primary

    /// - Returns: nil if there is nothing to do.
    private func keepOpen(_ primary: PrimaryStep) -> Action? {
        let name = primary.server
        if isPrimaryStuck, let action = replace(because: .stuck) { return action }
        guard let facts = facts[name] else { return view.isPrimaryOverdue ? replace(because: .silence) : replaceAfterCrash() }
        guard !view.backingOff.contains(name), view.running[name] == nil else { return nil }
        if !view.forgotten(by: name).isEmpty { return replace(because: .loss) }
        if view.settings[name]?.isOpenedUnduly(facts) == true { return .perform(.makeReadOnly, on: name) }
        // Kingbus has not opened it for writes yet, or it has restarted.
        let isNew = facts.isYetToBeOpened
        if isNew, let server = view.settings[name], server.mayLackRows(facts) {
            guard server.durability == .suspect else { return nil }
            return replace(because: .loss) ?? reconcileReplicas()
                ?? .wait(for: "a person to replace or accept \(name), which may lack rows")
        }
        if isNew, !view.required.isSubset(of: facts.executed) {
            // It has lost transactions, and would use their GTIDs again. Another server that has them can become the primary at once.
            return replace(because: .loss) ?? recoverLostTransactions(on: name, facts)
        }
        // After a restart it may be a replica at first.
        if facts.isReplicating { return .perform(.endReplication, on: name) }
        // If it accepted writes that Kingbus had not allowed, it may have used the lost GTIDs for other transactions. Then do not trust it.
        if view.isBarred, facts.isReadOnly || facts.waitsForACK, view.required.isSubset(of: facts.executed),
            facts.executed.isSubset(of: view.log)
        {
            return .change(.trust(serverUUID: facts.serverUUID))
        }
        guard view.bypasses.isEmpty else { return keepBypassed(name, facts) }
        if isNew {
            guard facts.isStored(in: view.log) else { return .wait(for: "the last transactions of \(name)") }
            return closeOthers(besides: name) ?? .perform(.open, on: name)
        }
        // Somebody has changed settings that Kingbus made when it opened the server.
        guard !view.restored.contains(name) else { return nil }
        // Without a connection, commits would wait for an ACK that nobody sends. With a backlog, they would wait until all of it is stored.
        let hasCaughtUp = facts.isStored(in: view.log)
        if view.isPulling, facts.waitsForACK ? !facts.wrongSemiSyncSettings.isEmpty : hasCaughtUp {
            return .perform(.restoreWaiting, on: name)
        }
        guard facts.startsClosed else { return .perform(.restorePrimary, on: name) }
        if facts.waitsWithoutLimit, hasCaughtUp, let action = removeMark(at: name, facts) { return action }
        let looksBroken = facts.channel?.hasPosition == true && facts.grants?.has("RELOAD") == true && !facts.hasLock
        return looksBroken ? .perform(.resetChannel, on: name) : nil
    }

    /// Lets a primary get its lost transactions back from the cluster. This is necessary if no other server can take its place.
    private func recoverLostTransactions(on name: String, _ facts: ObservedServer) -> Action {
        // It would wait for an ACK after the first of them.
        if facts.waitsForACK { return .perform(.fence, on: name) }
        if let server = view.settings[name], case let lost = lostTransactions(of: server, facts), facts.canGetBack(lost) {
            return .perform(.replicate(recovering: lost), on: name)
        }
        return reconcileReplicas() ?? .wait(for: "a person to make another server the primary: \(name) has lost transactions")
    }

    /// Replaces a primary whose machine says that it is gone, without waiting for its silence.
    ///
    /// A closed port alone is not enough: a clean shutdown closes it while clients still commit. If no candidate has caught up, writers would
    /// wait anyway, and the primary may be back first.
    private func replaceAfterCrash() -> Action? {
        guard view.isPrimaryRefusing, view.isDumpCut, view.settings.policy.crashMilliseconds != nil,
            automaticCandidates.contains(where: hasEverything)
        else { return nil }
        return replace(because: .silence, hasCrashed: true)
    }

    func replace(because cause: PrimaryStep.Cause, hasCrashed: Bool = false) -> Action? {
        let isPossible =
            cause == .request
            ? obstacleToOpening(nil) == nil && !candidates(besides: primaryName).isEmpty
            : reasonNotToReplace == nil && !automaticCandidates.isEmpty
        return isPossible ? .change(.close(cause, lossRisk: view.lossRisk, answeredAt: view.answeredAt, hasCrashed: hasCrashed)) : nil
    }

    /// Why only a person may replace the primary; nil if Kingbus may do it. This does not depend on whether another server can take its place.
    package var reasonNotToReplace: String? {
        if !view.settings.isAutomatic { return "automatic failover is off" }
        if let maintenance = view.settings.maintenanceOfPrimary(at: view.now) { return "\(maintenance.subject) is in maintenance" }
        guard view.settings.mayChangeAutomatically(at: view.now) else {
            return "\(view.settings.policy.limitReached), so a person has to decide"
        }
        if let obstacle = obstacleToOpening(nil) { return "\(obstacle), so a person has to decide" }
        return reasonOfLoss
    }

    /// Why only `failover --force` may replace the primary while it does not answer; nil if no commit can be lost.
    package var reasonOfLoss: String? {
        view.lossRisk.map { "commits that it has reported to clients can be lost (\($0)), so a person has to decide" }
    }

    /// The server of the present step, as a set.
    package var primaryName: Set<String> { Set([view.settings.primary?.server].compactMap(\.self)) }

    // MARK: - Only one server accepts writes

    /// The replicas that accept writes, and may be taken for the primary. Former primaries are not among them: their commits wait, and Kingbus
    /// closes them. Nor is a server with the priority 0 that still replicates, such as one for reports with tables of its own.
    func writableServers(besides excluded: Set<String>) -> [String] {
        view.settings.servers.filter { server in
            guard !excluded.contains(server.name), [.member, .held].contains(server.standing),
                let facts = observed(server.name) ?? view.unsettled[server.name]
            else { return false }
            return !facts.isReadOnly && (server.priority > 0 || !facts.isReplicating)
        }
        .map(\.name)
    }

    /// Whether clients may use a writable replica as their primary. Then it is not for Kingbus to end their writes.
    package func isPromotedByHand(_ name: String) -> Bool {
        observed(name).map { !$0.isReadOnly && !($0.isReplicating && $0.executed.isSubset(of: view.log)) } ?? false
    }

    private func staysWritable(_ name: String) -> Bool { isPromotedByHand(name) || view.isLeftAlone(name) }

    /// The writable replicas that have commits which the cluster does not have.
    var serversWithClients: [String] { writableServers(besides: []).filter { observed($0)?.executed.isSubset(of: view.log) != true } }

    /// Why a server could not be opened after the primary is closed, as a clause; nil if nothing outside it prevents that. Every way to close a
    /// primary asks this first.
    ///
    /// - Parameter name: nil for any server.
    package func obstacleToOpening(_ name: String?) -> String? {
        writableServers(besides: primaryName).first { $0 != name && staysWritable($0) }.map { "\($0) accepts writes" }
    }

    /// What must happen before a server is opened; nil if no other one accepts writes.
    func closeOthers(besides name: String) -> Action? {
        // Going back only restores what was there seconds ago, unless clients have moved to the other server since.
        let isBack = name == wayBack && serversWithClients.allSatisfy { $0 == name }
        guard let other = writableServers(besides: [name]).first(where: { !isBack || !staysWritable($0) }) else { return nil }
        guard staysWritable(other) || view.backingOff.contains(other) else {
            return waitForTask(of: other) ?? .perform(.makeReadOnly, on: other)
        }
        return reconcileReplicas() ?? .wait(for: "\(other) to become read-only")
    }

    // MARK: - The next primary

    func hasEverything(_ name: String) -> Bool { view.required.isSubset(of: facts[name]?.executed ?? GTIDSet()) }

    private func choose(besides excluded: Set<String>) -> Action? {
        // If all have failed, try them again.
        (candidates(besides: excluded).first ?? candidates(besides: []).first).map { .change(.choose($0)) }
    }

    private func prepare(_ primary: PrimaryStep) -> Action {
        let name = primary.server
        let facts = facts[name]
        // Choosing another server would make this one a former primary, and end the writes of its clients.
        if let facts, let server = view.settings[name], server.standing == .member, isPromotedByHand(name),
            !facts.executed.isSubset(of: view.log), reasonNotToOpen(server) != nil
        {
            return reconcileReplicas() ?? .wait(for: "\(name) to become read-only")
        }
        // Its answer after a task is on its way. That it is missing says nothing against the server.
        let isAsked = view.outdated.contains(name) && !view.failed.contains(name)
        let others = candidates(besides: view.failed.union([name]))
        if let adopted, adopted != name, let wait = waitForAdopted {
            return others.isEmpty ? reconcileReplicas() ?? wait : .change(.choose(adopted))
        }
        // A person has named another server while the change waited.
        if others.first == primary.target, self.facts[primary.target]?.isLocked == false,
            !hasEverything(name) && name != wayBack && !isAsked || isPromotedByHand(primary.target)
        {
            return .change(.choose(primary.target))
        }
        // Somebody may have changed it, or its priority, since it was chosen.
        let isUsable = view.settings[name].map { reasonNotToOpen($0) == nil } ?? false
        // An adopted server has clients, so a task that failed there is tried again. It may only be one from before the adoption.
        if !isUsable || view.failed.contains(name) && !(name == primary.target && isPromotedByHand(name)) {
            if isAsked || facts == nil && !view.failed.contains(name) && view.stepAge < Self.candidateTimeout { return .wait(for: name) }
            if let other = others.first { return .change(.choose(other)) }
        }
        guard let facts, isUsable, !view.backingOff.contains(name) else {
            // A new leader does not know what the last one has found out.
            if let action = view.settings[name].flatMap(examineOwnTransactions) { return action }
            return reconcileReplicas() ?? waitForAdopted ?? .wait(for: "\(name), or another server that can become the primary")
        }
        if let wait = waitForTask(of: name) { return wait }
        // A planned change goes back instead.
        let mayEndLocks = facts.isReadOnly && view.plannedAge ?? .infinity >= Self.returnTimeout && !view.restored.contains(name)
        // Writers would wait for the whole backup.
        if facts.hasLock, mayEndLocks {
            let free = others.first { name != primary.target && hasEverything($0) && self.facts[$0]?.hasLock == false }
            return free.map { .change(.choose($0)) } ?? .perform(.endLocks, on: name)
        }
        if facts.isLocked, facts.isReadOnly, view.plannedAge ?? .infinity < Self.returnTimeout, name != wayBack {
            return .wait(for: "the global read lock at \(name) to end")
        }
        guard view.required.isSubset(of: facts.executed) else {
            // Somebody has switched this on. The server applies nothing while it waits for ACKs.
            if facts.waitsForACK { return .perform(.fence, on: name) }
            if !others.contains(where: hasEverything), let action = refetchRelayLog(at: name, facts) { return action }
            // It may need a long time to get them, or never get them.
            let channel = facts.channel ?? ReplicationChannel()
            // If the applier has an error or stands still, choose any other candidate, even one that lacks transactions: that one may only need
            // another source, or a start.
            let hasFailed = !channel.isApplying && !channel.error.isEmpty
            let freer = hasFailed ? others.first : facts.isLocked ? others.first { self.facts[$0]?.isLocked == false } : nil
            if view.stepAge >= Self.candidateTimeout, let other = others.first(where: hasEverything) ?? freer {
                return .change(.choose(other))
            }
            // A table lock, as mysqldump takes it, would keep writers waiting for the whole dump.
            if view.progress[name]?.stalledSeconds ?? 0 >= Self.blockedSeconds, channel.isApplying, mayEndLocks,
                !others.contains(where: hasEverything)
            {
                return .perform(.endLocks, on: name)
            }
            // If a leader died while it changed the source, the server may not receive at all.
            let isStopped = !channel.isReceiving || !channel.isApplying && channel.error.isEmpty
            let isDue = view.stepAge >= Self.receivingTimeout || view.sources.lost.contains(channel.source)
            if isDue, let address = view.address, isStopped || channel.source != address {
                return .perform(.receive(from: address), on: name)
            }
            return .wait(for: "\(name) to have everything")
        }
        if let action = closeOthers(besides: name) { return action }
        // Otherwise clients would write there before its commits wait for an ACK.
        if !facts.isReadOnly, name != primary.target || !isPromotedByHand(name) { return .perform(.makeReadOnly, on: name) }
        if facts.isReplicating { return .perform(.endReplication, on: name) }
        if let failure = view.hookFailure {
            return .wait(for: "the hook closed to succeed (it \(failure)), or for kingbus-ctl failover --to \(name) --force")
        }
        return view.waitsForHook ? .wait(for: "the hook closed") : .change(.open(name))
    }
}

extension FailoverDecision.View {
    /// See ``ServerProgress/forgotten``.
    package func forgotten(by name: String) -> GTIDSet { progress[name]?.forgotten ?? GTIDSet() }

    /// Whether the primary has been silent for as long as the settings demand. A silent one has been so for the shortest time that they allow.
    ///
    /// A server that shuts down reports its waiting commits as done. So it keeps its ACKs for as long as its dump brings transactions.
    package var isPrimaryOverdue: Bool {
        let seconds = settings.policy.detectSeconds
        guard isDumpCut || drainSeconds ?? .infinity >= Double(seconds) else { return false }
        return isPrimarySilent && (seconds == FailoverPolicy.detectRange.lowerBound || primaryQuietSeconds >= Double(seconds))
    }
}

extension FailoverPolicy {
    /// Why automatic failover pauses, as a clause.
    package var limitReached: String {
        maxPerHour == 1 ? "a primary was replaced within the last hour" : "primaries were replaced \(maxPerHour) times within an hour"
    }
}

extension FailoverDecision.Action {
    /// Completes "waiting for …" in the status; empty if there is nothing to wait for.
    var waitsFor: String {
        switch self {
        case .wait(let reason): reason
        case .change: ""
        case .perform(let task, let name): "\(name) to \(task.goal)"
        }
    }
}

extension UpstreamSettings {
    /// Whether the cluster refuses to pull from a server, because the server had lost transactions that it had committed itself.
    func barsForLoss(_ serverUUID: String) -> Bool {
        blocks.contains { $0.serverUUID == serverUUID && $0.code == UpstreamFailure.code(of: .upstreamErrant) }
    }
}

extension RegisteredServer {
    /// Why Kingbus must change nothing at the server that has given this answer, as a clause; nil if it may.
    package func reasonToLeaveAlone(_ facts: ObservedServer) -> String? {
        guard facts.serverUUID == serverUUID else {
            return "it has the server_uuid \(facts.serverUUID), and was registered with \(serverUUID)"
        }
        if facts.hasUnfinishedCopy { return "a copy of the data to it has not ended" }
        return facts.isGroupMember ? "it is a member of Group Replication" : nil
    }
}
