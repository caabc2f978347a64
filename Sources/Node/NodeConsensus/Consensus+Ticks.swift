import NIOCore
import Raft

/// Drives the logical clock of `Raft`, which times heartbeats and elections in ticks.
///
/// A wake-up costs far more than a tick, so an idle node sleeps through several ticks, and counts them afterwards. It never counts more
/// ticks than it meant to sleep. Otherwise a process that was suspended would start an election before it has read the leader's waiting
/// heartbeats.
extension Consensus {
    struct Sleep {
        /// The length of a tick.
        var interval = TimeAmount.zero
        /// The ticks of this sleep that are not counted yet, and when they began.
        var ticks = 0
        var since = NIODeadline.distantPast
        /// Whether it is the long sleep of a follower.
        var isLong = false
    }

    /// Whether this node only follows a leader. Then its only deadline is that of an election.
    private var isFollowing: Bool { raft.role == .follower && raft.leader != nil && waitingReads.isEmpty && waitingTransfers.isEmpty }

    /// An idle leader sleeps until its next heartbeat. Work that begins meanwhile has up to one heartbeat less time, so this is not done if
    /// the election timeout is only a few heartbeats. A follower that has just heard its leader sleeps for half an election timeout.
    private var ticksToSleep: Int {
        let options = raft.options
        guard options.electionTimeoutTicks >= 8 * options.heartbeatTicks else { return 1 }
        if isFollowing { return raft.electionElapsed <= options.electionTimeoutTicks / 4 ? options.electionTimeoutTicks / 2 : 1 }
        return raft.role == .leader && writesInFlight.isEmpty && waitingReads.isEmpty && !raft.isTransferring ? options.heartbeatTicks : 1
    }

    func startTicks(of interval: TimeAmount) {
        sleep.interval = interval
        tickTimer.action = { [weak self] in
            guard let self else { return }
            sleep.isLong = false
            tick(count: sleep.ticks)
            beginSleep()
        }
        beginSleep()
    }

    private func beginSleep() {
        guard !isStopped else { return }
        let count = ticksToSleep
        sleep.ticks = count
        sleep.since = loop.now
        sleep.isLong = count > 1 && isFollowing
        tickTimer.set(in: sleep.interval * count)
    }

    /// Counts the ticks that a follower has slept through. Call this before each input, so that these ticks do not count as time
    /// without a leader after that input. They are too few to start an election, so `Raft` has no output.
    func countSleptTicks() {
        guard sleep.isLong else { return }
        let count = min(sleep.ticks - 1, Int((loop.now - sleep.since).nanoseconds / sleep.interval.nanoseconds))
        sleep.ticks -= count
        sleep.since = sleep.since + sleep.interval * count
        advance(by: count)
    }

    /// Ends the long sleep of a node that no longer only follows.
    func wakeIfNeeded() {
        guard sleep.isLong, !isFollowing, !isStopped else { return }
        sleep.ticks = 1
        sleep.isLong = false
        tickTimer.set(in: sleep.since + sleep.interval - loop.now)
    }

    private func advance(by count: Int) {
        ticks += UInt64(count)
        for _ in 0..<count { raft.tick() }
    }

    func tick(count: Int = 1) {
        guard !isStopped else { return }
        advance(by: count)
        repeatReads()
        // A failed transfer of leadership may have kept this leader from reading the upstream.
        prepareIngest()
        // Once in an election timeout, `Raft` forgets which members it has heard from. No learner counts as caught up just
        // after that, so check at each heartbeat.
        if ticks % UInt64(raft.options.heartbeatTicks) < count { assignVotes() }
        pump()
        reportMatches()
    }
}
