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
    /// Cancelled when the result is there, or the parent is cancelled. Work that is still under way can then stop.
    let cancellation: Cancellation
    private let monitor = Monitor()
    private let result = Mutex<Result<Value, StoreError>?>(nil)
    /// When to stop waiting, and the error for that.
    private let timeout: (deadline: MonotonicTime, error: StoreError)?

    init(_ parent: Cancellation, timeout: (deadline: MonotonicTime, error: StoreError)? = nil) {
        cancellation = parent.child()
        self.timeout = timeout
        cancellation.onCancel { [weak self] in self?.complete(.failure(.cancelled)) }
    }

    func complete(_ given: Result<Value, StoreError>) {
        monitor.locked {
            result.withLock { $0 = $0 ?? given }
            monitor.changed()
        }
        cancellation.cancel()
    }

    func wait() throws(StoreError) -> Value {
        while true {
            var isInTime = true
            let ended = monitor.locked {
                if let ended = result.withLock({ $0 }) { return Optional(ended) }
                if let timeout { isInTime = monitor.wait(until: timeout.deadline) } else { monitor.wait() }
                return nil
            }
            if let ended { return try ended.get() }
            if !isInTime, let timeout { complete(.failure(timeout.error)) }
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
