import Common
import LogFormat
import MySQLClient
import NIOCore

/// What a leader's answers have shown since it saw the newest mark of a bypass. It is a value without a clock.
struct BypassProgress: Hashable, Sendable {
    /// If no answer has shown for this long that the log keeps up, it is not steady.
    private static let maxPause = TimeAmount.seconds(3)

    /// The servers whose answer was asked for after the newest mark was seen, and showed no holder of the ``TaskLock``.
    private(set) var current: Set<String> = []
    /// Whether the cluster pulls, and has all that the primary's last answer has shown.
    private(set) var hasCaughtUp = false
    /// For how long it has caught up again and again, in seconds.
    private(set) var steadySeconds = 0.0
    /// Whether the primary's commits wait again, and the log has all that were executed or under way before.
    private(set) var isComplete = false

    /// The ids of the bypasses, by the server that has shown their mark. The name is empty for those of the view.
    private var marks: [String: Set<UInt64>] = [:]
    private var markSeenAt = NIODeadline.uptimeNanoseconds(0)
    private var steadySince: NIODeadline?
    private var caughtUpAt = NIODeadline.uptimeNanoseconds(0)
    /// The transactions that may have begun their commit before the waiting did; nil while commits do not wait.
    private var inFlight: GTIDSet?
    /// Whether ``inFlight`` was empty before the last answer. That answer then shows all of them as executed.
    private var isSettled = false
    private var lastAskedAt = NIODeadline.uptimeNanoseconds(0)

    /// - Parameter answers: those from which the view's facts come.
    mutating func take(_ view: FailoverDecision.View, _ answers: [String: ServerMonitor.Answer], at now: NIODeadline) {
        let ids = Set(view.bypasses.map(\.id))
        guard !ids.isEmpty else { return self = BypassProgress() }
        var seen = marks
        seen["", default: []].formUnion(ids)
        for (name, answer) in answers { if let id = answer.facts.bypass?.record.id { seen[name, default: []].insert(id) } }
        if seen != marks {
            self = BypassProgress()
            (marks, markSeenAt) = (seen, now)
        }
        current = Set(answers.filter { view[$0].facts != nil && view[$0].task == nil && !$1.hasTask && $1.askedAt > markSeenAt }.keys)
        (hasCaughtUp, isComplete) = (false, false)
        if let name = view.settings.openPrimary?.name, current.contains(name), let answer = answers[name] { take(answer, view, at: now) }
        if !view.isPulling || now - caughtUpAt > Self.maxPause { steadySince = nil }
        steadySeconds = steadySince.map { Double((now - $0).nanoseconds) / 1e9 } ?? 0
    }

    private mutating func take(_ answer: ServerMonitor.Answer, _ view: FailoverDecision.View, at now: NIODeadline) {
        let facts = answer.facts
        hasCaughtUp = view.isPulling && facts.isStored(in: view.log)
        if hasCaughtUp { (steadySince, caughtUpAt) = (steadySince ?? now, now) }
        guard facts.waitsWithoutLimit else { return (inFlight, isSettled) = (nil, false) }
        if answer.askedAt > lastAskedAt {
            (isSettled, lastAskedAt) = (inFlight?.isEmpty == true, answer.askedAt)
            inFlight = (inFlight ?? facts.owned).intersection(facts.owned).subtracting(view.log)
        }
        isComplete = isSettled && hasCaughtUp
    }
}
