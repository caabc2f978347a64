import NIOCore
import Synchronization

/// Decides which thread accepts the next clients of a port. Any thread may use it.
///
/// A thread serves the clients that it has accepted, because handing one over costs three wake-ups. Only one thread listens at a time, because the
/// kernel would wake all of them for each client. It passes its turn on when it has too many clients.
final class AcceptTurns: Sendable {
    private struct State {
        /// The listening channel of each thread.
        var listeners: [any Channel] = []
        /// The number of clients of each thread.
        var clients: [Int] = []
        var turn = 0
    }

    /// A thread may have this many clients more than another one. A client often reconnects before its last connection has ended.
    static let maxLead: Int = 2

    private let state = Mutex(State())

    /// Gives the first thread its turn.
    ///
    /// - Parameter listeners: one for each thread, without `autoRead`.
    func begin(with listeners: [any Channel]) {
        state.withLock { $0 = State(listeners: listeners, clients: listeners.map { _ in 0 }) }
        _ = listeners.first?.setOption(.autoRead, value: true)
    }

    /// Counts a client until it is closed. Call this on the thread that has accepted it.
    func count(_ client: any Channel, at thread: Int) {
        client.closeFuture.whenComplete { [self] _ in state.withLock { $0.clients[thread] -= 1 } }
        let (listeners, before, after) = state.withLock { state in
            let before = state.turn
            state.clients[thread] += 1
            if before == thread, let next = state.clients.indices.min(by: { state.clients[$0] < state.clients[$1] }),
                state.clients[thread] - state.clients[next] > Self.maxLead
            {
                state.turn = next
            }
            return (state.listeners, before, state.turn)
        }
        guard after != before else { return }
        _ = listeners[thread].setOption(.autoRead, value: false)
        // This thread accepts a few more clients before it runs a task. If the next one woke up for such a client and found none, it would fail an
        // assertion of the library.
        listeners[thread].eventLoop.execute { _ = listeners[after].setOption(.autoRead, value: true) }
    }
}
