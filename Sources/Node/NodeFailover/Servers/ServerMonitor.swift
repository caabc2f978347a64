import Common
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeUpstream
import Synchronization

/// How to log in to a registered server, with everything that tasks at the server need.
struct ServerTarget: Sendable {
    var name: String
    var url: MySQLURL
    var password: SecretBytes
    var tools: ServerTools
    /// The transactions that a rejoining server must apply before clients may read from it again.
    var required = GTIDSet()
    /// The `server_uuid` with which it is registered; empty if that is not known.
    var serverUUID = ""
    /// Blocks until a quorum has confirmed that the term and the epoch are still those in which the task was decided; false if they are
    /// not.
    var isCurrent: @Sendable () -> Bool = { false }
    /// For a task that lets the server replicate; nil if the cluster has no login for its servers.
    var login: NodeLogin?
    /// See ``RegisteredServer/answeredAt``.
    var respondedAt: UInt64?
    /// The id in the server's ``BypassMark`` when the task was decided, or 0 if it had none; nil if the task does not depend on the mark.
    var bypassID: UInt64?
    /// Whether the server's replication receiver was running when the task was decided.
    var isReceiving = false
    /// The idle connections that the ``Fence`` uses if it cannot log in.
    var reserve: ConnectionReserve?
}

/// Polls all registered MySQL servers, and keeps their last responses. Every node has one monitor. Failover decisions, the status and the
/// load balancer checks read from it, on any thread.
///
/// Each server has its own ``ServerPoller`` with its own threads, so that a server that hangs does not delay the others.
package final class ServerMonitor: Sendable {
    /// The result of one poll.
    package struct Response: Sendable {
        package var facts: ObservedServer
        /// When the query was sent.
        var queriedAt: NIODeadline
        package var progress = ServerProgress()
        /// Whether a session held the ``TaskLock`` before these facts were read. A follower's brief polls do not check this.
        var hasTask = false
    }

    /// Gets a server's name, a new connection that is closed afterwards, and the state that was read over that connection. It may block.
    typealias LoginAction = @Sendable (String, MySQLConnection, ObservedServer) -> Void

    private struct State {
        var pollers: [String: ServerPoller] = [:]
        var isHurried = false
        var isStopped = false
        var onChange: @Sendable () -> Void = {}
        var onLogin: LoginAction = { _, _, _ in }
    }

    private let logger: Logger
    private let log: @Sendable () -> LogMoment
    private let clock: PrimaryClock = PrimaryClock()
    private let state = Mutex(State())

    /// - Parameter log: returns this node's log as it is now.
    init(logger: Logger, log: @escaping @Sendable () -> LogMoment) {
        self.logger = logger
        self.log = log
    }

    private var pollers: [String: ServerPoller] { state.withLock { $0.pollers } }

    /// The last response of each server that has responded within the last three seconds, by name.
    package var responses: [String: Response] { pollers.compactMapValues(\.response) }

    /// The last response of each server that has ever responded to this node, however old.
    package var lastResponses: [String: Response] { pollers.compactMapValues(\.lastResponse) }

    /// The ``ObservedServer/digest`` of each server that has just responded, by name. The leader reports these to its followers.
    var digests: [String: UInt32] { pollers.compactMapValues(\.digest) }

    /// Records the ``digests`` from a report of the leader; nil if the report has none.
    package func record(leaderDigests digests: [String: UInt32]?) {
        for (name, poller) in pollers { poller.record(leaderDigest: digests?[name]) }
    }

    /// The last response of one server, and whether it is recent enough to be in ``responses``.
    func lastResponse(of name: String) -> (response: Response, isRecent: Bool)? {
        guard let poller = pollers[name] else { return nil }
        return poller.response.map { ($0, true) } ?? poller.lastResponse.map { ($0, false) }
    }

    /// The binlog clients that were connected directly to each server when it last accepted writes.
    var formerReaders: [String: [DirectReader]] { pollers.mapValues(\.formerReaders) }

    /// Why a new login fails, for each server that is reachable.
    package var loginFailures: [String: ClientError] { pollers.compactMapValues(\.failure) }

    /// The servers at which Kingbus's user has some privilege only through a role.
    package var withPrivilegedRoles: Set<String> { Set(pollers.filter { $1.roles == .privileged }.keys) }

    /// The servers without contact for three seconds, or whose link flaps. An error from MySQL counts as contact; an open port alone does
    /// not.
    var unreachable: Set<String> { Set(pollers.filter { $0.value.isUnreachable }.keys) }

    /// The servers whose hosts have refused all connections for the time set by ``setCrashTime(_:)``. They have probably crashed.
    var refusing: Set<String> { Set(pollers.filter { $0.value.isRefusing }.keys) }

    /// Whether the server's host refused the last connection.
    func isPortClosed(at name: String) -> Bool { pollers[name]?.isPortClosed ?? false }

    /// When a server reported that it is shutting down; nil if it did not, or has responded since.
    func shutdownTime(of name: String) -> NIODeadline? { pollers[name]?.shutdownAt }

    /// The time since the last contact with each server.
    var secondsSinceContact: [String: Double] { pollers.mapValues(\.secondsSinceContact) }

    /// `action` is called on any thread if a response differs from the last one, or if a server refuses connections, becomes unreachable or
    /// returns.
    func onChange(_ action: @escaping @Sendable () -> Void) { state.withLock { $0.onChange = action } }

    /// On the leader, `action` is called about every five seconds for each server that accepts a login, on that server's login thread.
    func onLogin(_ action: @escaping LoginAction) { state.withLock { $0.onLogin = action } }

    private func changed() {
        let action = state.withLock { $0.onChange }
        action()
    }

    /// Starts and stops pollers to match this list. A server keeps its poller if only its login has changed.
    func setServers(_ servers: [ServerTarget]) {
        let old = state.withLock { state -> [ServerPoller] in
            guard !state.isStopped else { return [] }
            var pollers: [String: ServerPoller] = [:]
            for server in servers {
                if let known = state.pollers[server.name], known.updateLogin(of: server) {
                    pollers[server.name] = known
                } else {
                    pollers[server.name] = ServerPoller(
                        of: server, isHurried: state.isHurried, logger: logger, log: log, clock: clock,
                        onLogin: { [weak self] in self?.state.withLock { $0.onLogin }($0, $1, $2) },
                        onChange: { [weak self] in self?.changed() })
                }
            }
            let old = state.pollers.filter { pollers[$0.key] !== $0.value }.map(\.value)
            state.pollers = pollers
            return old
        }
        for poller in old { poller.stop() }
    }

    /// Names the server to which load balancers send writers; nil if there is none.
    func setPrimary(_ primary: String?) { for (name, poller) in pollers { poller.setPrimary(name == primary) } }

    /// - Parameter time: see ``FailoverPolicy/crashMilliseconds``.
    func setCrashTime(_ time: TimeAmount?) { for poller in pollers.values { poller.setCrashTime(time) } }

    /// Polls all servers ten times a second while this is on, as during a failover or switchover.
    func setFastPolling(_ isHurried: Bool) {
        let pollers = state.withLock { state -> [ServerPoller] in
            guard state.isHurried != isHurried else { return [] }
            state.isHurried = isHurried
            return Array(state.pollers.values)
        }
        for poller in pollers { poller.setFastPolling(isHurried) }
    }

    /// Polls these servers five times a second, and the others as usual.
    func pollClosely(_ names: Set<String>) { for (name, poller) in pollers { poller.pollClosely(names.contains(name)) } }

    /// Nil if the server is not registered.
    func reserve(at name: String) -> ConnectionReserve? { pollers[name]?.reserve }

    func pollNow(_ name: String) { pollers[name]?.pollNow() }

    /// Stops all polling, without waiting for the threads.
    func stop() {
        let pollers = state.withLock { state -> [ServerPoller] in
            state.isStopped = true
            return Array(state.pollers.values)
        }
        for poller in pollers { poller.stop() }
    }
}
