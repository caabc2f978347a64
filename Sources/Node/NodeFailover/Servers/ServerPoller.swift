import Common
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeBase
import NodeUpstream

/// Polls one registered MySQL server for the ``ServerMonitor`` about once a second, and tracks whether it is reachable. It has two threads:
///
/// - The polling thread keeps a connection open, and queries the state that can change at any moment, such as GTID sets and replication.
/// - The login thread logs in every five seconds, and queries the complete state. Every ``ServerTask`` needs a new login, so the node must
///   know if logins fail. A login can take long: while a CREATE USER or GRANT waits for its ACK, nobody can log in.
///
/// While the server is the primary, a third thread probes its host; see ``HostSilence``.
///
/// On a follower, both threads query less while the ``LeaderDigest`` shows that the rest of the state has not changed.
final class ServerPoller: @unchecked Sendable {  // `monitor` protects `shared`; only the polling thread uses the rest.
    /// What the threads share with each other and with the ``ServerMonitor``.
    struct Shared {
        var target: ServerTarget
        /// Whether the polling connection was opened with another URL or other privileges. It stays in use until it has a replacement.
        var isOutdated = false
        /// The account's privileges when the polling connection was opened. A session without a role does not see a later GRANT.
        var account: (grants: Grants?, roles: AccountRoles) = (nil, .absent)
        /// The connection that the login thread has opened to replace an outdated one, until the polling thread switches to it.
        var replacement: (connection: MySQLConnection, facts: ObservedServer)?
        var formerReaders: [DirectReader] = []
        var response: ServerMonitor.Response?
        var respondedAt = NIODeadline.uptimeNanoseconds(0)
        /// The time of the last contact. It begins as the start of this poller, so that a server is not unreachable before its first poll.
        var lastContactAt = NIODeadline.now()
        var hasHadContact = false
        /// Whether a login is under way that the server has greeted, or the server has refused the last one.
        var isLoggingIn = false
        /// When the polling connection was opened; nil if there is none.
        var connectedAt: NIODeadline?
        /// The state that the login thread has read, until the polling thread merges it.
        var newLogin: (facts: ObservedServer, queriedAt: NIODeadline, scope: ObservedServer.Scope)?
        var digest = LeaderDigest()
        var isLoginRequested = false
        /// Why a new login or its queries fail.
        var failure: ClientError?
        var outages = LinkOutages()
        var closedPort = ClosedPort()
        var host = HostSilence()
        /// That of the last polling connection, which may be closed.
        var link: ServerLink?
        /// Whether the thread that probes the host runs.
        var isProbing = false
        /// When the server reported that it is shutting down; nil if it has responded since.
        var shutdownAt: NIODeadline?
        var isPollRequested = false
        var isPollingFast: Bool
        /// Whether flow control needs frequent polls of this server.
        var isCloselyPolled = false
        var isPrimary = false
        /// Since when the server has been the primary, but read-only or in offline mode.
        var refusesWritesSince: NIODeadline?
        var isStopped = false

        /// Whether the primary may accept writes soon. All nodes must see that change at about the same time, so they poll faster. A load
        /// balancer checks the nodes in turn, and would disconnect its clients again if one node reported the old state.
        var mayBecomeWritableSoon: Bool { refusesWritesSince.map { NIODeadline.now() - $0 < ServerPoller.writableWaitTime } ?? false }

        /// For how long the last response counts. A poll takes about ten round trips, so the next one of a replica on another continent can
        /// be later than the usual timeout. The time to detect a failed primary does not change.
        private var patience: TimeAmount { ServerPoller.timeout + distance }

        /// The part of ``patience`` that allows for the round trips.
        private var distance: TimeAmount {
            guard !isPrimary, let response else { return .zero }
            return min(2 * (respondedAt - response.queriedAt), ServerPoller.timeout)
        }

        /// Whether the last response is older than the time after which a silent primary is replaced.
        var isLate: Bool { host.limit.map { NIODeadline.now() - respondedAt >= $0 + distance } ?? false }

        /// Where probes must go; nil if the host is not to be probed.
        var linkToProbe: ServerLink? { isPrimary && host.limit != nil && !isStopped ? link : nil }

