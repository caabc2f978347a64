import ClusterAPI
import MySQLWire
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
        /// During a drain or a stop: the connections that may still have a request on its way.
        var unsettled: Set<ObjectIdentifier> = []
        /// The error that a server has sent instead of its last greeting, by the server's name.
        var refusals: [String: (code: UInt16, at: NIODeadline)] = [:]
    }

    /// The nodes need some seconds to notice that a replica has died. They never notice if only this proxy cannot reach it.
    private static let avoidanceTime = TimeAmount.seconds(10)

    /// A server that gets no further client may have been repaired.
    private static let refusalTime = TimeAmount.seconds(60)

    /// The most clients at a time.
    let limit: Int
    let timeouts: RequestHold.Timeouts
    private let state = Mutex(State())

    init(limit: Int, timeouts: RequestHold.Timeouts = RequestHold.Timeouts()) { (self.limit, self.timeouts) = (limit, timeouts) }

    /// The number of clients, including those that wait.
    var count: Int { state.withLock { $0.connections.count } }

    /// The codes of the errors that servers have just sent instead of a greeting, by the server's name; also that of this proxy.
    var refusals: [String: UInt16] { state.withLock { $0.refusals }.filter { .now() - $0.value.at < Self.refusalTime }.mapValues(\.code) }

    func follow(_ directions: Directions) {
        state.withLock { state in
            var directions = directions
            directions.isStopping = state.directions.isStopping
            Self.follow(directions, in: &state)
        }
    }

    /// Holds back the requests of all clients for good.
    func stop() {
        state.withLock { state in
            var directions = state.directions
            directions.isStopping = true
            Self.follow(directions, in: &state)
        }
    }

    private static func follow(_ directions: Directions, in state: inout State) {
        guard directions != state.directions else { return }
        (state.directions, state.version) = (directions, state.version + 1)
        state.unsettled = directions.isDraining || directions.isStopping ? Set(state.connections.keys) : []
        // With the lock held, each connection gets the changes in their order.
        for connection in state.connections.values { connection.directionsChanged(to: directions, version: state.version) }
    }

    /// Whether the requests that a drain or a stop is about are held back, and none is on its way.
    var isSettled: Bool { state.withLock { $0.unsettled.isEmpty } }

    /// Waits for ``isSettled``, but not longer than `time`. A drain needs at most 0.55 seconds, and a stop 6.
    func waitUntilSettled(within time: Duration) async {
        let deadline = ContinuousClock.now + time
        while !isSettled, .now < deadline, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(2)) }
    }

    /// - Parameter version: that of the directions which the connection follows.
    func noteSettled(_ connection: ForwardedConnection, version: UInt64) {
        state.withLock { if version == $0.version { $0.unsettled.remove(ObjectIdentifier(connection)) } }
    }

    /// - Parameter error: the code that the server has sent instead; nil for a greeting.
    func noteGreeting(of server: Destination, error: UInt16?) { state.withLock { $0.refusals[server.name] = error.map { ($0, .now()) } } }

    /// - Returns: false if the limit is reached.
    func add(_ connection: ForwardedConnection) -> Bool {
        state.withLock { state in
            guard state.connections.count < limit else {
                state.refusals[RoutingQuery.Sender.itself] = (ErrorCode.tooManyConnections.rawValue, .now())
                return false
            }
            state.connections[ObjectIdentifier(connection)] = connection
            // It was accepted just before its port was closed.
            guard state.directions.isStopping else { return true }
            state.unsettled.insert(ObjectIdentifier(connection))
            connection.directionsChanged(to: state.directions, version: state.version)
            return true
        }
    }

    func remove(_ connection: ForwardedConnection) {
        state.withLock { state in
            state.connections[ObjectIdentifier(connection)] = nil
            state.unsettled.remove(ObjectIdentifier(connection))
        }
    }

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
