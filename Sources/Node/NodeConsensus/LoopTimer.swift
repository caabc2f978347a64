import NIOCore

/// A timer of an event loop that is set again and again. Unlike a scheduled task, it needs no promise and no closure each time.
final class LoopTimer: NIOScheduledCallbackHandler, @unchecked Sendable {  // Only `loop` uses it.
    private let loop: any EventLoop
    private var scheduled: NIOScheduledCallback?
    /// Called on the loop when the time is over. The timer is no longer set then.
    var action: () -> Void = {}

    init(on loop: any EventLoop) { self.loop = loop }

    var isSet: Bool { scheduled != nil }

    /// Replaces an earlier time. It does nothing if the loop has shut down.
    func set(in time: TimeAmount) {
        cancel()
        scheduled = try? loop.scheduleCallback(in: time, handler: self)
    }

    func cancel() { scheduled.take()?.cancel() }

    func handleScheduledCallback(eventLoop: some EventLoop) {
        scheduled = nil
        action()
    }
}
