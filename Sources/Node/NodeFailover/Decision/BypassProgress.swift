import Common
import LogFormat
import MySQLClient
import NIOCore

/// Tracks whether a bypass can end safely. In a bypass the primary commits without waiting for the cluster, so the log lags behind it.
/// ``FailoverMemory`` updates this value before each decision. It starts again at each new ``BypassMark``, because a bypass command may
/// then still be changing servers.
struct BypassProgress: Hashable, Sendable {
    /// If no poll has shown for this long that the log has caught up, ``steadySeconds`` starts again.
    private static let maxPause = TimeAmount.seconds(3)

    /// The servers that were polled after the newest marker was seen, and at which no session held the ``TaskLock``.
    private(set) var current: Set<String> = []
    /// Whether the cluster reads the primary's binlog, and has all transactions of the primary's last response.
    private(set) var hasCaughtUp = false
    /// For how long the log has kept up with the primary, in seconds.
    private(set) var steadySeconds = 0.0
    /// Whether the primary's commits wait for an ACK again, and the log has all commits that did not wait.
    private(set) var isComplete = false

    /// The ids of the bypasses, by the server that has shown their marker. The empty name has the ids of the view.
    private var marks: [String: Set<UInt64>] = [:]
    private var markSeenAt = NIODeadline.uptimeNanoseconds(0)
    private var steadySince: NIODeadline?
    private var caughtUpAt = NIODeadline.uptimeNanoseconds(0)
    /// The transactions that were already committing when semi-sync was enabled again, and that are neither finished nor in the log. They
    /// may be confirmed without an ACK. Nil while commits do not wait.
    private var inFlight: GTIDSet?
    /// Whether ``inFlight`` was empty before the last poll. The `gtid_executed` of that poll then includes all those transactions.
    private var isSettled = false
    private var lastPolledAt = NIODeadline.uptimeNanoseconds(0)

    mutating func update(_ view: FailoverDecision.View, _ responses: [String: ServerMonitor.Response], at now: NIODeadline) {
        let ids = Set(view.bypasses.map(\.id))
        guard !ids.isEmpty else { return self = BypassProgress() }
        var seen = marks
        seen["", default: []].formUnion(ids)
        for (name, response) in responses { if let id = response.facts.bypass?.record.id { seen[name, default: []].insert(id) } }
        if seen != marks {
            self = BypassProgress()
            marks = seen
            markSeenAt = now
        }
        current = Set(responses.filter { view[$0].facts != nil && view[$0].task == nil && !$1.hasTask && $1.queriedAt > markSeenAt }.keys)
        hasCaughtUp = false
        isComplete = false
        if let name = view.settings.openPrimary?.name, current.contains(name), let response = responses[name] {
            updatePrimary(response, view, at: now)
        }
        if !view.isReadingBinlog || now - caughtUpAt > Self.maxPause { steadySince = nil }
        steadySeconds = steadySince.map { (now - $0).inSeconds } ?? 0
    }

    private mutating func updatePrimary(_ response: ServerMonitor.Response, _ view: FailoverDecision.View, at now: NIODeadline) {
        let facts = response.facts
        hasCaughtUp = view.isReadingBinlog && facts.isStored(in: view.log)
        if hasCaughtUp {
            steadySince = steadySince ?? now
            caughtUpAt = now
        }
        guard facts.waitsWithoutLimit else {
            inFlight = nil
            isSettled = false
            return
        }
        if response.queriedAt > lastPolledAt {
            isSettled = inFlight?.isEmpty == true
            lastPolledAt = response.queriedAt
            inFlight = (inFlight ?? facts.owned).intersection(facts.owned).subtracting(view.log)
        }
        isComplete = isSettled && hasCaughtUp
    }
}
