import Common
import MySQLClient

/// An idle connection to the primary, for the time after it has been replaced.
///
/// Nobody can log in there if a CREATE USER or GRANT waits for its ACK, or if waiting commits have taken all connections. The ``Fence`` ends that, and
/// needs one connection for it. The other ones are given up when the server is silent, but nobody waits for an answer over this one.
final class ReserveConnection: @unchecked Sendable {  // `monitor` protects `kept`; a thread removes what it uses.
    typealias Session = (connection: MySQLConnection, facts: ObservedServer)

    /// How long the server keeps it, in seconds. That also holds after this node's machine has failed.
    private static let idleSeconds = 3600
    /// The lowest `max_user_connections` that leaves room for it, also with seven nodes.
    private static let minUserConnections = 40

    private let monitor = Monitor()
    private var kept: Session?

    /// Keeps a new login instead of the last one if commits at its server wait for ACKs. Otherwise it keeps none.
    func renew(with session: Session) {
        // The last connections of a server are for its clients, the dump and the tasks.
        let limit = session.facts["max_user_connections"].flatMap { Int($0) } ?? 0
        guard session.facts.hasFreeConnection, limit == 0 || limit >= Self.minUserConnections else { return }
        session.connection.stopProbing()
        let isNeeded = session.facts.waitsForACK && (try? session.connection.query("SET SESSION wait_timeout = \(Self.idleSeconds)")) != nil
        monitor.locked { kept = isNeeded ? session : nil }
    }

    /// Hands the connection over; nil if there is none.
    func take() -> MySQLConnection? { monitor.locked { kept.take() }?.connection }

    /// Asks the server for its state. The connection is given up if that fails, or if the server no longer needs a fence.
    ///
    /// - Returns: nil without an answer. `hasTask` is ``ServerMonitor/Answer/hasTask``.
    func ask() -> (facts: ObservedServer, hasTask: Bool)? {
        guard case (let connection, var facts)? = monitor.locked({ kept.take() }), let hasTask = try? TaskLock.isHeld(at: connection),
            (try? facts.refresh(over: connection)) != nil
        else { return nil }
        if facts.waitsForACK { monitor.locked { kept = (connection, facts) } }
        return (facts, hasTask)
    }
}
