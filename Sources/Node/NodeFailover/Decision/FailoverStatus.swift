import NIOCore

/// What a leader reports about its work at the registered servers: a value without a clock.
///
///     status.decided(action, at: .now())
///     status.ended(at: "db1", failure: "it does not answer", at: .now())
///     status.waitsFor; status.problems
struct FailoverStatus: Sendable {
    /// How long a failure is reported. Perhaps there is no later task at the server whose success would end the report.
    static let failureTime = TimeAmount.seconds(60)
    /// The same if nothing is left to do. The command that has asked for a change needs a moment to read the failure.
    private static let settledTime = TimeAmount.seconds(10)

    /// What the last decision waits for; empty if nothing has to be done.
    private(set) var waitsFor = ""
    private var failures: [String: (reason: String, isDenied: Bool, at: NIODeadline)] = [:]

    /// The last task that failed, by the server's name.
    var problems: [String: String] { failures.mapValues(\.reason) }
    /// The servers at which that task has lacked a privilege, in order.
    var denied: [String] { failures.filter(\.value.isDenied).keys.sorted() }

    /// Notes the next action, and forgets old failures.
    mutating func decided(_ action: FailoverDecision.Action, at now: NIODeadline) {
        waitsFor = action.waitsFor
        let time = action == .idle ? Self.settledTime : Self.failureTime
        failures = failures.filter { now - $0.value.at < time }
    }

    /// Forgets the failures of servers that are not registered any more.
    mutating func keep(only names: [String]) { failures = failures.filter { names.contains($0.key) } }

    /// Notes how a task at a server has ended.
    ///
    /// - Parameter failure: nil if it was carried out.
    mutating func ended(at name: String, failure: String?, isDenied: Bool = false, at now: NIODeadline) {
        failures[name] = failure.map { ($0, isDenied, now) }
    }
}
