import Foundation
import Glibc
import Synchronization
import TestSupport

/// A TCP proxy between nodes and a server, or between nodes. A test can cut it, or delay its bytes. It needs no kernel that can delay packets.
final class Link: Sendable {
    enum Fault: Sendable {
        /// Nothing passes, and nothing is closed.
        case silence
        /// Only the data that the server sends pass, so the server gets no ACK.
        case deafness
        /// All connections are closed, and new ones are refused. If the fault is only for some nodes, their new connections are accepted and closed
        /// at once.
        case refusal
    }

    private struct State {
        var fault: Fault?
        /// The processes that the fault concerns; nil for all.
        var processes: Set<Int32>?
        /// The number of faults up to now.
        var count = 0
        var delay = Duration.zero
        var commandsLeft = Int.max
        var isStopped = false
        var accepted = 0
    }

    /// A connection of a node.
    private struct Connection {
        let node: Int32
        /// Whether a fault has struck the connection. Its data may be lost then, so it is closed when the fault ends.
        var isStruck = false
        /// The number of the last fault that was only for some nodes, and whether it concerns this connection.
        var concern: (count: Int, isConcerned: Bool)?
    }

    /// Marks the link's own connections, which the firewall does not redirect.
    private static let mark: Int32 = 0x6b62

    let port = FreePort.next()
    private let target: Int
    private let space: NetworkNamespace?
    private let state = Mutex(State())

    /// A link from ``port`` to another port of 127.0.0.1.
    convenience init(to target: Int) throws { try self.init(target, nil) }

    /// A link for all new connections from a machine to one port of any address. The machine's firewall redirects them to the link, which connects
    /// to their original destination.
    convenience init(in space: NetworkNamespace, toPort target: Int) async throws {
        try self.init(target, space)
        try await space.run(
            "iptables -t nat -A OUTPUT -p tcp --dport \(target) -m mark ! --mark \(Self.mark) -j REDIRECT --to-ports \(port)")
    }

    private init(_ target: Int, _ space: NetworkNamespace?) throws {
        self.target = target
        self.space = space
        guard let first = Self.listen(on: port, in: space) else { throw CommandFailed(description: "a link cannot listen on port \(port)") }
        Thread.detachNewThread { [weak self, port] in
            var listener: Int32? = first
            while let state = self?.state.withLock({ $0 }), !state.isStopped {
                if state.fault == .refusal, state.processes == nil {
                    if let open = listener.take() { close(open) }
                    usleep(10_000)
                } else if let listener {
                    self?.acceptNext(listener)
                } else {
                    listener = Self.listen(on: port, in: space)
                }
            }
            if let listener { close(listener) }
        }
    }

    deinit { stop() }

    /// Ends it and all its connections.
    func stop() { state.withLock { $0.isStopped = true } }

    /// Ends it when clients without TLS send more than this many commands.
    func stop(afterCommands count: Int) { state.withLock { $0.commandsLeft = count } }

    /// Interrupts the link until ``repair()``.
    ///
    /// - Parameter nodes: those that lose the server; nil for all. Only a link on 127.0.0.1 can tell nodes apart.
    func cut(_ fault: Fault = .silence, from nodes: [NodeProcess]? = nil) {
        state.withLock { ($0.fault, $0.processes, $0.count) = (fault, nodes.map { Set($0.compactMap(\.pid)) }, $0.count + 1) }
    }

    /// The number of connections so far.
    var accepted: Int { state.withLock { $0.accepted } }

    func repair() { state.withLock { $0.fault = nil } }

    /// Sets the delay, in each direction, of all bytes that are sent from now on.
    func setDelay(_ delay: Duration) { state.withLock { $0.delay = delay } }

    // MARK: - Connections

    private static func listen(on port: Int, in space: NetworkNamespace?) -> Int32? {
        guard let listener = newSocket(in: space) else { return nil }
        var address = SocketAddress(INADDR_LOOPBACK, UInt16(port))
        var isOn: Int32 = 1
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
        guard address.with({ bind(listener, $0, $1) }) == 0, Glibc.listen(listener, 64) == 0 else {
            close(listener)
            return nil
        }
        return listener
    }

    private static func newSocket(in space: NetworkNamespace?) -> Int32? {
        guard let space else { return socket(AF_INET, tcpSocket, 0) }
        return try? space.inside { socket(AF_INET, tcpSocket, 0) }
    }

    private func acceptNext(_ listener: Int32) {
        var waiting = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
        guard poll(&waiting, 1, 50) == 1 else { return }
        let node = accept(listener, nil, nil)
        guard node >= 0 else { return }
        state.withLock { $0.accepted += 1 }
        Thread.detachNewThread { [self] in
            serve(node)
            close(node)
        }
    }

    /// Passes bytes on until one side closes the connection, or until a fault that has struck it is over.
    private func serve(_ node: Int32) {
        var connection = Connection(node: node)
        guard waitToPass(&connection), let server = connect(for: node) else { return }
        defer { close(server) }
        var bytes = DelayedConnection(client: node, server: server)
        // A fault that begins during the wait for bytes must also stop these bytes. So there is a check before each step.
        while waitToPass(&connection) {
            let before = bytes.commands
            guard bytes.receive(isDeaf: connection.isStruck, delay: { state.withLock { $0.delay } }) else { return }
            state.withLock { [count = bytes.commands - before] state in
                state.commandsLeft -= count
                if state.commandsLeft < 0 { state.isStopped = true }
            }
            guard waitToPass(&connection), bytes.deliver(isDeaf: connection.isStruck) else { return }
        }
    }

    /// Waits while the connection is silent. If it is struck and bytes may pass, its fault is deafness.
    ///
    /// - Returns: false if it must be closed.
    private func waitToPass(_ connection: inout Connection) -> Bool {
        while true {
            let fault = fault(for: &connection)
            if state.withLock({ $0.isStopped }) || fault == .refusal || fault == nil && connection.isStruck { return false }
            guard fault == .silence else { return true }
            usleep(10_000)
        }
    }

    /// The fault that affects the connection now; nil if there is none.
    private func fault(for connection: inout Connection) -> Fault? {
        let state = state.withLock { $0 }
        guard let fault = state.fault else { return nil }
        if let processes = state.processes {
            if connection.concern?.count != state.count {
                let inode = inode(ofOtherEndOf: connection.node)
                let isConcerned = inode.map { inode in processes.contains { SocketTable.inodes(ofProcess: $0).contains(inode) } } ?? false
                connection.concern = (state.count, isConcerned)
            }
            guard connection.concern?.isConcerned == true else { return nil }
        }
        connection.isStruck = true
        return fault
    }

    /// Connects to the destination of a node's connection.
    private func connect(for node: Int32) -> Int32? {
        let destination = space == nil ? SocketAddress(INADDR_LOOPBACK, UInt16(target)) : SocketAddress(originalTargetOf: node)
        guard var address = destination, let server = Self.newSocket(in: space) else { return nil }
        if space != nil {
            var mark = Self.mark
            var limit = timeval(tv_sec: 1, tv_usec: 0)
            setsockopt(server, SOL_SOCKET, SO_MARK, &mark, socklen_t(MemoryLayout<Int32>.size))
            setsockopt(server, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
        guard address.with({ Glibc.connect(server, $0, $1) }) == 0 else {
            close(server)
            return nil
        }
        return server
    }

    /// The inode of the socket at the other end of a connection; nil if that end is closed.
    private func inode(ofOtherEndOf socket: Int32) -> UInt64? {
        guard let end = SocketAddress(peerOf: socket)?.port else { return nil }
        return try? SocketTable.inode(from: end, to: UInt16(port))
    }
}
