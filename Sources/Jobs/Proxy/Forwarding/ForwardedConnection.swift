import Common
import Glibc
import MySQLWire
import NIOCore
import NIOPosix
import Networking

/// One client's way to a server.
///
///     waiting ──▶ connecting ──▶ forwarding
///        ▲────────────┘
///
/// In MySQL's protocol the server speaks first. Until it has, the client has seen nothing, so the connection can still go to another server.
final class ForwardedConnection: @unchecked Sendable {  // Only `loop` uses the variables.
    private enum State {
        /// For a primary, or for the next attempt.
        case waiting
        /// It lasts until the server's first bytes.
        case connecting(Destination)
        case forwarding(Destination)
        case ended
    }

    /// It costs less than a scheduled task, which has a promise that fails when the task is cancelled.
    private struct Timer: NIOScheduledCallbackHandler, Sendable {
        let action: @Sendable () -> Void

        func handleScheduledCallback(eventLoop: some EventLoop) { action() }
    }

    /// Longer than the second after which the kernel repeats a lost SYN.
    private static let connectTimeout = TimeAmount.seconds(2)
    /// The kernel of a server that stands still accepts connections. The primary gets longer if the client may wait longer.
    private static let greetingTimeout = TimeAmount.seconds(5)
    /// New connections follow a name's new address after this time, or at once if the old address fails.
    private static let maxAnswerAge = TimeAmount.seconds(1)
    private static let retryInterval = TimeAmount.milliseconds(100)
    /// After one side has closed, the other one has this long to read the rest and to close, too.
    private static let halfClosedTimeout = TimeAmount.seconds(30)

    private let kind: ClientKind
    private let loop: any EventLoop
    private let switchboard: Switchboard
    private let deadline: NIODeadline
    private var state = State.waiting
    private var client: ConnectionEnd?
    private var server: ConnectionEnd?
    private var timer: NIOScheduledCallback?
    /// Increases when a server is given up, so that the result of a late attempt is recognised.
    private var attempt = 0
    /// The version of the directions that it follows. Earlier ones may still be on their way here.
    private var version: UInt64 = 0
    private var isAtPrimary = false
    /// The addresses of the replicas that have failed for this client. It never returns to one, so that it gets to the primary in the end.
    private var failed: Set<String> = []
    /// Nil while its requests are forwarded.
    private var hold: RequestHold?
    /// Whether it is cut as soon as a request is held back.
    private var cutsWaiting = false

    private init(_ kind: ClientKind, on loop: any EventLoop, _ switchboard: Switchboard, wait: TimeAmount) {
        (self.kind, self.loop, self.switchboard, deadline) = (kind, loop, switchboard, .now() + wait)
    }

    /// Serves a client that was just accepted. Call this on the channel's loop.
    ///
    /// - Parameter wait: how long the client may wait for a server.
    static func serve(_ channel: any Channel, as kind: ClientKind, _ switchboard: Switchboard, wait: TimeAmount) throws {
        let connection = ForwardedConnection(kind, on: channel.eventLoop, switchboard, wait: wait)
        try ConnectionEnd(report: connection.take(fromClient:_:)).attach(to: channel)
    }

    /// Any thread may call this.
    func directionsChanged(to directions: Directions, version: UInt64) {
        loop.execute { [self] in
            // It has chosen its server by later directions already.
            guard version >= self.version else { return }
            let isNews = exchange(&self.version, with: version) < version
            defer { if self.version == version { updateHold(directions) } }
            guard isNews else { return }
            switch state {
            case .waiting: chooseServer()
            case .connecting(let destination) where !directions.allows(kind, at: destination):
                leaveServer(hasFailed: false)
                chooseServer()
            // A closed primary may be silent, and its clients would wait for it forever.
            case .forwarding(let destination) where isAtPrimary && !directions.isPrimary(destination): end()
            case .connecting(let destination), .forwarding(let destination): isAtPrimary = directions.isPrimary(destination)
            case .ended: break
            }
        }
    }

    private func startTimer(until deadline: NIODeadline, _ action: @escaping @Sendable () -> Void) {
        // This fails only on a loop that has been shut down.
        timer = try? loop.scheduleCallback(at: deadline, handler: Timer(action: action))
    }

    // MARK: - Holding requests back

    private var destination: Destination? {
        switch state {
        case .connecting(let destination), .forwarding(let destination): destination
        case .waiting, .ended: nil
        }
    }

    private func updateHold(_ directions: Directions) {
        let cause = destination.flatMap { directions.hold(of: kind, at: $0) }
        if cause != hold?.cause {
            hold.take()?.end()
            if let cause, let client {
                hold = RequestHold(cause, of: client, on: loop, timeouts: switchboard.timeouts) { [unowned self] in reportIfSettled() }
            }
        }
        cutsWaiting = cause == .unfitReplica || cause == .switchover && directions.cutsWaiting
        if cutsWaiting, client?.hasHeldBytes == true { return end() }
        if directions.isDraining || directions.isStopping { reportIfSettled() }
    }

    private func reportIfSettled() {
        if hold?.isSettled != false || hold?.cause == .unfitReplica { switchboard.noteSettled(self, version: version) }
    }

    // MARK: - The way to a server