        /// The last response; nil if it is too old, the link flaps, or the host is silent or keeps refusing connections.
        var recentResponse: ServerMonitor.Response? {
            let isRecent = NIODeadline.now() - respondedAt < patience
            return isRecent && outages.flappingSince == nil && !closedPort.isLasting && host.silentSince == nil ? response : nil
        }

        var isUnreachable: Bool {
            let timeout = isLoggingIn ? ServerPoller.loginTimeout : patience
            return outages.flappingSince != nil || host.silentSince != nil || NIODeadline.now() - lastContactAt >= timeout
        }

        /// Contacts over a flapping link do not count. Without any contact the result is a billion, so that a node that has just started
        /// does not seem to have reached the server recently.
        var secondsSinceContact: Double { hasHadContact ? (NIODeadline.now() - (outages.flappingSince ?? lastContactAt)).inSeconds : 1e9 }

        /// Records that the server has sent something: a greeting, a result or an error.
        mutating func recordContact() {
            lastContactAt = .now()
            hasHadContact = true
            outages.recordContact(at: lastContactAt)
            closedPort.reset()
            host.recordContact(at: lastContactAt)
        }
    }

    /// A server is unreachable after this long without contact. A response that is older does not count.
    private static let timeout = TimeAmount.seconds(3)
    /// The timeout while a login waits after the server's greeting. It is limited, because a server that stalls during a login looks the
    /// same as one whose logins are only blocked.
    private static let loginTimeout = TimeAmount.seconds(70)
    /// The usual pause between two polls, in milliseconds.
    private static var interval: UInt64 { Beat.pause }
    private static let fastInterval: UInt64 = 100
    private static let closeInterval: UInt64 = 200
    /// A primary that refuses writes for longer than this probably waits for an operator, so it is polled at the usual interval again.
    private static let writableWaitTime = TimeAmount.seconds(30)
    /// The pause between two attempts to connect to a server that sends nothing, in milliseconds.
    private static let retryInterval: UInt64 = 200
    /// The pause between two logins of the login thread, in milliseconds; the shorter one after the first and the second failure in a row.
    private static let loginInterval: UInt64 = 5000, loginRetryInterval: UInt64 = 1000

    let reserve = ConnectionReserve()
    private let name: String
    private let logger: Logger
    private let log: @Sendable () -> LogMoment
    private let clock: PrimaryClock
    private let onChange: @Sendable () -> Void
    private let onLogin: ServerMonitor.LoginAction
    private let monitor = Monitor()
    private var shared: Shared
    private let stoppers: [Stopper]

    private var login: ServerLogin
    private var session: (connection: MySQLConnection, facts: ObservedServer)?
    /// The ``ObservedServer/steady`` facts from which this node's digest was made.
    private var digested: (facts: ObservedServer, digest: UInt32)?
    private var progress = ServerProgress()
    private var replicaCount = SemiSyncReplicaCount()
    private var lastState = (isUnreachable: false, isPortClosed: false, isRefusing: false)
    /// Whether the last login reached the server's host, but failed. While a CREATE USER waits, the server may not even send its greeting.
    private var isLockedOut = false
    /// The server's `gtid_executed` when the polling thread last read the scheduled events.
    private var eventsReadAt = GTIDSet()
    /// The reason of the last failed poll, so that it is logged only once.
    private var problem: String?

    init(
        of target: ServerTarget, isPollingFast: Bool, logger: Logger, log: @escaping @Sendable () -> LogMoment, clock: PrimaryClock,
        onLogin: @escaping ServerMonitor.LoginAction, onChange: @escaping @Sendable () -> Void
    ) {
        name = target.name
        self.logger = logger
        self.log = log
        self.clock = clock
        self.onChange = onChange
        self.onLogin = onLogin
        shared = Shared(target: target, isPollingFast: isPollingFast)
        login = ServerLogin(to: target)
        let second = ServerLogin(to: target)
        stoppers = [login.stopper, second.stopper]
        WorkerThread { [self] in run() }.detach()
        WorkerThread { [self] in checkLogins(second) }.detach()
    }

    /// Uses the URL and the password of `other` from now on, unless it has another address or `server_uuid`; the result is false then.
    /// The open connections and the last response are kept, because a new login may not be possible.
    func updateLogin(of other: ServerTarget) -> Bool {
        monitor.locked {
            let old = shared.target
            guard (old.url.host, old.url.port, old.serverUUID) == (other.url.host, other.url.port, other.serverUUID) else { return false }
            guard !old.hasLogin(of: other) else { return true }
            shared.target = other
            shared.isOutdated = shared.isOutdated || old.url.withoutPassword != other.url.withoutPassword
            shared.failure = nil
            shared.isPollRequested = true
            monitor.changed()
            return true
        }
    }

