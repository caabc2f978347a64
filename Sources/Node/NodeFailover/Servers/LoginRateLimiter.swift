import MySQLClient
import NIOCore
import NodeUpstream

/// Sets the timeouts of the poller's logins and the pauses between them, so that Kingbus's own logins never block a server. The caller
/// starts with a new value after each successful login. There are three dangers:
///
/// - A stalled server queues connections. When it continues, it counts each abandoned one as an error, and after `max_connect_errors` it
///   blocks the node's address. So the wait for a greeting grows with the length of the stall: a day costs about 45 connections.
/// - A login that waits, for a lock or for the plugin connection_control, keeps its connection on the server after the client has gone. So
///   after a greeting, the timeout is long, and grows each time it expires.
/// - A server may lock an account after some wrong passwords in a row. So the pause grows with each refusal.
struct LoginRateLimiter: Sendable {
    private static let greetingTimeouts = TimeAmount.seconds(1)...TimeAmount.hours(1)
    private static let loginTimeouts = TimeAmount.seconds(10)...TimeAmount.hours(1)
    private static let pauses = (first: TimeAmount.seconds(5), last: TimeAmount.minutes(1))

    /// The earliest time for the next login.
    private(set) var next = NIODeadline.uptimeNanoseconds(0)
    /// How long the next login waits for the greeting, and then for the rest of the login.
    private(set) var timeouts = (greeting: greetingTimeouts.lowerBound, login: loginTimeouts.lowerBound)
    private var refusals = 0
    private var ungreetedSince: NIODeadline?

    /// Records a failed login, and adjusts the timeouts and the pause. `wasGreeted` is whether the server has sent anything.
    mutating func recordFailure(_ error: ClientError, wasGreeted: Bool, at now: NIODeadline) {
        let hasTimedOut = error.code == .silent
        ungreetedSince = hasTimedOut && !wasGreeted ? ungreetedSince ?? now : nil
        let half = ungreetedSince.map { TimeAmount.nanoseconds((now - $0).nanoseconds / 2) } ?? .zero
        timeouts.greeting = min(max(half, Self.greetingTimeouts.lowerBound), Self.greetingTimeouts.upperBound)
        guard wasGreeted else { return }
        if hasTimedOut { timeouts.login = min(timeouts.login * 4, Self.loginTimeouts.upperBound) }
        guard !error.isTransient else { return }
        refusals += 1
        next = now + CandidateChoice.delay(after: refusals, from: Self.pauses.first, upTo: Self.pauses.last)
    }
}
