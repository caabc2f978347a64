import NIOCore
import NIOSSL
import Synchronization

/// Limits the connections of a port, so that those which have shown nothing cannot keep others out.
///
///     guard budget.admit(channel) else { return refuse() }
///     // The client has logged in, or has sent a token:
///     budget.keep(channel)
///
/// At the limit, a new connection takes the place of the oldest one that is not kept. Any thread may use it.
package final class ConnectionBudget: Sendable {
    /// So many more sockets than the limit may be open: they were accepted just now, or are being closed. The port then stops accepting.
    package static let maxInTransit = 16

    private struct Entry {
        let channel: any Channel
        /// Higher for a newer connection.
        let number: UInt64
        var isKept = false
    }

    private struct Shared {
        var limit: Int
        var entries: [ObjectIdentifier: Entry] = [:]
        var nextNumber: UInt64 = 0

        /// Removes the oldest connection that is not kept; nil if all are.
        mutating func removeStranger() -> (any Channel)? {
            remove(entries.values.lazy.filter { !$0.isKept }.min { $0.number < $1.number })
        }

        mutating func removeNewest() -> (any Channel)? { remove(entries.values.max { $0.number < $1.number }) }

        private mutating func remove(_ entry: Entry?) -> (any Channel)? {
            entry.flatMap { entries.removeValue(forKey: ObjectIdentifier($0.channel)) }?.channel
        }
    }

    /// What happens to a connection because the limit is reached.
    package enum Outcome: Sendable {
        /// One that is not kept is closed for a new one.
        case replaced
        case refused
    }

    private let reserved: Int
    private let onLimit: @Sendable (Outcome, _ limit: Int) -> Void
    private let shared: Mutex<Shared>

    /// - Parameters:
    ///   - reserved: so many places are never given to kept connections. If it is not 0, no connection is refused.
    ///   - onLimit: called each time that a new connection finds no free place.
    package init(limit: Int, reserved: Int = 0, onLimit: @escaping @Sendable (Outcome, _ limit: Int) -> Void = { _, _ in }) {
        self.reserved = reserved
        self.onLimit = onLimit
        shared = Mutex(Shared(limit: limit))
    }

    package var limit: Int { shared.withLock { $0.limit } }
    package var count: Int { shared.withLock { $0.entries.count } }

    /// Counts a connection until it is closed, unless it is counted already.
    ///
    /// - Returns: false if there is no room, because all connections are kept. The caller then closes it.
    package func admit(_ channel: any Channel) -> Bool {
        let key = ObjectIdentifier(channel)
        let (isAdmitted, replaced, limit) = shared.withLock { shared -> (Bool, (any Channel)?, Int) in
            guard shared.entries[key] == nil else { return (true, nil, shared.limit) }
            let isFull = shared.entries.count >= shared.limit
            let replaced = isFull ? shared.removeStranger() : nil
            guard !isFull || replaced != nil else { return (false, nil, shared.limit) }
            shared.entries[key] = Entry(channel: channel, number: shared.nextNumber)
            shared.nextNumber += 1
            return (true, replaced, shared.limit)
        }
        guard isAdmitted else {
            onLimit(.refused, limit)
            return false
        }
        channel.closeFuture.whenComplete { _ in self.shared.withLock { _ = $0.entries.removeValue(forKey: key) } }
        if let replaced {
            replaced.closeAtOnce()
            onLimit(.replaced, limit)
        }
        return true
    }

    /// From now on, no new connection replaces this one, unless only the reserved places are left.
    package func keep(_ channel: any Channel) {
        shared.withLock { shared in
            guard reserved == 0 || shared.entries.values.count(where: \.isKept) < shared.limit - reserved else { return }
            shared.entries[ObjectIdentifier(channel)]?.isKept = true
        }
    }

    /// Changes the limit, and closes connections above it: first those that are not kept, then the newest.
    ///
    /// - Parameter excess: so many kept connections may stay above the limit.
    package func setLimit(_ limit: Int, tolerating excess: Int) {
        let closed = shared.withLock { shared in
            shared.limit = limit
            var closed: [any Channel] = []
            while shared.entries.count > limit, let channel = shared.removeStranger() { closed.append(channel) }
            while shared.entries.count > limit + excess, let channel = shared.removeNewest() { closed.append(channel) }
            return closed
        }
        for channel in closed { channel.closeAtOnce() }
    }
}

extension Channel {
    /// Closes the socket, from any thread. An ordinary close of TLS would keep it open for seconds if the other side does not answer.
    package func closeAtOnce() {
        eventLoop.execute {
            guard let tls = try? self.pipeline.syncOperations.context(handlerType: NIOSSLServerHandler.self) else {
                return self.close(promise: nil)
            }
            tls.close(promise: nil)
        }
    }
}