    /// Reads the shared state under the lock.
    func read<Value>(_ value: (Shared) -> Value) -> Value { monitor.locked { value(shared) } }

    /// Records the leader's digest, and polls at once if it shows a change that this node has not seen.
    func record(leaderDigest digest: UInt32?) { if monitor.locked({ shared.digest.record(digest, at: .now()) }) { pollNow() } }

    func setTimes(crash: TimeAmount?, silentHost: TimeAmount?) {
        monitor.locked { (shared.closedPort.crashTime, shared.host.limit) = (crash, silentHost) }
    }

    func pollNow() {
        monitor.locked {
            shared.isPollRequested = true
            monitor.changed()
        }
    }

    func logInNow() {
        monitor.locked {
            shared.isLoginRequested = true
            monitor.changed()
        }
    }

    func setFastPolling(_ isPollingFast: Bool) {
        monitor.locked { shared.isPollingFast = isPollingFast }
        if isPollingFast { pollNow() }
    }

    func pollClosely(_ isOn: Bool) {
        let wasOn = monitor.locked { exchange(&shared.isCloselyPolled, with: isOn) }
        if isOn, !wasOn { pollNow() }
    }

    func setPrimary(_ isPrimary: Bool) {
        let wasPrimary = monitor.locked { exchange(&shared.isPrimary, with: isPrimary) }
        if isPrimary, !wasPrimary { pollNow() }
    }

    func stop() {
        monitor.locked {
            shared.isStopped = true
            monitor.changed()
        }
        for stopper in stoppers { stopper.stop() }
    }

    // MARK: - The polling thread

    private func run() {
        var pause: UInt64 = 0
        while wait(pause, for: \.isPollRequested) != nil {
            let result = turn()
            pause = result.pause
            startProbing()
            let state = read { ($0.isUnreachable, $0.closedPort.isClosed, $0.closedPort.isLasting) }
            if result.hasNews || state != lastState { onChange() }
            lastState = state
        }
        session = nil
    }

    /// Waits until the pause is over or the request is set, and clears the request. Returns whether it was set; nil after the stop.
    private func wait(_ milliseconds: UInt64, for request: WritableKeyPath<Shared, Bool>) -> Bool? {
        monitor.locked {
            let deadline = MonotonicTime.inMilliseconds(milliseconds)
            while !shared[keyPath: request], !shared.isStopped, monitor.wait(until: deadline) {}
            return shared.isStopped ? nil : exchange(&shared[keyPath: request], with: false)
        }
    }

