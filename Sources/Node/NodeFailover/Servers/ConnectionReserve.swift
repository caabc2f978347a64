import Common
import MySQLClient

/// Idle connections to the primary, for a bypass, and for the ``Fence`` after it has been replaced.
///
/// Nobody can log in there if a CREATE USER or GRANT waits for its ACK, or if waiting commits have taken all connections. A node's other connections
/// are given up when the server is silent, but these have no time limit.
final class ConnectionReserve: @unchecked Sendable {  // `monitor` protects the variables, and the use of the connections.
    /// How long the server keeps them, in seconds. That also holds after this node's machine has failed.
    private static let idleSeconds = 3600
    /// The lowest `max_connections` and `max_user_connections` that leave room for all three connections of a fence.
    private static let ampleConnections = 100
    private static let pingMilliseconds: UInt64 = 500

    private struct Kept {
        let connection: MySQLConnection
        var facts: ObservedServer
        /// Whether the answer to a ping is outstanding.
        var isPinged = false
    }

    private let monitor = Monitor()
    /// The newest is the last.
    private var kept: [Kept] = []
    private var taken: (id: UInt32, facts: ObservedServer)?

    /// Keeps a new login instead of the oldest one if commits at its server wait for ACKs, or will after a bypass. Otherwise it keeps none.
    ///
    /// - Returns: whether it has kept the connection.
    @discardableResult
    func renew(with connection: MySQLConnection, _ facts: ObservedServer) -> Bool {
        // The last connections of a server are for its clients, the dump and the tasks.
        guard facts.hasFreeConnection else { return false }
        func isLow(_ limit: String) -> Bool { (1..<Self.ampleConnections).contains(facts[limit].flatMap { Int($0) } ?? 0) }
        // One is enough to raise max_connections.
        let isAwaited = facts.waitsForACK || facts.wasBypassed && !facts.isReadOnly
        let count = !isAwaited || isLow("max_user_connections") ? 0 : isLow("max_connections") ? 1 : 3
        guard count == 0 || (try? connection.query("SET SESSION wait_timeout = \(Self.idleSeconds)")) != nil else { return false }
        connection.stopProbing()
        monitor.locked { kept = (kept + [Kept(connection: connection, facts: facts)]).suffix(count) }
        return count > 0
    }

    /// Hands a connection over; nil if there is none, or the server does not answer.
    func take() -> MySQLConnection? {
        monitor.locked {
            guard isAnswering(), let last = kept.popLast() else { return nil }
            taken = (last.connection.connectionID, last.facts)
            return last.connection
        }
    }

    /// Keeps a connection again if it is the one that was taken last.
    func takeBack(_ connection: MySQLConnection) {
        monitor.locked {
            if let last = taken.take(), last.id == connection.connectionID { kept.append(Kept(connection: connection, facts: last.facts)) }
        }
    }

    /// Asks the server for its state. The connections are given up if it no longer needs a fence.
    ///
    /// - Returns: nil without an answer. `hasTask` is ``ServerMonitor/Answer/hasTask``.
    func ask() -> (facts: ObservedServer, hasTask: Bool)? {
        monitor.locked {
            guard isAnswering(), var last = kept.popLast(), let hasTask = try? TaskLock.isHeld(at: last.connection),
                (try? last.facts.poll(over: last.connection, .all)) != nil
            else { return nil }
            kept = last.facts.waitsForACK ? kept + [last] : []
            return (last.facts, hasTask)
        }
    }

    /// Pings the newest connection. Unlike a question, a ping can stay without an answer for as long as the server stands still.
    private func isAnswering() -> Bool {
        while var last = kept.popLast() {
            if !last.isPinged { last.connection.begin("DO 1") }
            guard let hasEnded = try? last.connection.hasEnded(withinMilliseconds: Self.pingMilliseconds) else { continue }
            last.isPinged = !hasEnded
            kept.append(last)
            return hasEnded
        }
        return false
    }
}
