import NIOCore

/// The logins at one server that got no answer in time. They stay open, and further ones are rare until the server answers.
///
///     if let failure = logins.obstacle(at: now) { … }  // do not connect
///     logins.stalled(connection, failure, at: now)?.close()
///
/// To close such a login and try again would harm the server. If it stands still, the kernel queues the closed connections, and MySQL counts each
/// one toward `max_connect_errors` when it continues. If `connection_control` or a waiting `CREATE USER` delays a login, the login keeps its
/// connection after the client has gone. A login that stays open ends in good order as soon as the server continues.
struct StalledLogins<Login: Equatable> {
    /// The pause before another login. It doubles without a limit of its own, because the server's count does not expire. Another login is needed
    /// only if something between the two sides has lost the first.
    static var firstPause: TimeAmount { .seconds(5) }
    /// The most logins that stay open.
    static var maxOpen: Int { 3 }
    /// After a late refusal, the pause is this many times as long as the login took, up to ``maxRefusalPause``. Each refusal makes the server's
    /// delay longer, also for the right password.
    static var refusalFactor: Int64 { 10 }
    static var maxRefusalPause: TimeAmount { .hours(1) }

    /// The oldest first.
    private(set) var open: [Login] = []
    /// The pauses so far.
    private var pauses = 0
    private var pause: (end: NIODeadline, failure: UpstreamFailure)?

    /// Why no login should begin now; nil if one may.
    func obstacle(at now: NIODeadline) -> UpstreamFailure? { pause.flatMap { now < $0.end ? $0.failure : nil } }

    /// Notes that a login has got no answer in time.
    ///
    /// - Returns: a login that must be closed, because there are too many.
    mutating func stalled(_ login: Login, _ failure: UpstreamFailure, at now: NIODeadline) -> Login? {
        if obstacle(at: now) == nil {
            pauses += 1
            pause = (now + CandidateChoice.delay(after: pauses, from: Self.firstPause, upTo: .hours(24 * 7)), failure)
        }
        open.append(login)
        return open.count > Self.maxOpen ? open.removeFirst() : nil
    }

    /// Notes that a login has ended, stalled or not.
    ///
    /// - Parameters:
    ///   - failure: nil if it has succeeded.
    ///   - duration: how long it took.
    mutating func ended(_ login: Login, _ failure: UpstreamFailure?, after duration: TimeAmount, at now: NIODeadline) {
        let wasStalled = open.contains(login)
        open.removeAll { $0 == login }
        guard let failure else { return (pauses, pause) = (0, nil) }
        guard wasStalled else { return }
        if failure.kind == .refused {
            pause = (now + min(duration * Self.refusalFactor, Self.maxRefusalPause), failure)
        } else if open.isEmpty {
            // The server has ended, or its machine is gone. It has forgotten its count when it is back.
            (pauses, pause) = (0, nil)
        }
    }

    /// Allows the next login at once, because a person has changed something.
    mutating func endPause() { pause = nil }
}
