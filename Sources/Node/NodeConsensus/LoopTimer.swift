import NIOCore

/// A timer of an event loop that is set again and again. Unlike a scheduled task, it needs no promise and no closure each time.
///
/// NIO requires a handler to be `Sendable`. That is safe without a lock: the owner sets it only on `loop`, and `loop` calls it back.
final class LoopTimer: NIOScheduledCallbackHandler, @unchecked Sendable {  // Safe because only `loop` touches its variables.
    private let loop: any EventLoop
    private var scheduled: NIOScheduledCallback?
    /// Called on the loop when the timer fires. It may set the timer again.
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
