import Common
import NIOCore
import NIOPosix

/// Opens the TCP connections of all programs.
///
///     Connector(timeout: .seconds(1)).connect(to: address, on: loop) { channel in
///         try channel.pipeline.syncOperations.addHandler(handler)
///     }
///
/// Each connection asks ``NameResolver`` for the host's addresses, and tries all of them. If the lookup is late or fails, the last known addresses
/// are used. The new answer still wins: if it lacks the address in use, the connection gets ``LookupError/moved``, and is closed.
package struct Connector: Sendable {
    /// Two name servers that do not answer cost five seconds each, before the third one is asked.
    package static let defaultLookupTimeout: TimeAmount = .seconds(12)

    /// The time limit for connecting. It begins after the lookup.
    package var timeout: TimeAmount
    /// The time limit for the lookup. It counts from the lookup's beginning, so a lookup that hangs does not delay each attempt again.
    package var lookupTimeout: TimeAmount
    /// Whether the known addresses are used only after the lookup has failed or timed out. This is for checks of where a name leads now.
    package var waitsForLookup: Bool = false
    /// For how long an answer serves further connections, unless one of them fails. A lookup costs more processor time than a connection.
    package var maxAnswerAge: TimeAmount = .zero
    var resolver = NameResolver.shared
    fileprivate let options: @Sendable (ClientBootstrap) -> ClientBootstrap

    /// - Parameter options: sets the options of the socket.
    package init(
        timeout: TimeAmount, lookupTimeout: TimeAmount = defaultLookupTimeout,
        options: @escaping @Sendable (ClientBootstrap) -> ClientBootstrap = { $0 }
    ) {
        self.timeout = timeout
        self.lookupTimeout = lookupTimeout
        self.options = options
    }

    /// Connects. Any thread may call this.
    ///
    /// - Parameters:
    ///   - address: where to connect without a lookup; nil to look the host up.
    ///   - prepare: adds the handlers. It is called on `loop`, before anything is read, and only for the one channel that is used.
    /// - Returns: the result of `prepare`, or an error for ``ConnectionReason/describe(_:)``.
    package func connect<Value: Sendable>(
        to host: HostPort, at address: SocketAddress? = nil, on loop: any EventLoop,
        prepare: @escaping @Sendable (any Channel) throws -> Value
    ) -> EventLoopFuture<Value> {
        let attempt = ConnectionAttempt(self, host: host, loop: loop, prepare: prepare)
        loop.execute { attempt.begin(at: address ?? SocketAddress(literal: host.host)) }
        return attempt.promise.futureResult
    }
}

/// The way from a name to one connection.
private final class ConnectionAttempt<Value: Sendable>: @unchecked Sendable {  // Touched on `loop` only.
    private enum State {
        case lookingUp
        case connecting([SocketAddress])
        case connected(any Channel)
        case ended
    }

    let promise: EventLoopPromise<Value>
    private let connector: Connector
    private let host: HostPort
    private let loop: any EventLoop
    private let prepare: @Sendable (any Channel) throws -> Value
    private var state = State.lookingUp
    /// Nil if no answer is awaited.
    private var request: NameResolver.Request?
    private var timer: Scheduled<Void>?
    /// Why the known addresses are used; nil if the addresses are new.
    private var lookupFailure: LookupError?

    init(_ connector: Connector, host: HostPort, loop: any EventLoop, prepare: @escaping @Sendable (any Channel) throws -> Value) {
        self.connector = connector
        self.host = host
        self.loop = loop
        self.prepare = prepare
        promise = loop.makePromise()
    }

    func begin(at address: SocketAddress?) {
        if let address { return connect(to: [address]) }
        if let recent = connector.resolver.recentAddresses(of: host.host, maxAge: connector.maxAnswerAge) { return connect(to: recent) }
        let request = connector.resolver.request(host.host) { answer in self.loop.execute { self.take(answer) } }
        self.request = request
        let waits = request.known.isEmpty || request.isChanging || connector.waitsForLookup
        let limit = waits ? connector.lookupTimeout : min(NameResolver.lateTime, connector.lookupTimeout)
        timer = loop.scheduleTask(deadline: request.began + limit) { self.fallBack(to: request.known, after: .timedOut(limit)) }
    }

