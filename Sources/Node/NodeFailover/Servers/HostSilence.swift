import NIOCore

/// Decides whether the primary's host is *silent*: it has not even responded to TCP for ``limit``. A failover then need not wait for the
/// timeout that allows for a slow MySQL. The ``ServerPoller`` sends a ``HostProbe`` in each round, and records the result here.
///
/// Silence is never concluded from the clock alone:
///
/// - Time counts only while probes are sent. A node that was paused has observed nothing.
/// - Probes count only if the host has responded to the last one before them. A firewall may drop them all.
/// - A host also drops probes if the accept queue of a stalled MySQL is full. But it still acknowledges the packets of an open connection,
///   and that ends the count.
struct HostSilence: Sendable {
    /// The pause after a response. The host may fail at its end, so probes get no response for at least ``limit`` less this time. That
    /// must be clearly longer than a network outage of one second.
    static let interval = TimeAmount.milliseconds(300)
    /// The time between two probes while the count runs. Each probe is a new connection, because TCP repeats a lost packet at growing
    /// intervals, and would notice the end of an outage too late.
    private static let retryInterval = TimeAmount.milliseconds(50)
    /// A round that takes longer counts as this long.
    private static let maxRound = TimeAmount.milliseconds(150)
    /// For this long after the first lost probe, besides the round trip, a contact may be from before the failure.
    private static let contactDelay = TimeAmount.milliseconds(100)

    private enum State {
        /// Lost probes prove nothing until the host has responded to one.
        case unknown
        /// MySQL does not respond although its host does. Probes prove nothing until MySQL responds.
        case stalled
        case responding(at: NIODeadline)
        /// `since` is the time of the first lost probe, and `missing` the time that has yet to be observed.
        case counting(since: NIODeadline, missing: TimeAmount)
        case silent(since: NIODeadline)
    }

    /// See ``FailoverPolicy/silentHostMilliseconds``.
    var limit: TimeAmount? { didSet { if limit == nil { state = .unknown } } }
    private var state = State.unknown
    /// That of the last probe with a response. The last probes of a count get this long for their responses.
    private var roundTrip = TimeAmount.zero

    /// The time of the first lost probe; nil unless the host is silent.
    var silentSince: NIODeadline? { if case .silent(let since) = state { since } else { nil } }

    /// How long the next round waits for a response.
    var roundTime: TimeAmount {
        switch state {
        case .responding: Self.retryInterval
        case .counting(_, let missing): min(missing, Self.retryInterval)
        case .unknown, .stalled, .silent: Self.interval
        }
    }

    /// Records that the host has accepted or refused a probe.
    mutating func recordResponse(roundTrip: TimeAmount, at now: NIODeadline) {
        if case .stalled = state { return }
        state = .responding(at: now)
        self.roundTrip = roundTrip
    }

    /// Records a round in which neither its own probe nor an earlier one has got a response.
    mutating func recordLoss(from begin: NIODeadline, to end: NIODeadline) {
        if case .responding(let time) = state, let limit {
            state = .counting(since: begin, missing: limit + roundTrip - min(begin - time, Self.interval))
        }
        guard case .counting(let since, let missing) = state else { return }
        let rest = missing - min(end - begin, Self.maxRound)
        state = rest > .zero ? .counting(since: since, missing: rest) : .silent(since: since)
    }

    /// Records that this node could not send a probe, for example because it has too many open files.
    mutating func recordOwnFailure() {
        switch state {
        case .responding, .counting: state = .unknown
        case .unknown, .stalled, .silent: break
        }
    }

    /// Records that the host has acknowledged a packet of an open connection at `time`.
    mutating func recordAcknowledgement(at time: NIODeadline) {
        switch state {
        case .counting(let since, _), .silent(let since): if time > since + roundTrip + Self.contactDelay { state = .unknown }
        case .unknown, .stalled, .responding: break
        }
    }

    /// Records that MySQL has sent something.
    mutating func recordContact(at now: NIODeadline) {
        if case .stalled = state { state = .unknown } else { recordAcknowledgement(at: now) }
    }

    /// Records that the host has received a query or a connection, and MySQL has not responded in time.
    mutating func recordStall() { state = .stalled }
}
