import Common
import Synchronization

/// The result of a request that is under way. The request is cancelled if this is released.
package final class Pending<Value: Sendable>: Sendable {
    private let promise: Promise<Value>

    init(_ promise: Promise<Value>) { self.promise = promise }

    /// A request that has already ended.
    package convenience init(_ result: Result<Value, StoreError>) {
        self.init(Promise(Cancellation()))
        promise.complete(result)
    }

    deinit { cancel() }

    /// Blocks until the request has ended.
    package func wait() throws(StoreError) -> Value { try promise.wait() }

    /// Ends the request with `cancelled`, unless it has ended. Any thread may call this.
    package func cancel() { promise.cancellation.cancel() }
}

/// A result that one thread waits for and another one gives. The first result counts.
final class Promise<Value: Sendable>: Sendable {
    private struct State {
        var result: Result<Value, StoreError>?
        var deadline: MonotonicTime?
    }

    /// Cancelled when the result is there, or the parent is cancelled. Work that is still under way can then stop.
    let cancellation: Cancellation
    private let monitor = Monitor()
    private let state = Mutex(State())
    private let timeout: (milliseconds: UInt64, error: StoreError)?

    /// - Parameter timeout: how long to wait without progress, and the error after that.
    init(_ parent: Cancellation, timeout: (milliseconds: UInt64, error: StoreError)? = nil) {
        cancellation = parent.child()
        self.timeout = timeout
        noteProgress()
        cancellation.onCancel { [weak self] in self?.complete(.failure(.cancelled)) }
    }

    /// Begins the timeout again.
    func noteProgress() { state.withLock { $0.deadline = timeout.map { .inMilliseconds($0.milliseconds) } } }

    func complete(_ result: Result<Value, StoreError>) {
        monitor.locked {
            state.withLock { $0.result = $0.result ?? result }
            monitor.changed()
        }
        cancellation.cancel()
    }

    func wait() throws(StoreError) -> Value {
        while true {
            let seen = monitor.locked {
                let seen = state.withLock { $0 }
                if seen.result == nil {
                    if let deadline = seen.deadline { _ = monitor.wait(until: deadline) } else { monitor.wait() }
                }
                return state.withLock { $0 }
            }
            if let result = seen.result { return try result.get() }
            if let timeout, let deadline = seen.deadline, deadline <= .now { complete(.failure(timeout.error)) }
        }
    }
}

/// A signal to stop, which also reaches all children.
final class Cancellation: Sendable {
    private struct State {
        var isCancelled = false
        var actions: [UInt64: @Sendable () -> Void] = [:]
        var lastID: UInt64 = 0
        /// The action in the parent that cancels this child.
        var link: (parent: Cancellation, id: UInt64)?
    }

    private let state = Mutex(State())

    deinit {
        if let link = state.withLock({ $0.link }) { _ = link.parent.state.withLock { $0.actions.removeValue(forKey: link.id) } }
    }

    var isCancelled: Bool { state.withLock { $0.isCancelled } }

    func child() -> Cancellation {
        let child = Cancellation()
        let id = add { [weak child] in child?.cancel() }
        child.state.withLock { $0.link = (self, id) }
        return child
    }

    /// Runs the action once, on the thread that cancels, or at once if that has happened.
    func onCancel(_ action: @escaping @Sendable () -> Void) { _ = add(action) }

    func cancel() {
        let actions = state.withLock { state in
            defer { (state.isCancelled, state.actions) = (true, [:]) }
            return state.actions
        }
        for action in actions.values { action() }
    }

    /// Blocks for so long.
    ///
    /// - Throws: `cancelled`, at once.
    func sleep(milliseconds: UInt64) throws(StoreError) {
        try? Promise<Void>(self, timeout: (milliseconds, .cancelled)).wait()
        if isCancelled { throw .cancelled }
    }

    private func add(_ action: @escaping @Sendable () -> Void) -> UInt64 {
        let (id, isCancelled) = state.withLock { state in
            state.lastID += 1
            if !state.isCancelled { state.actions[state.lastID] = action }
            return (state.lastID, state.isCancelled)
        }
        if isCancelled { action() }
        return id
    }
}
