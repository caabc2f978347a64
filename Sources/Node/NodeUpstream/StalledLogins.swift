import NIOCore

/// The upstream's logins at one MySQL server that got no response in time. They stay open, and further logins are rare until the server
/// responds.
///
///     if let failure = logins.obstacle(at: now) { … }  // logins are paused: do not connect
///     logins.recordStall(connection, failure, at: now)?.close()
///
/// To close such a login and try again would harm the server. If the server is stalled, the kernel queues the closed connections, and MySQL
/// counts each one toward `max_connect_errors` when it continues. If `connection_control` or a waiting `CREATE USER` delays a login, the
/// login keeps its connection after the client has gone. A login that stays open ends in good order as soon as the server continues.
struct StalledLogins<Login: Equatable> {
    /// The first pause before another login. It doubles up to a week, because MySQL's count of connection errors does not expire. Another
    /// login is needed only if the network has lost the first connection.
    static var firstPause: TimeAmount { .seconds(5) }
    /// The most logins that stay open.
    static var maxOpen: Int { 3 }
    /// If MySQL refuses a stalled login in the end, the pause is this many times as long as the login took, up to ``maxRefusalPause``. Each
    /// refusal makes the delay of `connection_control` longer, even for the right password.
    static var refusalFactor: Int64 { 10 }
    static var maxRefusalPause: TimeAmount { .hours(1) }

    /// The oldest first.
    private(set) var open: [Login] = []
    private var pauseCount = 0
    private var pause: (end: NIODeadline, failure: UpstreamFailure)?

    /// Why no login should begin now; nil if one may.
    func obstacle(at now: NIODeadline) -> UpstreamFailure? { pause.flatMap { now < $0.end ? $0.failure : nil } }

    /// Records that a login has got no response in time. Returns a login that must be closed, because there are too many.
    mutating func recordStall(_ login: Login, _ failure: UpstreamFailure, at now: NIODeadline) -> Login? {
        if obstacle(at: now) == nil {
            pauseCount += 1
            pause = (now + CandidateChoice.delay(after: pauseCount, from: Self.firstPause, upTo: .hours(24 * 7)), failure)
        }
        open.append(login)
        return open.count > Self.maxOpen ? open.removeFirst() : nil
    }

    /// Records that a login, stalled or not, has ended after `duration`. `failure` is nil if it has succeeded.
    mutating func recordEnd(_ login: Login, _ failure: UpstreamFailure?, after duration: TimeAmount, at now: NIODeadline) {
        let wasStalled = open.contains(login)
        open.removeAll { $0 == login }
        guard let failure else { return resetPauses() }
        guard wasStalled else { return }
        if failure.kind == .refused {
            pause = (now + min(duration * Self.refusalFactor, Self.maxRefusalPause), failure)
        } else if open.isEmpty {
            // The server has stopped, or its host is gone. Its count of connection errors begins at zero when it is back.
            resetPauses()
        }
    }

    private mutating func resetPauses() {
        pauseCount = 0
        pause = nil
    }

    /// Allows the next login at once, because the cause of the stall may be gone, as after a change of the upstream's settings.
    mutating func endPause() { pause = nil }
}
