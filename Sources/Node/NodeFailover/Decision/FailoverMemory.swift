import Common
import LogFormat
import MySQLClient
import NIOCore

/// What a leader remembers from one failover decision to the next, apart from the cluster log: running tasks, their results, and timers.
/// Each new leader begins with an empty memory. That is safe: at worst a proof about errant transactions is lost, and a server is held.
struct FailoverMemory: Sendable {
    /// The pause between two attempts to enable events. The primary's responses show them only every five seconds.
    private static let eventsBackoff = TimeAmount.seconds(10)

    /// When this node began to lead. Earlier responses do not count, because they may be older than its log.
    private var beganAt: NIODeadline?
    private var step: PrimaryStep?
    private var stepSeenAt = NIODeadline.uptimeNanoseconds(0)
    /// Whether the primary was read-only for a switchover at the last decision.
    private var wasLeaving = false
    /// When this leader stopped acknowledging the primary in a switchover; nil if the last change was a failover, or if an operator has
    /// named another target since. Only while it is set can the switchover revert.
    private var switchoverAt: NIODeadline?
    /// See ``FailoverDecision/View/watchSeconds``.
    private var watchedSince: NIODeadline?
    private var bypassProgress = BypassProgress()
    private var switchoverWait = ""
    private var eventsRetryTime = NIODeadline.uptimeNanoseconds(0)
    private var servers: [String: ServerMemory] = [:]

    private subscript(name: String) -> ServerMemory {
        get { servers[name] ?? ServerMemory() }
        set { servers[name] = newValue }
    }

    /// The view for the leader's next decision. `ownStep` is the last step that this leader has written.
    mutating func view(of seen: FailoverObservation, ownStep: PrimaryStep?, hooks: inout HookSchedule, at now: NIODeadline)
        -> FailoverDecision.View
    {
        var view = FailoverDecision.View(seen)
        fillIn(&view, with: seen.responses, at: now)
        view.isOwnStep = ownStep != nil && ownStep == view.settings.primary
        hooks.update(&view, seen.settings, at: now)
        return view
    }

    /// Adds what is remembered to a view whose facts come from these responses.
    mutating func fillIn(_ view: inout FailoverDecision.View, with responses: [String: ServerMonitor.Response], at now: NIODeadline) {
        guard let step = view.settings.primary else { return }
        if self.step != step { begin(step, at: now) }
        let beganAt = beganAt ?? now
        self.beganAt = beganAt
        for name in Set(servers.keys).union(view.servers.keys) {
            self[name].updateStanding(view.settings[name]?.standing, isInMaintenance: view.maintenance(of: name) != nil, at: now)
            self[name].fillIn(&view[name], with: responses[name], notBefore: beganAt, at: now)
        }
        // A claim does not continue the old cluster's switchover, so it must not revert to the former primary.
        wasLeaving = step.step == .leaving && view[step.server].facts?.isSuperReadOnly == true && !view.settings.awaitsClaim
        let isWatching = view.settings.awaitsClaim && FailoverDecision(view).silentServers.isEmpty
        watchedSince = isWatching ? watchedSince ?? now : nil
        view.watchSeconds = (now - (watchedSince ?? now)).inSeconds
        view.switchoverAge = switchoverAt.map { (now - $0).inSeconds }
        view.stepAge = (now - stepSeenAt).inSeconds
        view.areEventsBackingOff = eventsRetryTime > now
        view.switchoverWait = switchoverWait
        bypassProgress.update(view, responses, at: now)
        view.bypassProgress = bypassProgress
    }

    private mutating func begin(_ new: PrimaryStep, at now: NIODeadline) {
        let hasNewTarget = new.target != step?.target
        if new.epoch != step?.epoch {
            for name in servers.keys { self[name].beginEpoch() }
            // Ignore the former primary's last response, because the server may have crashed since. An old response would get it recorded
            // as fenced. Its binlog could then neither be trimmed nor prove that its last commits were unconfirmed.
            self[new.former].changedAt = now
            switchoverAt = wasLeaving && new.cause == .request ? now : nil
        } else if new.step == .leaving || new.step != .open && hasNewTarget {
            switchoverAt = nil
        }
        // An operator may name a candidate at which a task has failed, and it then gets another try.
        if hasNewTarget { self[new.target].hasFailed = false }
        step = new
        stepSeenAt = now
        switchoverWait = ""
    }

    /// Records what a switchover waits for, so that the history can give the cause if it times out. These actions are no such cause: a task at
    /// another server, making the primary writable again, which is part of the abort, and waiting for the primary's next response.
    mutating func recordDecision(_ action: FailoverDecision.Action) {
        if case .perform(_, let name) = action, name != step?.server { return }
        guard let step, step.step == .leaving, action != .perform(.makeWritable, on: step.server), self[step.server].task != .makeWritable,
            case let reason = action.waitsFor, !reason.isEmpty, reason != step.server
        else { return }
        switchoverWait = reason
    }

    mutating func goal(of name: String, required: GTIDSet) -> GTIDSet { self[name].goal(required: required) }

    /// `name` is the task's ``ServerTask/owner(at:)``.
    mutating func recordTaskStart(_ task: ServerTask, for name: String) { self[name].recordTaskStart(task) }

    mutating func recordTaskEnd(for name: String, with outcome: ServerTask.Outcome, at now: NIODeadline) {
        if case .enableEvents = self[name].task, outcome.failure?.isOutdated != true { eventsRetryTime = now + Self.eventsBackoff }
        self[name].recordTaskEnd(with: outcome, isChosen: step?.server == name && step?.step == .chosen, at: now)
    }
}
