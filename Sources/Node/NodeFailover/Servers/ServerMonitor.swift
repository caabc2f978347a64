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
    /// The transactions that a replica must have before clients can read from it again.
    var required = GTIDSet()
    /// The `server_uuid` with which it is registered; empty if that is not known.
    var serverUUID = ""
    /// Blocks until a majority has confirmed that the term and the epoch are still those in which the task was decided; false if they are not.
    var isCurrent: @Sendable () -> Bool = { false }
    /// For a task that lets the server replicate; nil if the cluster has no login for its servers.
    var login: NodeLogin?
    /// See ``RegisteredServer/answeredAt``.
    var answeredAt: UInt64?
    /// The id in its ``BypassMark`` when the task was decided, or 0 if it had none; nil if that does not matter.
    var bypassID: UInt64?
    /// Whether its receiver ran when the task was decided.
    var isReceiving = false
    /// For the ``Fence``.
    var reserve: ConnectionReserve?
}

/// Asks every registered server for its state. Each server has its own thread, so that a server that hangs does not delay the others.
package final class ServerMonitor: Sendable {
    package struct Answer: Sendable {
        package var facts: ObservedServer
        /// When the question was sent.
        var askedAt: NIODeadline
        package var progress = ServerProgress()
        /// Whether a session held the ``TaskLock`` before these facts were read. A follower does not always ask for that.
        var hasTask = false
    }

    /// Gets a server's name, a new connection to it that is closed afterwards, and its answer over that connection. It may block.
    typealias LoginAction = @Sendable (String, MySQLConnection, ObservedServer) -> Void

    private struct State {
        var watchers: [String: ServerPoller] = [:]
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

    private var watchers: [String: ServerPoller] { state.withLock { $0.watchers } }

    /// The last answer of each server that has answered within the last three seconds, by name.
    package var answers: [String: Answer] { watchers.compactMapValues(\.answer) }

    /// The last answer of each server that has ever answered this node, however old.
    package var lastAnswers: [String: Answer] { watchers.compactMapValues(\.lastAnswer) }

    /// The ``ObservedServer/digest`` of each server that has answered just now, by name.
    var digests: [String: UInt32] { watchers.compactMapValues(\.digest) }

    /// Takes the ``digests`` in a report of the leader; nil if it has none.
    package func take(leaderDigests digests: [String: UInt32]?) {
        for (name, watcher) in watchers { watcher.take(leaderDigest: digests?[name]) }
    }

    /// The entry of one server in ``lastAnswers``, and whether it is in ``answers``, too.
    func lastAnswer(of name: String) -> (answer: Answer, isRecent: Bool)? {
        guard let watcher = watchers[name] else { return nil }
        return watcher.answer.map { ($0, true) } ?? watcher.lastAnswer.map { ($0, false) }
    }

    /// The readers of each server when it last accepted writes.
    var formerReaders: [String: [DirectReader]] { watchers.mapValues(\.formerReaders) }

    /// Why a new login fails, for each server that is alive.
    package var loginFailures: [String: ClientError] { watchers.compactMapValues(\.failure) }

    /// The servers at which Kingbus's user has some privilege only through a role.
    package var withPrivilegedRoles: Set<String> { Set(watchers.filter { $1.roles == .privileged }.keys) }

    /// Servers that have given no sign of life for three seconds, or whose link flaps. An error message from MySQL is a sign of life. An open port alone is not.
    var silent: Set<String> { Set(watchers.filter { $0.value.isSilent }.keys) }

    /// Servers whose machines have refused all connections for the time of ``setCrashTime(_:)``.
    var refusing: Set<String> { Set(watchers.filter { $0.value.isRefusing }.keys) }

    /// Whether the server's machine has refused the last connection.
    func isPortClosed(at name: String) -> Bool { watchers[name]?.isPortClosed ?? false }

    /// When a server has reported that it shuts down; nil if it has not, or has answered since.
    func shutdownTime(of name: String) -> NIODeadline? { watchers[name]?.shutdownAt }

    /// How long ago each server gave its last sign of life, in seconds.
    var quietSeconds: [String: Double] { watchers.mapValues(\.quietSeconds) }

    /// `action` is called on any thread if an answer differs from the last one, or a server refuses connections, becomes silent or is back.
    func onChange(_ action: @escaping @Sendable () -> Void) { state.withLock { $0.onChange = action } }

    /// At the leader, `action` is called about every five seconds for each server that lets it in, on a thread of that server.
    func onLogin(_ action: @escaping LoginAction) { state.withLock { $0.onLogin = action } }

    private func changed() {
        let action = state.withLock { $0.onChange }
        action()
    }

    func setServers(_ servers: [ServerTarget]) {
        let old = state.withLock { state -> [ServerPoller] in
            guard !state.isStopped else { return [] }
            var watchers: [String: ServerPoller] = [:]
            for server in servers {
                if let known = state.watchers[server.name], known.takeLogin(of: server) {
                    watchers[server.name] = known
                } else {
                    watchers[server.name] = ServerPoller(
                        of: server, isHurried: state.isHurried, logger: logger, log: log, clock: clock,
                        onLogin: { [weak self] in self?.state.withLock { $0.onLogin }($0, $1, $2) },
                        onChange: { [weak self] in self?.changed() })
                }
            }
            let old = state.watchers.filter { watchers[$0.key] !== $0.value }.map(\.value)
            state.watchers = watchers
            return old
        }
        for watcher in old { watcher.stop() }
    }

    /// Names the server to which load balancers send writers; nil if there is none.
    func setPrimary(_ primary: String?) { for (name, watcher) in watchers { watcher.setPrimary(name == primary) } }

    /// - Parameter time: see ``FailoverPolicy/crashMilliseconds``.
    func setCrashTime(_ time: TimeAmount?) { for watcher in watchers.values { watcher.setCrashTime(time) } }

    /// Asks all servers more often while a change of the primary is under way.
    func hurry(_ isHurried: Bool) {
        let watchers = state.withLock { state -> [ServerPoller] in
            guard state.isHurried != isHurried else { return [] }
            state.isHurried = isHurried
            return Array(state.watchers.values)
        }
        for watcher in watchers { watcher.hurry(isHurried) }
    }

    /// Polls these servers five times a second, and the others as usual.
    func pollClosely(_ names: Set<String>) { for (name, watcher) in watchers { watcher.pollClosely(names.contains(name)) } }

    /// Nil if the server is not registered.
    func reserve(at name: String) -> ConnectionReserve? { watchers[name]?.reserve }

    /// Asks a server at once.
    func ask(_ name: String) { watchers[name]?.ask() }

    /// Returns at once, and ends all questions.
    func stop() {
        let watchers = state.withLock { state -> [ServerPoller] in
            state.isStopped = true
            return Array(state.watchers.values)
        }
        for watcher in watchers { watcher.stop() }
    }
}