    /// Polls the server once. Returns the pause until the next poll, in milliseconds, and whether the response differs from the last one.
    private func turn() -> (pause: UInt64, hasNews: Bool) {
        login.target = monitor.locked { shared.target }
        if let replacement = monitor.locked({ shared.replacement.take() }), session != nil {
            session = replacement
            login.stopper.watch(replacement.connection)
            monitor.locked { shared.link = replacement.connection.link }
        }
        guard session != nil || login.isDue else { return (Self.interval, false) }
        let begin = NIODeadline.now()
        do throws(ClientError) {
            let (before, isLogin) = (log(), session == nil)
            let scope = scope(in: before)
            let (facts, hasTask) = try query(scope)
            // The GTID sets are read first. The rest takes half a second at a server in another region, which must not count as lag.
            var compared = log()
            if !isLogin { (compared.required, compared.eventBytes) = (before.required, before.eventBytes) }
            let hasNews = recordResponse(facts, hasTask: hasTask, queriedAt: begin, scope, log: compared)
            if problem != nil { logger.notice("the MySQL server \(name) is responding again") }
            problem = nil
            guard session != nil else { return (Self.interval, hasNews) }
            let (isUrgent, isClose) = monitor.locked { (shared.isPollingFast || shared.mayBecomeWritableSoon, shared.isCloselyPolled) }
            return (isUrgent ? Self.fastInterval : isClose ? Self.closeInterval : Self.interval, hasNews)
        } catch {
            let wasConnected = session != nil
            let isStalled = error.code == .silent && (!wasConnected || session?.connection.link?.state?.isDelivered == true)
            session = nil
            isLockedOut = !wasConnected && error.code != .unreachable
            // If a shutdown begins during a poll, MySQL closes the connection without an error, as at a crash. An idle one still gets
            // the error. Do not wait for a refused connection: a TCP proxy in front of the server accepts each one, and then closes it.
            let mayHaveStopped = read(\.shutdownAt) == nil && (error.isPortClosed || error.code == .closed)
            let isShutdown = error.isShutdown || mayHaveStopped && reserve.reportsShutdown(mayPing: !read(\.closedPort.isClosed))
            let hadContact = monitor.locked {
                if isShutdown { shared.shutdownAt = shared.shutdownAt ?? .now() }
                if case .server = error.code { shared.recordContact() }
                if isStalled { shared.host.recordStall() }
                if error.code == .unreachable { shared.outages.recordOutage(at: .now()) }
                if error.isPortClosed { shared.closedPort.recordRefusal(at: .now()) } else { shared.closedPort.reset() }
                shared.connectedAt = nil
                shared.isLoggingIn = !login.isDue && error.newIssuer == nil
                shared.digest.own = nil
                if !wasConnected { shared.failure = shared.lastContactAt >= begin || error.newIssuer != nil ? error : nil }
                return shared.lastContactAt >= begin
            }
            if problem != error.reason, !login.stopper.isStopped { logger.warning("failed to poll the MySQL server \(name): \(error)") }
            problem = error.reason
            // Only a new connection shows whether the primary is gone.
            if wasConnected, error.code == .closed, monitor.locked({ shared.isPrimary }) { return (0, isShutdown) }
            if hadContact, error.code != .unreachable { return (Self.interval, isShutdown) }
            return (min(Self.retryInterval, monitor.locked { shared.closedPort.missingMilliseconds } ?? .max), false)
        }
    }

    /// Decides how much to query. Only a follower whose facts match the leader's digest may be brief.
    /// Both threads call this after they have read the time of their query. A new leader ignores responses to queries from before its
    /// election, so this order ensures that it never acts on a brief poll. If its last login was brief, it logs in again at once.
    private func scope(in log: LogMoment) -> ObservedServer.Scope {
        !log.isLeader && monitor.locked { shared.digest.isConfirmed(at: .now()) } ? .brief : .all
    }

    /// Reads the server's state over the polling connection, or logs in if there is none.
    private func query(_ scope: ObservedServer.Scope) throws(ClientError) -> (facts: ObservedServer, hasTask: Bool) {
        if case (let connection, var facts)? = session {
            let hasTask = scope == .all ? try TaskLock.isHeld(at: connection) : false
            let newer = monitor.locked { shared.newLogin.take().flatMap { $0.queriedAt > shared.connectedAt ?? .distantFuture ? $0 : nil } }
            if let newer, newer.facts.serverUUID == facts.serverUUID {
                if newer.scope == .all { facts.adopt(newer.facts) } else { facts.adopt(loginOf: newer.facts) }
                eventsReadAt = GTIDSet()
            }
            facts.isUnattended = log().isUnattended
            // In a session without a role, a GRANT that waits for its ACK can block the query for the persisted variables. That query then
            // blocks new binlog dumps, so without a running dump, the ACK never comes. A brief poll leaves that query to the login thread.
            let mayDeadlock = facts.isUnattended && facts.waitsForACK && !facts.isReadOnly && read(\.account.roles) == .empty
            try facts.poll(over: connection, mayDeadlock ? .brief : scope)
            if scope == .all, facts.isReadOnly || facts.isReplicating, !facts.hasBackupLock {
                facts.hasBackupLock = try WaitingFlush.exists(at: connection)
            }
            let sessions = log().awaitsClaim ? try connection.query("SHOW PROCESSLIST") : nil
            facts.otherLeaderHost = sessions.flatMap { SessionList($0, ownID: connection.connectionID).otherLeaderHost }
            let countsSessions = !mayDeadlock && monitor.locked { shared.isPrimary && shared.isCloselyPolled }
            progress.sessions = countsSessions ? try SessionCounts.read(of: facts, over: connection) ?? progress.sessions : nil
            // An operator may have disabled a scheduled event just before a switchover, and the new primary must not enable it.
            if monitor.locked({ shared.isPollingFast }), facts.waitsForACK, facts.executed != eventsReadAt {
                try facts.readEvents(over: connection)
                eventsReadAt = facts.executed
            }
            // A writable server is past its read-only start. If the flag stayed set and an operator made the server read-only, the next
            // leader would see a restart in that, and make the server writable again.
            if !facts.isReadOnly { facts.hasSavedSwitch = false }
            session = (connection, facts)
            return (facts, hasTask)
        }
        // A former primary whose logins are blocked is polled over a reserved connection. Without a response it would never be fenced.
        if isLockedOut, !monitor.locked({ shared.isPrimary }), let response = reserve.poll() { return response }
        let (connection, facts, hasTask) = try login.connect(isForPolls: true, isUnattended: log().isUnattended, known: nil) {
            [weak self] in
            guard let self else { return }
            monitor.locked {
                // The greeting of an unknown server is not a contact. Otherwise that server would keep the primary from being replaced.
                guard shared.failure?.newIssuer == nil else { return }
                shared.isLoggingIn = true
                shared.recordContact()
            }
        }
        isLockedOut = false
        monitor.locked {
            shared.digest.recordLogin(.all, at: .now())
            shared.account = (facts.grants, login.roles)
            shared.link = connection.link
        }
        // At `max_connections`, this login has used the one connection that MySQL reserves for administrators. It is closed again, because
        // the binlog dump or the fence needs that connection to release the blocked clients.
        if !facts.isFull { session = (connection, facts) }
        monitor.locked {
            shared.connectedAt = facts.isFull ? nil : .now()
            shared.failure = nil
            shared.isLoggingIn = false
        }
        return (facts, hasTask)
    }

