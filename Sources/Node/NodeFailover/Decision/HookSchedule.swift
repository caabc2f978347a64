import LogFormat
import NIOCore

/// Decides for which history events the leader runs the operator's `--failover-hook`, and when a failover or switchover waits for it.
/// ``HookRunner`` runs the ``wanted`` calls. A primary change waits for two calls:
/// - `before-change` precedes a switchover, and can cancel it. It starts after all earlier calls have ended, while the primary still works.
/// - `closed` starts as soon as Kingbus has stopped acknowledging the primary, so that no earlier call delays a failover. A `promoted` call
///   of an earlier epoch is stopped first, because it would send clients to the former primary.
///
/// The other calls run one at a time, in the order of the history. The log records the end of each call, so the next leader repeats only
/// the calls that have not ended. If the hook is required, a failed `closed` call of an automatic failover has not ended, and is repeated.
struct HookSchedule: Sendable {
    /// The call that the current step waits for.
    private struct Gate {
        var call: HookCall
        /// Whether the call may start. Once true, it stays true, so that a later event cannot stop the call.
        var isDue = true
        var endedAt: NIODeadline?
        var failure: String?
        var mustSucceed: Bool = false
        /// When it is run again after a failure; nil while it runs.
        var repeatsAt: NIODeadline?

        var isCancelling: Bool { call.name == HookCall.beforeChange && failure != nil }
    }

    /// The pause before a required call is repeated.
    static let repeatPause: TimeAmount = .seconds(5)

    private let hasHook: Bool
    private let isRequired: Bool
    /// The epoch in which an operator has allowed the change to go on although the required call fails.
    var waivedEpoch: UInt64?
    private var gate: Gate?
    /// The calls for which no step waits, the oldest first.
    private var queue: [HookCall] = []
    /// The calls that have ended, by the numbers of their events, with their failures. They are kept until the log has them.
    private var ends: [UInt64: String?] = [:]

    init(for hook: FailoverHook?) {
        hasHook = hook != nil
        isRequired = hook?.isRequired == true
    }

    var wanted: [HookCall] {
        guard let gate, gate.isDue, gate.endedAt == nil, gate.repeatsAt == nil else { return Array(queue.prefix(1)) }
        return [gate.call] + queue.prefix(1)
    }

    /// Queues the calls for new events, and sets in the view whether the decision must wait. `settings` must not be older than the view.
    mutating func update(_ view: inout FailoverDecision.View, _ settings: ClusterSettings, at now: NIODeadline) {
        guard hasHook else { return }
        // The hook may move addresses or power off servers that another cluster manages.
        guard view.hasAuthority else { return (gate, queue) = (nil, []) }
        queueNewEvents(settings)
        updateGate(view, settings, at: now)
        if let step = view.settings.primary { updateRequirement(step, at: now) }
        if queue.isEmpty { gate?.isDue = true }
        guard let gate else { return }
        view.waitsForHook = gate.endedAt == nil || gate.isCancelling
        view.hookFailure = gate.mustSucceed ? gate.failure : nil
        // A switchover's timeout begins only after its hook has ended.
        guard gate.call.name == HookCall.beforeChange else { return }
        view.stepAge = min(view.stepAge, (now - (gate.endedAt ?? now)).inSeconds)
    }

    private mutating func queueNewEvents(_ settings: ClusterSettings) {
        let due = settings.history.awaitingHook
        ends = ends.filter { number, _ in due.contains { $0.number == number } }
        let new = due.filter { event in !ends.keys.contains(event.number) && !queue.contains { $0.number == event.number } }
        queue += new.filter { $0.kind != .closed }.map { HookCall(for: $0, in: settings) }
        queue.removeAll { $0.name == HistoryEvent.Kind.promoted.rawValue && $0.epoch != settings.failover.primary?.epoch }
    }

    private mutating func updateGate(_ view: FailoverDecision.View, _ settings: ClusterSettings, at now: NIODeadline) {
        // No call is awaited without a primary change, or in a switchover that another leader began, because that one is aborted.
        guard let step = view.settings.primary, step.step != .open, step.step != .leaving || view.isOwnStep else { return gate = nil }
        let name = step.step == .leaving ? HookCall.beforeChange : HistoryEvent.Kind.closed.rawValue
        guard gate?.call.name != name || gate?.call.epoch != step.epoch else { return }
        let leaving = "\(step.server) is about to be replaced as the primary"
        let closed = "Kingbus no longer acknowledges commits from \(step.former): \(step.cause.text)"
        let event =
            if step.step == .leaving {
                HistoryEvent(.leaving, leaving, subject: step.server, from: step.server, to: step.target, cause: .request)
            } else {
                settings.history.events.last { $0.kind == .closed && $0.epoch == step.epoch }
                    ?? HistoryEvent(.closed, closed, subject: step.former, from: step.former, to: step.target, cause: step.cause)
            }
        // An earlier leader may have run this call already.
        let hasEnded = event.kind == .closed && event.hook != .due
        gate = Gate(call: HookCall(name, for: event, in: settings), isDue: step.step != .leaving, endedAt: hasEnded ? now : nil)
    }

    /// Decides whether the awaited call must succeed. A failed call is repeated after its pause, unless an operator has waived it.
    private mutating func updateRequirement(_ step: PrimaryStep, at now: NIODeadline) {
        let mustSucceed = isRequired && step.step != .leaving && step.cause.isAutomatic && waivedEpoch != step.epoch
        gate?.mustSucceed = mustSucceed
        guard let failed = gate, let repeatsAt = failed.repeatsAt else { return }
        if !mustSucceed { return recordEnd(failed.call, failure: failed.failure, at: now) }
        if now >= repeatsAt { gate?.repeatsAt = nil }
    }

    /// `failure` completes "the hook …", and is nil after a success.
    mutating func recordEnd(_ call: HookCall, failure: String?, at now: NIODeadline) {
        if gate?.call == call, gate?.mustSucceed == true, failure != nil {
            return gate = Gate(call: call, failure: failure, mustSucceed: true, repeatsAt: now + Self.repeatPause)
        }
        if gate?.call == call { gate = Gate(call: call, endedAt: now, failure: failure) }
        if queue.first == call { queue.removeFirst() }
        if let number = call.number { ends[number] = .some(failure) }
    }

    /// Why the hook has canceled the switchover; nil if it has not.
    var cancellation: String? {
        gate.flatMap { $0.isCancelling ? $0.failure : nil }.map { "the hook '\(HookCall.beforeChange)' canceled the switchover: it \($0)" }
    }

    /// Writes the ends of calls into the settings, and aborts a switchover that the hook has canceled. Returns whether anything changed.
    func record(in settings: inout ClusterSettings, at now: UInt64) -> Bool {
        var isChanged = false
        let step = settings.failover.primary
        for event in settings.history.awaitingHook {
            // Drop a call that a later step has overtaken. Such a hook may power off a server, which may be the primary again by now.
            let isLate =
                [.closed, .promoted].contains(event.kind) && event.epoch != step?.epoch
                || event.kind == .closed && settings.failover.openPrimary != nil
            guard !hasHook || isLate || ends.keys.contains(event.number) else { continue }
            if settings.history.endHook(of: event.number, failure: ends[event.number] ?? nil) { isChanged = true }
        }
        guard let cancellation, let step, step.epoch == gate?.call.epoch, settings.keepPrimary(at: now) else { return isChanged }
        settings.addEvent(HistoryEvent(.cancelled, cancellation, subject: step.server))
        return true
    }
}
