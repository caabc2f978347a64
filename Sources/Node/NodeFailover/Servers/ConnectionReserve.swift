import Common
import MySQLClient
import NodeUpstream

/// Idle connections to the primary that each node opens in advance. A bypass uses them, and so do the ``Fence`` after a failover, and a
/// move to the other region.
///
/// Nobody can log in to the primary while a CREATE USER or GRANT waits for its ACK, or after blocked commits have used up all connections.
/// A node closes its other connections when the server is unreachable, but keeps these through the outage.
///
/// If the account has ``AccountRoles/empty`` roles, every second connection deactivates them, because a waiting account statement can block
/// either kind of session. A fence needs two connections with a role and any third one. If the sessions with a role are blocked, a bypass
/// needs two without.
final class ConnectionReserve: @unchecked Sendable {  // `monitor` protects the variables, and the connections in `kept`.
    /// The `wait_timeout` of these connections. The server also keeps them this long after this node's host has failed.
    private static let idleSeconds = 3600
    /// The lowest `max_connections` and `max_user_connections` that leave room for all three connections of a fence.
    private static let ampleConnections = 100
    private static let pingMilliseconds: UInt64 = 500
    /// The timeout of a query. It is long, because a timeout loses the connection, and a new login may be impossible.
    private static let queryMilliseconds: UInt64 = 10_000
    /// The timeout of the ping that checks for a shutdown. It is short, because it delays the detection of a crash.
    private static let shutdownMilliseconds: UInt64 = 200

    private struct Kept {
        let connection: MySQLConnection
        var facts: ObservedServer
        let hasRole: Bool
        /// Whether the response to a ping is outstanding.
        var isPinged = false
    }

    private let monitor = Monitor()
    /// The newest is the last.
    private var kept: [Kept] = []
    /// Whether ``poll()`` is using a connection. It does not hold the lock meanwhile, so that a stalled server cannot delay a bypass.
    private var isPolling = false
    /// The connection that was acquired last, for ``giveBack(_:)``.
    private var acquired: (id: UInt32, facts: ObservedServer, hasRole: Bool)?

    /// Adds a new connection, and drops the oldest one if there are enough. The reserve is emptied instead unless commits on the server
    /// wait for ACKs, or will wait again after a bypass. Returns whether the connection was kept.
    @discardableResult
    func renew(with connection: MySQLConnection, _ facts: ObservedServer, _ roles: AccountRoles) -> Bool {
        // A nearly full server needs its last connections for its clients, the binlog dump and the tasks.
        guard facts.hasFreeConnection else { return false }
        func isLow(_ limit: String) -> Bool { (1..<Self.ampleConnections).contains(facts[limit].flatMap { Int($0) } ?? 0) }
        // With a low max_connections, one connection is enough, because the fence can use it to raise that limit.
        let needsReserve = facts.waitsForACK || facts.wasBypassed && !facts.isReadOnly
        let count = !needsReserve || isLow("max_user_connections") ? 0 : isLow("max_connections") ? 1 : roles == .empty ? 4 : 3
        if count > 0 { connection.answerTimeoutMilliseconds = Self.queryMilliseconds }
        guard count == 0 || (try? connection.query("SET SESSION wait_timeout = \(Self.idleSeconds)")) != nil else { return false }
        let givesUpRoles = count > 1 && roles == .empty && monitor.locked { kept.last?.hasRole == true }
        guard !givesUpRoles || (try? connection.query(AccountRoles.disableStatement)) != nil else { return false }
        connection.stopProbing()
        let new = Kept(connection: connection, facts: facts, hasRole: roles != .absent && !givesUpRoles)
        monitor.locked { kept = (kept + [new]).suffix(count) }
        return count > 0
    }

