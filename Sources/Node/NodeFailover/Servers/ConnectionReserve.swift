import Common
import MySQLClient
import NodeUpstream

/// Idle connections to the primary, for a bypass, and for the ``Fence`` after it has been replaced.
///
/// Nobody can log in there if a CREATE USER or GRANT waits for its ACK, or if waiting commits have taken all connections. A node's other connections
/// are given up when the server is silent, but these have no time limit.
///
/// Every second one gives up ``AccountRoles/empty`` roles. A fence needs two with a role and any third one. If those with a role are blocked, a
/// bypass needs two without.
final class ConnectionReserve: @unchecked Sendable {  // `monitor` protects the variables, and the connections in `kept`.
    /// How long the server keeps them, in seconds. That also holds after this node's machine has failed.
    private static let idleSeconds = 3600
    /// The lowest `max_connections` and `max_user_connections` that leave room for all three connections of a fence.
    private static let ampleConnections = 100
    private static let pingMilliseconds: UInt64 = 500
    /// How long a question may take. After that its connection is lost, and no login may be able to replace it.
    private static let answerMilliseconds: UInt64 = 10_000
    /// It is shorter, because the detection of a crash waits for it.
    private static let shutdownMilliseconds: UInt64 = 200

    private struct Kept {
        let connection: MySQLConnection
        var facts: ObservedServer
        let hasRole: Bool
        /// Whether the answer to a ping is outstanding.
        var isPinged = false
    }

    private let monitor = Monitor()
    /// The newest is the last.
    private var kept: [Kept] = []
    /// Whether ``ask()`` uses a connection. It does so without the lock, so that a server that stalls cannot delay a bypass.
    private var isAsking = false
    private var taken: (id: UInt32, facts: ObservedServer, hasRole: Bool)?

    /// Keeps a new login instead of the oldest one if commits at its server wait for ACKs, or will after a bypass. Otherwise it keeps none.
    ///
    /// - Returns: whether it has kept the connection.
    @discardableResult
    func renew(with connection: MySQLConnection, _ facts: ObservedServer, _ roles: AccountRoles) -> Bool {
        // The last connections of a server are for its clients, the dump and the tasks.
        guard facts.hasFreeConnection else { return false }
        func isLow(_ limit: String) -> Bool { (1..<Self.ampleConnections).contains(facts[limit].flatMap { Int($0) } ?? 0) }
        // One is enough to raise max_connections.
        let isAwaited = facts.waitsForACK || facts.wasBypassed && !facts.isReadOnly
        let count = !isAwaited || isLow("max_user_connections") ? 0 : isLow("max_connections") ? 1 : roles == .empty ? 4 : 3
        if count > 0 { connection.answerTimeoutMilliseconds = Self.answerMilliseconds }
        guard count == 0 || (try? connection.query("SET SESSION wait_timeout = \(Self.idleSeconds)")) != nil else { return false }
        let givesUpRoles = count > 1 && roles == .empty && monitor.locked { kept.last?.hasRole == true }
        guard !givesUpRoles || (try? connection.query(AccountRoles.giveUp)) != nil else { return false }
        connection.stopProbing()
        let new = Kept(connection: connection, facts: facts, hasRole: roles != .absent && !givesUpRoles)
        monitor.locked { kept = (kept + [new]).suffix(count) }
        return count > 0
    }

    /// Hands a connection over; nil if there is none, or the server does not answer.
    ///
    /// - Parameter milliseconds: how long it waits for ``ask()``, then for a connection with a role, and then for one without.
    func take(withinMilliseconds milliseconds: UInt64 = pingMilliseconds) -> MySQLConnection? {
        monitor.locked {
            let deadline = MonotonicTime.inMilliseconds(milliseconds)
            while isAsking, monitor.wait(until: deadline) {}
            guard let last = takeAnswering(milliseconds) else { return nil }
            taken = (last.connection.connectionID, last.facts, last.hasRole)
            return last.connection
        }
    }

    /// Keeps a connection again if it is the one that was taken last.
    func takeBack(_ connection: MySQLConnection) {
        monitor.locked {
            if let last = taken.take(), last.id == connection.connectionID {
                connection.answerTimeoutMilliseconds = Self.answerMilliseconds
                putBack(Kept(connection: connection, facts: last.facts, hasRole: last.hasRole))
            }
        }
    }

    /// Asks the server for its state. The connections are given up if it no longer needs a fence.
    ///
    /// - Returns: nil without an answer. `hasTask` is ``ServerMonitor/Answer/hasTask``.
    func ask() -> (facts: ObservedServer, hasTask: Bool)? {
        let answering = monitor.locked {
            let last = takeAnswering(Self.pingMilliseconds)
            isAsking = last != nil
            return last
        }
        guard var last = answering else { return nil }
        let hasTask = try? TaskLock.isHeld(at: last.connection)
        let isPolled = hasTask != nil && (try? last.facts.poll(over: last.connection, .all)) != nil
        return monitor.locked {
            isAsking = false
            monitor.changed()
            guard let hasTask, isPolled else { return nil }
            if last.facts.waitsForACK { putBack(last) } else { kept = [] }
            return (last.facts, hasTask)
        }
    }

    /// Whether the server answers that it shuts down. This uses up one connection, if possible one that a fence can do without.
    ///
    /// - Parameter mayAsk: if false, only the late answer to an earlier ping counts.
    func reportsShutdown(mayAsk: Bool) -> Bool {
        monitor.locked {
            let spare = mayAsk ? kept.firstIndex { !$0.hasRole } ?? kept.indices.first : nil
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

    /// Keeps the order of the logins, so that both kinds go on alternating.
    private func putBack(_ one: Kept) {
        kept.insert(one, at: kept.firstIndex { $0.connection.connectionID > one.connection.connectionID } ?? kept.count)
    }

    private func takeAnswering(_ milliseconds: UInt64) -> Kept? {
        takeAnswering(withRole: true, milliseconds) ?? takeAnswering(withRole: false, milliseconds)
    }

    /// Pings the newest connection of a kind, and removes it if it answers. Unlike a question, a ping can stay without an answer for as long as
    /// the server stands still.
    private func takeAnswering(withRole hasRole: Bool, _ milliseconds: UInt64) -> Kept? {
        while let index = kept.lastIndex(where: { $0.hasRole == hasRole }) {
            var last = kept.remove(at: index)
            if !last.isPinged { last.connection.begin("DO 1") }
            guard let hasEnded = try? last.connection.hasEnded(withinMilliseconds: milliseconds) else { continue }
            // The answer to an earlier ping does not show that statements run now.
            let isOld = exchange(&last.isPinged, with: !hasEnded)
            if hasEnded, !isOld { return last }
            kept.insert(last, at: index)
            if !hasEnded { break }
        }
        return nil
    }
}
