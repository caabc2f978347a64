import Synchronization

/// A value that can be replaced while the node runs. Any thread may use it.
package final class Reloadable<Value: Sendable>: Sendable {
    private let state: Mutex<Value>

    package init(_ value: Value) { state = Mutex(value) }

    package var value: Value { state.withLock { $0 } }

    package func set(_ value: Value) { state.withLock { $0 = value } }
}