    /// Publishes the result of a poll to the other threads, and returns whether the response differs from the last one.
    private func recordResponse(
        _ facts: ObservedServer, hasTask: Bool, queriedAt: NIODeadline, _ scope: ObservedServer.Scope, log: LogMoment
    ) -> Bool {
        if case let steady = facts.steady, steady != digested?.facts { digested = (steady, LeaderDigest.of(steady)) }
        var facts = facts
        facts.semiSyncReplicas = replicaCount.value(after: facts.semiSyncReplicas, at: queriedAt)
        if monitor.locked({ shared.isPrimary }) { clock.record(primaryTime: facts.time, queriedAt: queriedAt) }
        var log = log
        clock.correct(&facts, &log)
        progress.record(facts, log: log, at: .now())
        return monitor.locked {
            var last = shared.response
            last?.facts.time = facts.time
            shared.response = ServerMonitor.Response(facts: facts, queriedAt: queriedAt, progress: progress, hasTask: hasTask)
            shared.respondedAt = .now()
            shared.shutdownAt = nil
            let acceptsWrites = !facts.isReadOnly && !facts.isOffline
            // The fence kills the sessions of these readers while the server still accepts writes.
            if acceptsWrites { shared.formerReaders = facts.readers }
            shared.refusesWritesSince = shared.isPrimary && !acceptsWrites ? shared.refusesWritesSince ?? queriedAt : nil
            shared.recordContact()
            shared.digest.own = session == nil ? nil : digested?.digest
            // A node that has just started has no reserved connections, so it requests a login after its first response from a primary.
            // Commits may be blocked already, and the next CREATE USER would then block the login of a bypass.
            if scope == .all && shared.digest.needsLogin() || last == nil && facts.waitsForACK {
                shared.isLoginRequested = true
                monitor.changed()
            }
            return facts != last?.facts || hasTask != last?.hasTask
        }
    }

    // MARK: - The probing thread

    private func startProbing() {
        let isDue = monitor.locked { shared.linkToProbe != nil && !exchange(&shared.isProbing, with: true) }
        if isDue { WorkerThread { [self] in probeHost() }.detach() }
    }