    /// Removes a working connection from the reserve, and returns it; nil if there is none, or the server does not respond.
    /// - Parameter milliseconds: the limit for each of three waits: for a running ``poll()``, for the ping of a connection with a role, and
    ///   for the ping of one without.
    func acquire(withinMilliseconds milliseconds: UInt64 = pingMilliseconds) -> MySQLConnection? {
        monitor.locked {
            let deadline = MonotonicTime.inMilliseconds(milliseconds)
            while isPolling, monitor.wait(until: deadline) {}
            guard let last = removeResponsive(milliseconds) else { return nil }
            acquired = (last.connection.connectionID, last.facts, last.hasRole)
            return last.connection
        }
    }

    /// Returns a connection to the reserve, if it is the one that was acquired last.
    func giveBack(_ connection: MySQLConnection) {
        monitor.locked {
            guard let last = acquired.take(), last.id == connection.connectionID else { return }
            connection.answerTimeoutMilliseconds = Self.queryMilliseconds
            putBack(Kept(connection: connection, facts: last.facts, hasRole: last.hasRole))
        }
    }

    /// Polls a former primary whose logins are blocked; nil without a response. `hasTask` is whether a session holds the ``TaskLock``.
    /// The reserve is emptied once semi-sync is off there, because no fence is needed then.
    func poll() -> (facts: ObservedServer, hasTask: Bool)? {
        let responsive = monitor.locked {
            let last = removeResponsive(Self.pingMilliseconds)
            isPolling = last != nil
            return last
        }
        guard var last = responsive else { return nil }
        let hasTask = try? TaskLock.isHeld(at: last.connection)
        let isPolled = hasTask != nil && (try? last.facts.poll(over: last.connection, .all)) != nil
        return monitor.locked {
            isPolling = false
            monitor.changed()
            guard let hasTask, isPolled else { return nil }
            if last.facts.waitsForACK { putBack(last) } else { kept = [] }
            return (last.facts, hasTask)
        }
    }

    /// Whether the server reports that it is shutting down. This uses up one connection, if possible one that a fence can do without.
    /// Unless `mayPing`, only the late response to an earlier ping counts.
    func reportsShutdown(mayPing: Bool) -> Bool {
        monitor.locked {
            let spare = mayPing ? kept.firstIndex { !$0.hasRole } ?? kept.indices.first : nil
            guard let index = kept.firstIndex(where: \.isPinged) ?? spare else { return false }
            var one = kept.remove(at: index)
            if !one.isPinged { one.connection.begin("DO 1") }
            do throws(ClientError) {
                one.isPinged = try !one.connection.hasEnded(withinMilliseconds: Self.shutdownMilliseconds)
                kept.insert(one, at: index)
                return false
            } catch { return error.isShutdown }
        }
    }

    /// Inserts a connection in the order of the logins, so that connections with and without a role keep alternating.
    private func putBack(_ one: Kept) {
        kept.insert(one, at: kept.firstIndex { $0.connection.connectionID > one.connection.connectionID } ?? kept.count)
    }

    private func removeResponsive(_ milliseconds: UInt64) -> Kept? {
        removeResponsive(withRole: true, milliseconds) ?? removeResponsive(withRole: false, milliseconds)
    }

    /// Pings the newest connection of one kind, and removes it from the reserve if it responds. Unlike a query that times out, a ping can
    /// stay outstanding for as long as the server is stalled, so the connection is not lost.
    private func removeResponsive(withRole hasRole: Bool, _ milliseconds: UInt64) -> Kept? {
        while let index = kept.lastIndex(where: { $0.hasRole == hasRole }) {
            var last = kept.remove(at: index)
            if !last.isPinged { last.connection.begin("DO 1") }
            guard let hasEnded = try? last.connection.hasEnded(withinMilliseconds: milliseconds) else { continue }
            // The response to an earlier ping does not prove that statements run now, so such a connection is pinged again.
            let isOld = exchange(&last.isPinged, with: !hasEnded)
            if hasEnded, !isOld { return last }
            kept.insert(last, at: index)
            if !hasEnded { break }
        }
        return nil
    }
}
