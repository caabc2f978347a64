import MySQLClient
import NIOCore
import NodeUpstream

/// Decides how long a login may take, and when the next one begins, so that Kingbus's own logins never block a server. It is a value without a
/// clock.
///
/// - A server that stands still queues connections, and counts each one that has gone when it continues. After `max_connect_errors` of them it blocks
///   the node's address. So the wait for a greeting grows with the silence: a day costs about 45 connections.
/// - A login that waits, for a lock or for the plugin connection_control, keeps its connection at the server after the client has gone. So a login
///   that was greeted is not given up for a long time.
/// - Servers lock accounts after some wrong passwords in a row.
struct LoginRateLimiter: Sendable {
    private static let greetingTimeouts = TimeAmount.seconds(1)...TimeAmount.hours(1)
    private static let loginTimeouts = TimeAmount.seconds(10)...TimeAmount.hours(1)
    private static let pauses = (first: TimeAmount.seconds(5), last: TimeAmount.minutes(1))

    /// The earliest time for the next login.
    private(set) var next = NIODeadline.uptimeNanoseconds(0)
    /// How long the next login waits for the greeting, and after that for its end.
    private(set) var timeouts = (greeting: greetingTimeouts.lowerBound, login: loginTimeouts.lowerBound)
    private var refusals = 0
    private var ungreetedSince: NIODeadline?

    /// Notes why a login has failed.
    ///
    /// - Parameter wasGreeted: whether the server has sent anything.
    mutating func failed(_ error: ClientError, wasGreeted: Bool, at now: NIODeadline) {
        let isSilent = error.code == .silent
        ungreetedSince = isSilent && !wasGreeted ? ungreetedSince ?? now : nil
        let half = ungreetedSince.map { TimeAmount.nanoseconds((now - $0).nanoseconds / 2) } ?? .zero
        timeouts.greeting = min(max(half, Self.greetingTimeouts.lowerBound), Self.greetingTimeouts.upperBound)
        guard wasGreeted else { return }
        if isSilent { timeouts.login = min(timeouts.login * 4, Self.loginTimeouts.upperBound) }
        guard !error.isTransient else { return }
        refusals += 1
        next = now + CandidateChoice.delay(after: refusals, from: Self.pauses.first, upTo: Self.pauses.last)
    }
}