    private func take(_ answer: NameResolver.Answer) {
        guard let known = request.take()?.known else { return }
        timer.take()?.cancel()
        switch (state, answer) {
        case (.lookingUp, .success(let addresses)): connect(to: addresses)
        case (.connecting(let tried), .success(let addresses)):
            lookupFailure = nil
            if Set(tried) != Set(addresses) { connect(to: addresses) }
        case (.lookingUp, .failure(.unknownName)), (.connecting, .failure(.unknownName)): fail(LookupError.unknownName)
        case (.lookingUp, .failure(let error)): fallBack(to: known, after: error)
        case (.connected(let channel), .success(let addresses)):
            if !addresses.contains(where: { $0.ipAddress == channel.remoteAddress?.ipAddress }) { close(channel) }
        case (.connected(let channel), .failure(.unknownName)): close(channel)
        case (.connecting, .failure), (.connected, .failure), (.ended, _): break
        }
    }

    private func fallBack(to known: [SocketAddress], after failure: LookupError) {
        guard case .lookingUp = state else { return }
        guard !known.isEmpty else { return fail(failure) }
        lookupFailure = failure
        connect(to: known)
    }

    private func connect(to addresses: [SocketAddress]) {
        state = .connecting(addresses)
        openChannel(to: addresses).whenComplete { result in
            guard case .connecting(addresses) = self.state else {
                if case .success(let channel) = result { channel.close(promise: nil) }
                return
            }
            switch result {
            case .success(let channel): self.use(channel)
            case .failure(let error):
                self.connector.resolver.expire(self.host.host)
                self.fail(self.lookupFailure.map { KnownAddressError(lookup: $0, connection: error) } ?? error)
            }
        }
    }

    private func openChannel(to addresses: [SocketAddress]) -> EventLoopFuture<any Channel> {
        let bootstrap = connector.options(ClientBootstrap(group: loop)).connectTimeout(connector.timeout)
        // The usual case needs none of the tasks and timers for choosing an address.
        if addresses.count == 1, var address = addresses.first {
            address.port = Int(host.port)
            return bootstrap.connect(to: address)
        }
        // NIO tries the next address if one fails, or is silent for 250 ms.
        return bootstrap.resolver(GivenAddresses(addresses: addresses, loop: loop)).connect(host: host.host, port: Int(host.port))
    }

    private func use(_ channel: any Channel) {
        state = .connected(channel)
        if request != nil { channel.closeFuture.whenComplete { _ in self.end() } }
        do { promise.succeed(try prepare(channel)) } catch {
            channel.close(promise: nil)
            fail(error)
        }
    }

    private func close(_ channel: any Channel) {
        channel.pipeline.fireErrorCaught(LookupError.moved)
        channel.close(promise: nil)
    }

    private func fail(_ error: any Error) {
        end()
        promise.fail(error)
    }

    /// Without this, attempts would pile up at a lookup that never ends.
    private func end() {
        state = .ended
        timer.take()?.cancel()
        if let request = request.take() { connector.resolver.cancel(request) }
    }
}

/// A connection to the last known addresses of a name has failed. They may be out of date.
struct KnownAddressError: Error {
    var lookup: LookupError
    var connection: any Error
}

/// Gives NIO addresses in the place of its own lookup, which has one queue for all names.
private struct GivenAddresses: Resolver, Sendable {
    let addresses: [SocketAddress]
    let loop: any EventLoop

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { answer(.inet, port) }
    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> { answer(.inet6, port) }
    func cancelQueries() {}

    private func answer(_ family: NIOBSDSocket.ProtocolFamily, _ port: Int) -> EventLoopFuture<[SocketAddress]> {
        var answer = addresses.filter { $0.protocol == family }
        for index in answer.indices { answer[index].port = port }
        // NIO expects the answers after it has asked both questions.
        return loop.submit { [answer] in answer }
    }
}
