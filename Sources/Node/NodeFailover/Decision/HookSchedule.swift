import LogFormat
import NIOCore

/// Decides for which events a leader runs its hook, and when a change of the primary waits for it. It is a value without IO or a clock.
///
///     schedule.complete(&view, settings, at: .now())  // before each decision
///     schedule.wanted                                 // the calls that should be under way
///     schedule.ended(call, failure: nil, at: .now())
///     schedule.record(in: &settings, at: now)         // one entry of the log, if it returns true
///
/// A change waits for `before-change` and `closed`. A planned change first waits for all earlier calls, while the primary still works. `closed` begins
/// at once, so that no earlier call delays a failover. A `promoted` of an earlier epoch is ended before that, because it would send clients to the
/// closed server. The other events follow each other in the order of the history. The log has the end of each, so the next leader repeats only those that have not ended.
///
/// A required `closed` that fails in an automatic failover has not ended: it stays due in the log, and this leader or the next one repeats it.
struct HookSchedule: Sendable {
    /// The call that the current step waits for.
    private struct Gate {
        var call: HookCall
        /// Whether it may begin. A later event must not end it again.
        var isDue = true
        var endedAt: NIODeadline?
        var failure: String?
        /// Whether the step goes on only after a success.
        var mustSucceed: Bool = false
        /// When it is run again after a failure; nil while it runs.
        var repeatsAt: NIODeadline?

        var isCancelling: Bool { call.name == HookCall.beforeChange && failure != nil }
    }

    /// The pause before a required call is repeated.
    static let repeatPause: TimeAmount = .seconds(5)

    private let hasHook: Bool
    private let isRequired: Bool
    /// The epoch in which a person has allowed the change to go on although the required call fails.
    var waivedEpoch: UInt64?
    private var gate: Gate?
    /// The calls after which no step waits, the oldest first.
    private var queue: [HookCall] = []
    /// The calls that have ended, by the numbers of their events, with their failures. They are kept until the log has them.
    private var ends: [UInt64: String?] = [:]

    init(for hook: FailoverHook?) { (hasHook, isRequired) = (hook != nil, hook?.isRequired == true) }

    var wanted: [HookCall] {
        guard let gate, gate.isDue, gate.endedAt == nil, gate.repeatsAt == nil else { return Array(queue.prefix(1)) }
        return [gate.call] + queue.prefix(1)
    }

    /// Takes note of new events, and tells the decision whether to wait.
    ///
    /// - Parameter settings: not older than those of the view.
    mutating func complete(_ view: inout FailoverDecision.View, _ settings: ClusterSettings, at now: NIODeadline) {
        guard hasHook else { return }
        takeEvents(settings)
        updateGate(view, settings, at: now)
        if let step = view.settings.primary { updateRequirement(step, at: now) }
        if queue.isEmpty { gate?.isDue = true }
        guard let gate else { return }
        view.waitsForHook = gate.endedAt == nil || gate.isCancelling
        view.hookFailure = gate.mustSucceed ? gate.failure : nil
        // The time that a planned change may take begins after its hook.
        guard gate.call.name == HookCall.beforeChange else { return }
        view.stepAge = min(view.stepAge, Double((now - (gate.endedAt ?? now)).nanoseconds) / 1e9)
    }

    private mutating func takeEvents(_ settings: ClusterSettings) {
        let due = settings.history.awaitingHook
        ends = ends.filter { number, _ in due.contains { $0.number == number } }
        let new = due.filter { event in !ends.keys.contains(event.number) && !queue.contains { $0.number == event.number } }
        queue += new.filter { $0.kind != .closed }.map { HookCall(for: $0, in: settings) }
        queue.removeAll { $0.name == HistoryEvent.Kind.promoted.rawValue && $0.epoch != settings.failover.primary?.epoch }
    }

    private mutating func updateGate(_ view: FailoverDecision.View, _ settings: ClusterSettings, at now: NIODeadline) {
        // A planned change that another leader began is given up.
        guard let step = view.settings.primary, step.step != .open, step.step != .leaving || view.isOwnStep else { return gate = nil }
        let name = step.step == .leaving ? HookCall.beforeChange : HistoryEvent.Kind.closed.rawValue
        guard gate?.call.name != name || gate?.call.epoch != step.epoch else { return }
        let event: HistoryEvent =
            if step.step == .leaving {
                HistoryEvent(
                    .leaving, "\(step.server) is about to be replaced as the primary", subject: step.server, from: step.server,
                    to: step.target, cause: .request)
            } else {
                settings.history.events.last { $0.kind == .closed && $0.epoch == step.epoch }
                    ?? HistoryEvent(
                        .closed, "Kingbus no longer acknowledges commits from \(step.former): \(step.cause.text)", subject: step.former,
                        from: step.former, to: step.target, cause: step.cause)
            }
        let hasEnded = event.kind == .closed && event.hook != .due
        gate = Gate(call: HookCall(name, for: event, in: settings), isDue: step.step != .leaving, endedAt: hasEnded ? now : nil)
    }

    private mutating func updateRequirement(_ step: PrimaryStep, at now: NIODeadline) {
        let mustSucceed = isRequired && step.step != .leaving && step.cause.isAutomatic && waivedEpoch != step.epoch
        gate?.mustSucceed = mustSucceed
        guard let failed = gate, let repeatsAt = failed.repeatsAt else { return }
        if !mustSucceed { return ended(failed.call, failure: failed.failure, at: now) }
        if now >= repeatsAt { gate?.repeatsAt = nil }
    }

    /// - Parameter failure: completes "the hook …"; nil if it has succeeded.
    mutating func ended(_ call: HookCall, failure: String?, at now: NIODeadline) {
        if gate?.call == call, gate?.mustSucceed == true, failure != nil {
            return gate = Gate(call: call, failure: failure, mustSucceed: true, repeatsAt: now + Self.repeatPause)
        }
        if gate?.call == call { gate = Gate(call: call, endedAt: now, failure: failure) }
        if queue.first == call { queue.removeFirst() }
        if let number = call.number { ends[number] = .some(failure) }
    }

    /// Why the planned change is to be given up; nil if it is not.
    var cancellation: String? {
        gate.flatMap { $0.isCancelling ? $0.failure : nil }.map { "the hook '\(HookCall.beforeChange)' canceled the switchover: it \($0)" }
    }

    /// Notes the ends of calls, and gives up a change that the hook has cancelled.
    ///
    /// - Parameter now: seconds since 1970.
    /// - Returns: whether anything was changed.
    func record(in settings: inout ClusterSettings, at now: UInt64) -> Bool {
        var isChanged = false
        let step = settings.failover.primary
        for event in settings.history.awaitingHook {
            // Such a hook may power off a server, which may be the primary again by now.
            let isLate =
                [.closed, .promoted].contains(event.kind) && event.epoch != step?.epoch
                || event.kind == .closed && settings.failover.openPrimary != nil
            guard !hasHook || isLate || ends.keys.contains(event.number) else { continue }
            if settings.history.endHook(of: event.number, failure: ends[event.number] ?? nil) { isChanged = true }
        }
        guard let cancellation, let step, step.epoch == gate?.call.epoch, settings.keepPrimary(at: now) else { return isChanged }
        settings.note(HistoryEvent(.cancelled, cancellation, subject: step.server))
        return true
    }
}
