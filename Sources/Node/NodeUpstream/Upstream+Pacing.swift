import NIOCore
import NodeBase
import Synchronization

/// Carries out flow control: the leader delays semi-sync ACKs to slow down the primary's writers, so that lagging replicas can catch up.
///
/// `FlowControl` sets the limit, ``ACKPacer`` computes the delays, and this extension sends each held ACK when it is due. The limit belongs
/// to the dump's connection, so a new leader or primary begins without one.
extension Upstream {
    /// The time after which a leadership transfer has either succeeded or failed.
    private static let transferTime = TimeAmount.seconds(3)

    /// Sets the rate at which commits are acknowledged; nil sends the held ACKs at once. Any thread may call this.
    package func limitCommits(to limit: ACKPacer.Limit?) {
        loop.execute { [self] in
            guard let limit, .now() >= unpacedUntil else { return endPacing() }
            connection?.pacer.limit = limit
        }
    }

    /// Sends the held ACKs, and suspends flow control during a leadership transfer, or the commits would wait for the next leader's dump.
    func endPacingForTransfer() {
        loop.preconditionInEventLoop()
        unpacedUntil = .now() + Self.transferTime
        endPacing()
    }

    /// Removes the limit, and sends the held ACKs at once.
    func endPacing() {
        loop.preconditionInEventLoop()
        connection?.pacer.limit = nil
        sendDueACK()
        shared.withLock { $0.lastDelay = nil }
    }

    /// Delays an ACK if the limit requires that. Returns false if the caller must send the ACK now.
    func holdACK(_ end: UpstreamPosition, after dump: DumpAssembler.Progress) -> Bool {
        loop.assertInEventLoop()
        let now = NIODeadline.now()
        guard connection?.pacer.hold(end, after: dump, at: now) == true, let mean = connection?.pacer.meanDelay else { return false }
        shared.withLock { $0.lastDelay = (mean, now) }
        if connection?.pacerTimer == nil { sendDueACK() }
        return true
    }

    private func sendDueACK() {
        loop.assertInEventLoop()
        guard let handler = connection?.handler, let context = connection?.context else { return }
        connection?.pacerTimer.take()?.cancel()
        if let end = connection?.pacer.removeDue(at: .now()) { handler.acknowledge(end, context) }
        guard let due = connection?.pacer.nextDue else { return }
        let timer = loop.assumeIsolated().scheduleTask(deadline: due) { [self] in
            connection?.pacerTimer = nil
            sendDueACK()
        }
        connection?.pacerTimer = timer
    }
}

extension Upstream.Status {
    /// The mean delay of the last ACKs; zero if none was delayed within the last second.
    package func ackDelay(at now: NIODeadline) -> TimeAmount { lastDelay.flatMap { now - $0.at < .seconds(1) ? $0.mean : nil } ?? .zero }
}
