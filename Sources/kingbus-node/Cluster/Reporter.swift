import NIOCore

/// Sends this node's report to the other members once a second.
final class Reporter: @unchecked Sendable {  // Only `loop` uses the variables.
    private static let interval = TimeAmount.seconds(1)
    private static let minExtraInterval = TimeAmount.milliseconds(250)

    private let loop: any EventLoop
    private let send: @Sendable () -> Void
    private var task: RepeatedTask?
    /// The time of the last report for ``reportSoon()``. It may be in the future.
    private var lastExtra = NIODeadline.distantPast

    /// - Parameter send: makes a report and sends it; called on `loop`.
    init(loop: any EventLoop, send: @escaping @Sendable () -> Void) {
        self.loop = loop
        self.send = send
    }

    func start() {
        loop.execute { [self] in
            task = loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.interval) { [send] _ in send() }
        }
    }

    /// Sends a report now, because something has changed that clients ask the other members about.
    func reportNow() { loop.execute(send) }

    /// As ``reportNow()``, for changes that clients can cause at any rate.
    func reportSoon() {
        loop.execute { [self] in
            let now = NIODeadline.now()
            guard lastExtra <= now else { return }
            lastExtra = max(now, lastExtra + Self.minExtraInterval)
            loop.scheduleTask(deadline: lastExtra, send)
        }
    }

    func stop() {
        loop.execute { [self] in task?.cancel() }
    }
}
