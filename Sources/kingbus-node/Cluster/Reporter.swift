import NIOCore

/// Sends this node's report to the other members once a second.
final class Reporter: @unchecked Sendable {  // Only `loop` uses `task`.
    private static let interval = TimeAmount.seconds(1)

    private let loop: any EventLoop
    private let send: @Sendable () -> Void
    private var task: RepeatedTask?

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

    func stop() {
        loop.execute { [self] in task?.cancel() }
    }
}
