import NIOCore

/// What a leader reports about its work at the registered servers: what it waits for, and which tasks have failed. ``Failover`` updates it,
/// and sends it to the other nodes for their status and alerts.
struct FailoverStatus: Sendable {
    /// How long a failure is reported. A successful task at the server ends the report earlier, but there may be no further task.
    static let failureTime = TimeAmount.seconds(60)
    /// How long a failure is reported if the leader is idle. The command that has requested a change needs a moment to read the failure.
    private static let settledTime = TimeAmount.seconds(10)

    /// What the last decision waits for; empty if nothing has to be done.
    private(set) var waitsFor = ""
    private var failures: [String: (reason: String, isDenied: Bool, at: NIODeadline)] = [:]

    /// The last task that failed, by the server's name.
    var problems: [String: String] { failures.mapValues(\.reason) }
    /// The servers whose last task has failed for a missing privilege, sorted by name.
    var denied: [String] { failures.filter(\.value.isDenied).keys.sorted() }

    mutating func recordDecision(_ action: FailoverDecision.Action, at now: NIODeadline) {
        waitsFor = action.waitsFor
        let time = action == .idle ? Self.settledTime : Self.failureTime
        failures = failures.filter { now - $0.value.at < time }
    }

    /// Forgets the failures of servers that are not registered any more.
    mutating func keep(only names: [String]) { failures = failures.filter { names.contains($0.key) } }

    /// `failure` is nil if the task has succeeded.
    mutating func recordTaskEnd(at name: String, failure: String?, isDenied: Bool = false, at now: NIODeadline) {
        failures[name] = failure.map { ($0, isDenied, now) }
    }
}
