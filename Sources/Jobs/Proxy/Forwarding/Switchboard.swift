import NIOCore
import Synchronization

/// Knows all connections of a proxy, chooses the server for each, and informs them when the directions change. Any thread may use it.
///
/// Only the beginning and the end of a connection take its lock. Bytes do not.
final class Switchboard: Sendable {
    private struct State {
        var directions = Directions()
        /// The number of times that the directions have changed.
        var version: UInt64 = 0
        var connections: [ObjectIdentifier: ForwardedConnection] = [:]
        /// The number of readers' connections, by the server's address.
        var readers: [String: Int] = [:]
        /// Until when a server gets no new readers, by its address.
        var avoided: [String: NIODeadline] = [:]
    }

    /// The nodes need some seconds to notice that a replica has died. They never notice if only this proxy cannot reach it.
    private static let avoidanceTime = TimeAmount.seconds(10)

    /// The most clients at a time.
    let limit: Int
    private let state = Mutex(State())

    init(limit: Int) { self.limit = limit }

    /// The number of clients, including those that wait.
    var count: Int { state.withLock { $0.connections.count } }

    func follow(_ directions: Directions) {
        state.withLock { state in
            guard directions != state.directions else { return }
            (state.directions, state.version) = (directions, state.version + 1)
            // With the lock held, each connection gets the changes in their order.
            for connection in state.connections.values { connection.directionsChanged(to: directions, version: state.version) }
        }
    }

    /// - Returns: false if the limit is reached.
    func add(_ connection: ForwardedConnection) -> Bool {
        state.withLock { state in
            guard state.connections.count < limit else { return false }
            state.connections[ObjectIdentifier(connection)] = connection
            return true
        }
    }

    func remove(_ connection: ForwardedConnection) { state.withLock { $0.connections[ObjectIdentifier(connection)] = nil } }

    /// Chooses a server, and counts a connection there until ``release(_:at:hasFailed:)``.
    ///
    /// - Parameter failed: the addresses of replicas that must not be chosen.
    /// - Returns: also whether the server is the primary, and the version of the directions by which it has chosen.
    func choose(for kind: ClientKind, avoiding failed: Set<String>) -> (choice: Directions.Choice, isPrimary: Bool, version: UInt64) {
        state.withLock { state in
            let now = NIODeadline.now()
            state.avoided = state.avoided.filter { $0.value > now }
            let choice = state.directions.choice(for: kind, readers: state.readers, avoided: failed.union(state.avoided.keys))
            guard case .connect(let server) = choice else { return (choice, false, state.version) }
            if kind == .reader { state.readers[server.address, default: 0] += 1 }
            return (choice, state.directions.isPrimary(server), state.version)
        }
    }

    /// - Parameter hasFailed: whether the server could not be reached, or has closed the connection without a greeting.
    func release(_ kind: ClientKind, at server: Destination, hasFailed: Bool) {
        guard kind == .reader else { return }
        state.withLock { state in
            state.readers[server.address] = state.readers[server.address].flatMap { $0 > 1 ? $0 - 1 : nil }
            if hasFailed { state.avoided[server.address] = .now() + Self.avoidanceTime }
        }
    }
}
