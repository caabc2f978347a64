import NodeBase
import Synchronization

/// What the clients of the MySQL port may use together: connections, and memory for dumps.
package struct ServingBudget: Sendable {
    /// The most connections, logged in or not. There are fewer if the process may not open enough files.
    package static let maxConnections = 1000

    package let connections: ConnectionBudget
    package let largeBuffers = LargeBuffers()
    /// TLS keeps a buffer of the size of its largest write until the connection ends, so these are counted for longer.
    let largeTLSBuffers = LargeBuffers()
    let readAheads = ReadAhead.Pool()
    let archiveDumps = ArchiveDumpLimiter()
    private let userConnections: Int?
    let onUserLimit: @Sendable (_ user: String, _ limit: Int) -> Void

    /// - Parameters:
    ///   - userConnections: the most connections of one user; nil for the default.
    ///   - onUserLimit: called for each login that is refused because of it.
    package init(
        connections: ConnectionBudget = ConnectionBudget(limit: maxConnections), userConnections: Int? = nil,
        onUserLimit: @escaping @Sendable (_ user: String, _ limit: Int) -> Void = { _, _ in }
    ) {
        self.connections = connections
        self.userConnections = userConnections
        self.onUserLimit = onUserLimit
    }

    /// The most connections of one user. Often all replicas have the same user, so by default it leaves only a twentieth to the others.
    ///
    /// - Parameter userCount: how many users the cluster has.
    func connectionsOfOneUser(among userCount: Int) -> Int {
        if let userConnections { return userConnections }
        guard userCount > 1 else { return .max }
        let limit = connections.limit
        return limit - max(1, limit / 20)
    }
}

/// Counts the dumps that use large buffers, with which they send faster.
///
/// No dump waits for them. Without them it sends small buffers, and keeps nothing that it has read ahead. So readers that stall cannot stop
/// another one, and each of them holds at most one small buffer. The exception is a reader inside a ``PayloadExpansion``: it also
/// holds a decompressor, and up to three copies of a whole event. No budget counts these.
package final class LargeBuffers: Sendable {
    package static let maxDumps = 64
    /// A dump gets large buffers only after it has sent so many bytes. The sockets of a reader that never reads take less.
    static let minSentBytes: UInt64 = 1 << 20

    private let dumps = Mutex(0)

    /// The number of dumps that have them.
    package var count: Int { dumps.withLock { $0 } }

    /// - Returns: whether the caller may use large buffers until it calls ``giveBack()``.
    func take() -> Bool {
        dumps.withLock { dumps in
            guard dumps < Self.maxDumps else { return false }
            dumps += 1
            return true
        }
    }

    func giveBack() { dumps.withLock { $0 -= 1 } }
}