    private func chooseServer() {
        guard case .waiting = state else { return }
        timer.take()?.cancel()
        // MySQL blocks a host after too many connections that end before the login.
        guard isClientConnected else { return end() }
        let choice: Directions.Choice
        (choice, isAtPrimary, version) = switchboard.choose(for: kind, avoiding: failed)
        switch choice {
        case .connect(let destination): connect(to: destination)
        case .wait(let reason): startTimer(until: deadline) { [self] in refuse(.serverShutdown, reason) }
        }
    }

    /// Asks the kernel, because the end of a connection that has waited in the port's queue is not read yet.
    private var isClientConnected: Bool {
        guard let socket = client?.channel as? any SocketOptionProvider else { return false }
        var isConnected = false
        // On the channel's loop, the answer is there at once.
        socket.getTCPInfo().assumeIsolated().whenSuccess { isConnected = Int($0.tcpi_state) == Int(TCP_ESTABLISHED) }
        return isConnected
    }

    private func connect(to destination: Destination) {
        state = .connecting(destination)
        guard let host = HostPort(parsing: destination.address) else { return retry(after: "invalid address") }
        var connector = Connector(timeout: Self.connectTimeout, lookupTimeout: Self.connectTimeout)
        connector.maxAnswerAge = Self.maxAnswerAge
        let attempt = attempt
        connector.connect(to: host, on: loop) { [self] channel in
            guard attempt == self.attempt else { return channel.close(promise: nil) }
            try SocketOptions.enableKeepalive(on: channel)
            // No step in the log cuts the connections of a silent replica. Writers have no such limit, because it would also end a large
            // statement that the primary does not read while it waits for a lock.
            if kind == .reader { try SocketOptions.limitSending(on: channel) }
            let end = ConnectionEnd(report: take(fromServer:_:))
            try end.attach(to: channel)
            server = end
            let limit = max(.now() + Self.greetingTimeout, isAtPrimary ? deadline : .distantPast)
            startTimer(until: limit) { [self] in retry(after: "timed out waiting for the handshake") }
        }.whenFailure { [self] error in
            if attempt == self.attempt { retry(after: ConnectionReason.describe(error)) }
        }
    }

    private func retry(after failure: String) {
        guard case .connecting(let destination) = state else { return }
        leaveServer(hasFailed: true)
        guard isAtPrimary else {
            failed.insert(destination.address)
            return chooseServer()
        }
        guard .now() < deadline else {
            return refuse(.serverShutdown, "the primary \(destination.name) at \(destination.address) is unreachable: \(failure)")
        }
        startTimer(until: .now() + Self.retryInterval) { [self] in chooseServer() }
    }

    private func leaveServer(hasFailed: Bool) {
        if let destination { switchboard.release(kind, at: destination, hasFailed: hasFailed) }
        (state, attempt) = (.waiting, attempt + 1)
        timer.take()?.cancel()
        // A request that was held back must not reach the server any more.
        client?.other = nil
        server.take()?.close()
        if let hold = hold.take() {
            hold.end()
            reportIfSettled()
        }
    }

    // MARK: - Events of the sockets

    private func take(fromClient end: ConnectionEnd, _ event: ConnectionEnd.Event) {
        switch (state, event) {
        case (.ended, _): break
        case (_, .opened):
            client = end
            guard switchboard.add(self) else {
                return refuse(.tooManyConnections, "too many connections: the proxy's open files limit allows \(switchboard.limit)")
            }
            chooseServer()
        case (.forwarding, .heldBytes): if cutsWaiting { self.end() }
        case (.forwarding, .inputEnded), (.forwarding, .closed):
            // A client that has given up a held request may repeat it.
            if end.hasHeldBytes { self.end() } else { pass(event, to: server) }
        // The client has left. Or it speaks before the server, and so is not a client of MySQL.
        default: self.end()
        }
    }

    private func take(fromServer end: ConnectionEnd, _ event: ConnectionEnd.Event) {
        guard end === server else { return }
        switch (state, event) {
        case (.connecting(let destination), .firstBytes(let error)):
            switchboard.noteGreeting(of: destination, error: error)
            // The primary is the last choice, so the client gets its error.
            guard error == nil || isAtPrimary else { return retry(after: "it sent an error instead of the handshake") }
            state = .forwarding(destination)
            timer.take()?.cancel()
            end.other = client
            client?.other = end
        case (.connecting, .inputEnded), (.connecting, .closed): retry(after: "it closed the connection before the handshake")
        case (.forwarding, .inputEnded), (.forwarding, .closed): pass(event, to: client)
        default: break
        }
    }

    /// Passes the end of one side on to the other one, after the bytes that came before it.
    private func pass(_ event: ConnectionEnd.Event, to other: ConnectionEnd?) {
        guard other?.channel?.isActive == true else { return event == .closed ? end() : () }
        if timer == nil { startTimer(until: .now() + Self.halfClosedTimeout) { [self] in end() } }
        other?.finish(event == .closed ? .all : .output)
    }

    // MARK: - The end

    /// Sends an error in the place of the server's greeting. Pools take both codes for a failure to connect, and try again later.
    private func refuse(_ code: ErrorCode, _ reason: String) {
        let payload = ErrorPacket(code, "kingbus-ctl proxy: \(reason)").encoded(for: [])
        var packet = ByteBuffer()
        // Three bytes of length, and the sequence number 0.
        packet.writeInteger(UInt32(payload.count), endianness: .little)
        packet.writeBytes(payload)
        let client = client.take()
        end()
        client?.finish(.all, with: packet)
    }

    private func end() {
        leaveServer(hasFailed: false)
        state = .ended
        client.take()?.close()
        switchboard.remove(self)
    }
}
