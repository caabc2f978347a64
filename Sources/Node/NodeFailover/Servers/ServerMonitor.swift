import LogFormat
import Logging
import MySQLClient
import NIOCore
import NodeUpstream
import Synchronization

/// Polls all registered MySQL servers, and keeps their last responses. Every node has one monitor. Failover decisions, the status and the
/// load balancer checks read from it, on any thread.
/// Each server has its own ``ServerPoller`` with its own threads, so that a server that hangs does not delay the others.
package final class ServerMonitor: Sendable {
    /// The result of one poll.
    package struct Response: Sendable {
        package var facts: ObservedServer
        /// When the query was sent.
        var queriedAt: NIODeadline
        package var progress = ServerProgress()
        /// Whether a task was changing the server (it held the ``TaskLock``) before these facts were read. A follower may not check.
        var hasTask = false
    }

    /// Gets a server's name, a new connection that is closed afterwards, and the state that was read over that connection. It may block.
    typealias LoginAction = @Sendable (String, MySQLConnection, ObservedServer) -> Void

    private struct State {
        var pollers: [String: ServerPoller] = [:]
        var isPollingFast = false
        var isStopped = false
        var onChange: @Sendable () -> Void = {}
        var onLogin: LoginAction = { _, _, _ in }
    }

    private let logger: Logger
    private let currentLog: @Sendable () -> LogMoment
    private let clock = PrimaryClock()
    private let state = Mutex(State())

    init(logger: Logger, currentLog: @escaping @Sendable () -> LogMoment) {
        self.logger = logger
        self.currentLog = currentLog
    }

    private var pollers: [String: ServerPoller] { state.withLock { $0.pollers } }

    /// One value from the state of each server's poller, by the server's name. Servers without a value are left out.
    private func collect<Value>(_ value: (ServerPoller.Shared) -> Value?) -> [String: Value] { pollers.compactMapValues { $0.read(value) } }

    private func servers(where condition: (ServerPoller.Shared) -> Bool) -> Set<String> { Set(pollers.filter { $1.read(condition) }.keys) }

    /// The last response of each server that has responded within about the last three seconds, by name.
    package var responses: [String: Response] { collect(\.recentResponse) }
    /// The last response of each server that has ever responded to this node, however old.
    package var lastResponses: [String: Response] { collect(\.response) }

    /// The accounts in the ``lastResponses``.
    var accounts: [String: ServerAccounts] { collect { $0.response?.facts.accounts } }

    /// A hash of each server's rarely changing facts. The leader reports these, and followers with the same hash poll with fewer queries.
    var digests: [String: UInt32] { collect { $0.digest.toReport(respondedAt: $0.respondedAt, at: .now()) } }

    /// Records the ``digests`` from a report of the leader; nil if the report has none.
    package func record(leaderDigests digests: [String: UInt32]?) {
        for (name, poller) in pollers { poller.record(leaderDigest: digests?[name]) }
    }

    /// The last response of one server, and whether it is recent enough to be in ``responses``.
    func lastResponse(of name: String) -> (response: Response, isRecent: Bool)? {
        pollers[name]?.read { state in state.response.map { ($0, state.recentResponse != nil) } }
    }

    /// The binlog clients that were connected directly to each server when it last accepted writes.
    var formerReaders: [String: [DirectReader]] { collect(\.formerReaders) }
    /// Why a new login fails, for each server that is reachable or has a ``NewIssuer``.
    package var loginFailures: [String: ClientError] { collect { $0.isUnreachable && $0.failure?.newIssuer == nil ? nil : $0.failure } }
    /// The servers at which Kingbus's user has some privilege only through a role.
    package var withPrivilegedRoles: Set<String> { servers { $0.account.roles == .privileged } }
    /// The servers without contact for three seconds, or whose link flaps, or whose host is silent. An error from MySQL is a contact; an
    /// open port alone is not.
    var unreachable: Set<String> { servers(where: \.isUnreachable) }
    /// The servers whose hosts have refused all connections for ``FailoverPolicy/crashMilliseconds``. They have probably crashed.
    var refusing: Set<String> { servers(where: \.closedPort.isLasting) }
    /// For each server whose host is silent, the seconds since the first lost probe; see ``HostSilence``.
    var silentHosts: [String: Double] { collect { $0.host.silentSince.map { (NIODeadline.now() - $0).inSeconds } } }
    /// The servers whose last response is older than ``FailoverPolicy/silentHostMilliseconds``.
    var late: Set<String> { servers(where: \.isLate) }
    var secondsSinceContact: [String: Double] { collect(\.secondsSinceContact) }

    /// Whether the server's host refused the last connection.
    func isPortClosed(at name: String) -> Bool { pollers[name]?.read(\.closedPort.isClosed) ?? false }

    /// When a server reported that it is shutting down; nil if it did not, or has responded since.
    func shutdownTime(of name: String) -> NIODeadline? { pollers[name]?.read(\.shutdownAt) }

    /// `action` is called on any thread if a response has changed, or if a server refuses connections, becomes unreachable or returns.
    func onChange(_ action: @escaping @Sendable () -> Void) { state.withLock { $0.onChange = action } }

    /// On the leader, `action` is called about every five seconds for each server that accepts a login, on that server's login thread.
    func onLogin(_ action: @escaping LoginAction) { state.withLock { $0.onLogin = action } }

    /// Starts and stops pollers to match this list. A server keeps its poller if only its login has changed.
    func setServers(_ servers: [ServerTarget]) {
        let old = state.withLock { state -> [ServerPoller] in
            guard !state.isStopped else { return [] }
            let known = exchange(&state.pollers, with: [:])
            for server in servers {
                if let poller = known[server.name], poller.updateLogin(of: server) {
                    state.pollers[server.name] = poller
                } else {
                    state.pollers[server.name] = ServerPoller(
                        of: server, isPollingFast: state.isPollingFast, logger: logger, log: currentLog, clock: clock,
                        onLogin: { [weak self] in self?.state.withLock { $0.onLogin }($0, $1, $2) },
                        onChange: { [weak self] in self?.state.withLock { $0.onChange }() })
                }
            }
            return known.filter { state.pollers[$0.key] !== $0.value }.map(\.value)
        }
        for poller in old { poller.stop() }
    }

    /// Names the server to which load balancers send writers; nil if there is none.
    func setPrimary(_ primary: String?) { for (name, poller) in pollers { poller.setPrimary(name == primary) } }

    /// Sets after what time a server counts as ``refusing``, or as one of the ``silentHosts``.
    func setPolicy(_ policy: FailoverPolicy) {
        func time(_ milliseconds: UInt64?) -> TimeAmount? { milliseconds.map { .milliseconds(Int64($0)) } }
        for poller in pollers.values {
            poller.setTimes(crash: time(policy.crashMilliseconds), silentHost: time(policy.silentHostMilliseconds))
        }
    }

    /// Polls all servers ten times a second while this is on, as during a failover or switchover.
    func setFastPolling(_ isPollingFast: Bool) {
        let changed = state.withLock { exchange(&$0.isPollingFast, with: isPollingFast) == isPollingFast ? [] : Array($0.pollers.values) }
        for poller in changed { poller.setFastPolling(isPollingFast) }
    }

    /// Polls these servers five times a second, and the others as usual.
    func pollClosely(_ names: Set<String>) { for (name, poller) in pollers { poller.pollClosely(names.contains(name)) } }

    func reserve(at name: String) -> ConnectionReserve? { pollers[name]?.reserve }

    func pollNow(_ name: String) { pollers[name]?.pollNow() }

    /// Reads a server's complete state over a new connection, and then polls it.
    func logInNow(_ name: String) { pollers[name]?.logInNow() }

    /// Stops all polling, without waiting for the threads.
    func stop() {
        state.withLock { $0.isStopped = true }
        for poller in pollers.values { poller.stop() }
    }
}
