import Common
import LogFormat
import MySQLClient
import NIOCore

/// What a leader remembers from one decision to the next. It can be lost: the next leader begins with an empty one. A proof that is lost with it
/// makes a server wait for a person.
struct FailoverMemory: Sendable {
    /// The pause between two attempts to enable events. The primary's answers show them only every five seconds.
    private static let eventsBackoff = TimeAmount.seconds(10)

    /// When this node began to lead. Earlier answers do not count, because they may be older than its log.
    private var beganAt: NIODeadline?
    private var step: PrimaryStep?
    private var stepSeenAt = NIODeadline.uptimeNanoseconds(0)
    /// Whether the primary was read-only for a planned change at the last decision.
    private var wasLeaving = false
    /// When this leader closed the primary in a planned change; nil if the last change was another one, or a person has redirected it.
    private var plannedAt: NIODeadline?
    private var bypassProgress = BypassProgress()
    /// See ``FailoverDecision/View/leavingWait``.
    private var leavingWait = ""
    private var eventsRetryTime = NIODeadline.uptimeNanoseconds(0)
    private var servers: [String: ServerMemory] = [:]

    private subscript(name: String) -> ServerMemory {
        get { servers[name] ?? ServerMemory() }
        set { servers[name] = newValue }
    }

    /// The leader's view.
    ///
    /// - Parameter ownStep: the last step that this leader has written.
    mutating func view(of seen: FailoverObservation, ownStep: PrimaryStep?, hooks: inout HookSchedule, at now: NIODeadline)
        -> FailoverDecision.View
    {
        var view = FailoverDecision.View(seen)
        complete(&view, with: seen.answers, at: now)
        view.isOwnStep = ownStep != nil && ownStep == view.settings.primary
        hooks.complete(&view, seen.settings, at: now)
        return view
    }

    /// Adds what is remembered to a view.
    ///
    /// - Parameter answers: the answers from which the view's facts come.
    mutating func complete(_ view: inout FailoverDecision.View, with answers: [String: ServerMonitor.Answer], at now: NIODeadline) {
        guard let step = view.settings.primary else { return }
        if self.step != step { begin(step, at: now) }
        let beganAt = beganAt ?? now
        self.beganAt = beganAt
        for name in Set(servers.keys).union(view.servers.keys) {
            self[name].follow(view.settings[name]?.standing, isInMaintenance: view.maintenance(of: name) != nil, at: now)
            self[name].complete(&view[name], with: answers[name], notBefore: beganAt, at: now)
        }
        wasLeaving = step.step == .leaving && view[step.server].facts?.isSuperReadOnly == true
        view.plannedAge = plannedAt.map { Double((now - $0).nanoseconds) / 1e9 }
        view.stepAge = Double((now - stepSeenAt).nanoseconds) / 1e9
        view.areEventsBackingOff = eventsRetryTime > now
        view.leavingWait = leavingWait
        bypassProgress.take(view, answers, at: now)
        view.bypassProgress = bypassProgress
    }

    private mutating func begin(_ new: PrimaryStep, at now: NIODeadline) {
        let hasNewTarget = new.target != step?.target
        if new.epoch != step?.epoch {
            for name in servers.keys { self[name].beginEpoch() }
            // It may have crashed since its last answer. If it counted as fenced, its binary log could neither be cut nor serve as a proof.
            self[new.former].changedAt = now
            plannedAt = wasLeaving && new.cause == .request ? now : nil
        } else if new.step == .leaving || new.step != .open && hasNewTarget {
            plannedAt = nil
        }
        // A person may want a candidate again that has failed.
        if hasNewTarget { self[new.target].hasFailed = false }
        (step, stepSeenAt, leavingWait) = (new, now, "")
    }

    /// Notes the action of a decision.
    mutating func decided(_ action: FailoverDecision.Action) {
        guard let step, step.step == .leaving, action != .perform(.open, on: step.server), self[step.server].task != .open,
            case let reason = action.waitsFor, !reason.isEmpty, reason != step.server
        else { return }
        leavingWait = reason
    }

    /// See ``ServerMemory/goal(required:)``.
    mutating func goal(of name: String, required: GTIDSet) -> GTIDSet { self[name].goal(required: required) }

    /// Notes that a task has begun.
    ///
    /// - Parameter name: the server for which it is done; see ``ServerTask/owner(at:)``.
    mutating func began(_ task: ServerTask, for name: String) { self[name].began(task) }

    /// Notes that the task for a server has ended.
    mutating func ended(for name: String, with outcome: ServerTask.Outcome, at now: NIODeadline) {
        if case .enableEvents = self[name].task, outcome.failure?.isOutdated != true { eventsRetryTime = now + Self.eventsBackoff }
        self[name].ended(with: outcome, isChosen: step?.server == name && step?.step == .chosen, at: now)
    }
}