    /// Probes the host for as long as the server is the primary. If the host is silent then, it counts as silent until MySQL responds.
    private func probeHost() {
        var probe = HostProbe()
        while let (link, roundTime) = nextRound() {
            let begin = NIODeadline.now()
            let outcome = probe.runRound(to: link.address, until: begin + roundTime)
            let acknowledgedAt: NIODeadline? = if case .loss = outcome { link.state?.acknowledgedAt } else { nil }
            let (wasSilent, isSilent) = monitor.locked {
                let wasSilent = shared.host.silentSince != nil
                switch outcome {
                case .response(let roundTrip): shared.host.recordResponse(roundTrip: roundTrip, at: .now())
                case .loss: shared.host.recordLoss(from: begin, to: .now())
                case .ownFailure: shared.host.recordOwnFailure()
                }
                if let acknowledgedAt { shared.host.recordAcknowledgement(at: acknowledgedAt) }
                return (wasSilent, shared.host.silentSince != nil)
            }
            if isSilent != wasSilent { onChange() }
            if isSilent, !wasSilent { logger.warning("the host of the MySQL server \(name) is silent: it does not respond to TCP") }
            if case .response = outcome { pauseProbing() }
        }
    }

    /// Nil if the thread must exit.
    private func nextRound() -> (link: ServerLink, time: TimeAmount)? {
        monitor.locked {
            shared.isProbing = shared.linkToProbe != nil
            return shared.linkToProbe.map { ($0, shared.host.roundTime) }
        }
    }

    private func pauseProbing() {
        let deadline = MonotonicTime.inMilliseconds(UInt64(HostSilence.interval.nanoseconds / 1_000_000))
        monitor.locked { while !shared.isStopped, monitor.wait(until: deadline) {} }
    }

    // MARK: - The login thread

    /// Logs in at regular intervals. Each new connection replaces an outdated polling connection, goes to the ``ConnectionReserve``, or is
    /// passed to `onLogin` and closed.
    private func checkLogins(_ login: ServerLogin) {
        var login = login
        var failures = 0
        while let wasRequested = wait((1...2).contains(failures) ? Self.loginRetryInterval : Self.loginInterval, for: \.isLoginRequested) {
            let isOutdated: Bool
            (login.target, isOutdated) = monitor.locked { (shared.target, shared.isOutdated) }
            // While there is no polling connection, the polling thread itself keeps logging in.
            guard case (let connectedAt?, let last?) = read({ ($0.connectedAt, $0.response) }), login.isDue else { continue }
            let queriedAt = NIODeadline.now()
            let log = log()
            let scope = isOutdated ? .all : scope(in: log)
            var observed: ObservedServer?
            var failure: ClientError?
            var unused: MySQLConnection?
            do throws(ClientError) {
                let (connection, facts): (MySQLConnection, ObservedServer)
                if scope == .brief {
                    (connection, facts) = try login.connectBriefly(known: last.facts)
                } else {
                    // A response that is older than the polling connection may be from before a restart of the server.
                    let known = monitor.locked { shared.respondedAt > connectedAt ? shared.response?.facts : nil }
                    (connection, facts, _) = try login.connect(isForPolls: isOutdated, isUnattended: log.isUnattended, known: known) {}
                }
                observed = facts
                if isOutdated, facts.hasFreeConnection {
                    monitor.locked {
                        shared.replacement = (connection, facts)
                        shared.isOutdated = shared.target.url.withoutPassword != login.target.url.withoutPassword
                        shared.account = (facts.grants, login.roles)
                    }
                } else if facts.serverUUID != last.facts.serverUUID || !reserve.renew(with: connection, facts, login.roles) {
                    unused = connection
                }
            } catch { failure = error }
            failures = failure == nil ? 0 : failures + 1
            monitor.locked {
                guard shared.connectedAt == connectedAt, shared.target.hasLogin(of: login.target) else { return }
                if observed != nil { shared.digest.recordLogin(scope, at: queriedAt) }
                if let observed, !shared.isOutdated, shared.account != (observed.grants, login.roles) {
                    shared.isOutdated = true
                    shared.isLoginRequested = true
                }
                shared.newLogin = observed.map { ($0, queriedAt, scope) }
                // Some failures are reported only at the third time in a row: a busy server can be slow or full for a moment, and a login
                // that the fence kills midway fails with a TLS error.
                let mayBeTemporary = failure.map { $0.isTransient || $0.code == .tls && $0.badCertificate == nil } ?? false
                shared.failure = mayBeTemporary && failures < 3 ? shared.failure : failure
            }
            if wasRequested { pollNow() }
            if let unused, let observed, scope == .all { onLogin(name, unused, observed) }
        }
    }
}
