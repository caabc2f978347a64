import Common
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeBase
import NodeUpstream

/// Asks one server for its state at regular intervals.
///
/// One thread keeps a connection, and asks for what can change at any moment. Another one logs in from time to time, because every task needs a new
/// login, and asks for everything. That can take long: while a CREATE USER or GRANT waits for its ACK, nobody can log in.
///
/// At a follower, both ask less while the ``LeaderDigest`` shows that nothing else has changed.
final class ServerPoller: @unchecked Sendable {  // `monitor` protects `shared`; only the first thread uses the other variables.
    private struct Shared {
        var target: ServerTarget
        /// Whether the connection of the first thread was made with another URL or other privileges. It is kept until there is a new one.
        var isOutdated = false
        /// What the user had when that connection was made. A session without a role does not see a later GRANT.
        var account: (grants: Grants?, roles: AccountRoles) = (nil, .absent)
        /// That new one, until the first thread takes it.
        var replacement: (connection: MySQLConnection, facts: ObservedServer)?
        var formerReaders: [DirectReader] = []
        var answer: ServerMonitor.Answer?
        var answeredAt = NIODeadline.uptimeNanoseconds(0)
        /// The time of the last sign of life. At first, it is the time at which this watcher began, because the server has not been asked yet.
        var seenAt = NIODeadline.now()
        /// Whether the server has given any sign of life.
        var isSeen = false
        /// Whether a login is under way that the server has greeted, or the server has refused the last one.
        var isLoggingIn = false
        /// When the connection of the first thread began; nil if there is none.
        var connectedAt: NIODeadline?
        /// The answer over a new login, until the first thread takes it.
        var newLogin: (facts: ObservedServer, askedAt: NIODeadline, scope: ObservedServer.Scope)?
        var digest = LeaderDigest()
        var isLoginAsked = false
        /// Why a new login or its questions fail.
        var failure: ClientError?
        var outages = LinkOutages()
        var closedPort = ClosedPort()
        /// When the server has reported that it shuts down; nil if it has answered since.
        var shutdownAt: NIODeadline?
        var isAsked = false
        var isHurried: Bool
        /// See ``FlowRule/closelyPolled``.
        var isCloselyPolled = false
        var isPrimary = false
        /// Since when it is the primary and answers that it is read-only or in offline mode.
        var refusesSince: NIODeadline?
        var isStopped = false

        /// Whether a primary may accept writes soon. All nodes must then see that at about the same time: a load balancer asks them in turn,
        /// and would disconnect its clients again after an old answer.
        var mayOpenSoon: Bool { refusesSince.map { NIODeadline.now() - $0 < ServerPoller.openingTime } ?? false }

        /// Notes a sign of life.
        mutating func see() {
            (seenAt, isSeen) = (.now(), true)
            outages.reached(at: seenAt)
            closedPort.end()
        }
    }

    /// A server is silent after this long without a sign of life. Older answers do not count.
    private static let timeout = TimeAmount.seconds(3)
    /// A login that waits is a sign of life for this long. A server that stands still in the middle of it looks the same.
    private static let loginTimeout = TimeAmount.seconds(70)
    /// The usual pause between two questions, in milliseconds.
    private static var interval: UInt64 { Beat.pause }
    private static let hurriedInterval: UInt64 = 100
    private static let closeInterval: UInt64 = 200
    /// A primary that refuses writes for longer than this probably waits for a person, so it is asked at the usual interval again.
    private static let openingTime = TimeAmount.seconds(30)
    /// The pause between two attempts to reach a server that gives no sign of life, in milliseconds.
    private static let retryInterval: UInt64 = 200
    /// The pause between two new logins, and between the second and third attempt if they fail, in milliseconds.
    private static let loginIntervals: (usual: UInt64, retry: UInt64) = (5000, 1000)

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
    private var lastState = (isSilent: false, isPortClosed: false, isRefusing: false)
    /// Whether the last login has reached the server's machine, and has failed. While a CREATE USER waits, the server may not even greet.
    private var isLockedOut = false
    /// What the server had committed when the first thread last asked for its events.
    private var eventsReadAt = GTIDSet()
    /// The last reason that was logged.
    private var problem: String?

    /// - Parameter log: returns this node's log as it is now.
    init(
        of target: ServerTarget, isHurried: Bool, logger: Logger, log: @escaping @Sendable () -> LogMoment, clock: PrimaryClock,
        onLogin: @escaping ServerMonitor.LoginAction, onChange: @escaping @Sendable () -> Void
    ) {
        name = target.name
        self.logger = logger
        self.log = log
        self.clock = clock
        self.onChange = onChange
        self.onLogin = onLogin
        shared = Shared(target: target, isHurried: isHurried)
        login = ServerLogin(to: target)
        let second = ServerLogin(to: target)
        stoppers = [login.stopper, second.stopper]
        WorkerThread { [self] in run() }.detach()
        WorkerThread { [self] in checkLogins(second) }.detach()
    }

    /// Uses the URL and the password of `other` from now on, if it is the same server. The open connections and the last answer stay, because a new
    /// login may not be possible.
    ///
    /// - Returns: false if it has another address or `server_uuid`.
    func takeLogin(of other: ServerTarget) -> Bool {
        monitor.locked {
            let old = shared.target
            guard (old.url.host, old.url.port, old.serverUUID) == (other.url.host, other.url.port, other.serverUUID) else { return false }
            guard !old.hasLogin(of: other) else { return true }
            (shared.target, shared.isOutdated) = (other, shared.isOutdated || old.url != other.url)
            (shared.failure, shared.isAsked) = (nil, true)
            monitor.changed()
            return true
        }
    }

    /// Its readers when it last accepted writes.
    var formerReaders: [DirectReader] { monitor.locked { shared.formerReaders } }

    /// The last answer; nil if it is too old, the link flaps, or the server is gone.
    var answer: ServerMonitor.Answer? {
        monitor.locked {
            let isRecent = NIODeadline.now() - shared.answeredAt < Self.timeout
            return isRecent && shared.outages.flappingSince == nil && !shared.closedPort.isLasting ? shared.answer : nil
        }
    }

    /// See ``LeaderDigest/toReport(answeredAt:at:)``.
    var digest: UInt32? { monitor.locked { shared.digest.toReport(answeredAt: shared.answeredAt, at: .now()) } }

    /// - Parameter digest: see ``LeaderDigest/take(_:at:)``.
    func take(leaderDigest digest: UInt32?) { if monitor.locked({ shared.digest.take(digest, at: .now()) }) { ask() } }

    var roles: AccountRoles { monitor.locked { shared.account.roles } }

    var isPortClosed: Bool { monitor.locked { shared.closedPort.isClosed } }

    var shutdownAt: NIODeadline? { monitor.locked { shared.shutdownAt } }

    /// See ``ClosedPort/isLasting``.
    var isRefusing: Bool { monitor.locked { shared.closedPort.isLasting } }

    func setCrashTime(_ time: TimeAmount?) { monitor.locked { shared.closedPort.crashTime = time } }

    /// The last answer, however old.
    var lastAnswer: ServerMonitor.Answer? { monitor.locked { shared.answer } }

    /// Why a new login fails at a server that is alive; nil if it works.
    var failure: ClientError? { isSilent ? nil : monitor.locked { shared.failure } }

    var isSilent: Bool {
        monitor.locked {
            shared.outages.flappingSince != nil
                || NIODeadline.now() - shared.seenAt >= (shared.isLoggingIn ? Self.loginTimeout : Self.timeout)
        }
    }

    /// Seconds since the last sign of life, or a billion if there was none yet. Otherwise a node that has just started would look as if it had
    /// reached the server recently. Signs over a link that flaps do not count.
    var quietSeconds: Double {
        monitor.locked {
            shared.isSeen ? Double((NIODeadline.now() - (shared.outages.flappingSince ?? shared.seenAt)).nanoseconds) / 1e9 : 1e9
        }
    }

    func ask() {
        monitor.locked {
            shared.isAsked = true
            monitor.changed()
        }
    }

    func hurry(_ isHurried: Bool) {
        monitor.locked { shared.isHurried = isHurried }
        if isHurried { ask() }
    }

    func pollClosely(_ isOn: Bool) {
        let wasOn = monitor.locked { exchange(&shared.isCloselyPolled, with: isOn) }
        if isOn, !wasOn { ask() }
    }

    func setPrimary(_ isPrimary: Bool) {
        let wasPrimary = monitor.locked { exchange(&shared.isPrimary, with: isPrimary) }
        if isPrimary, !wasPrimary { ask() }
    }

    func stop() {
        monitor.locked {
            shared.isStopped = true
            monitor.changed()
        }
        for stopper in stoppers { stopper.stop() }
    }

    // MARK: - The thread that keeps a connection

    private func run() {
        var pause: UInt64 = 0
        while waitForTurn(pause) {
            let hasNews: Bool
            (pause, hasNews) = turn()
            let state = (isSilent, isPortClosed, isRefusing)
            if hasNews || state != lastState { onChange() }
            lastState = state
        }
        session = nil
    }

    /// - Returns: false if the server is not to be asked any more.
    private func waitForTurn(_ milliseconds: UInt64) -> Bool {
        monitor.locked {
            let deadline = MonotonicTime.inMilliseconds(milliseconds)
            while !shared.isAsked, !shared.isStopped, monitor.wait(until: deadline) {}
            shared.isAsked = false
            return !shared.isStopped
        }
    }

    /// Asks the server once.
    ///
    /// - Returns: how long to wait after that, in milliseconds, and whether the answer differs from the last one.
    private func turn() -> (pause: UInt64, hasNews: Bool) {
        login.target = monitor.locked { shared.target }
        if let replacement = monitor.locked({ shared.replacement.take() }), session != nil {
            session = replacement
            login.stopper.watch(replacement.connection)
        }
        guard session != nil || login.isDue else { return (Self.interval, false) }
        let begin = NIODeadline.now()
        do throws(ClientError) {
            let scope = scope(in: log())
            let (facts, hasTask) = try question(scope)
            let hasNews = take(facts, hasTask: hasTask, askedAt: begin, scope)
            if problem != nil { logger.notice("the MySQL server \(name) is responding again") }
            problem = nil
            guard session != nil else { return (Self.interval, hasNews) }
            let (isUrgent, isClose) = monitor.locked { (shared.isHurried || shared.mayOpenSoon, shared.isCloselyPolled) }
            return (isUrgent ? Self.hurriedInterval : isClose ? Self.closeInterval : Self.interval, hasNews)
        } catch {
            let wasConnected = session != nil
            (session, isLockedOut) = (nil, !wasConnected && error.code != .unreachable)
            // If a shutdown begins during a poll, MySQL closes the connection without an error, as at a crash. An idle connection still gets
            // the error. Do not wait for a refused connection: a TCP proxy in front of the server accepts each one, and then closes it.
            let mayHaveStopped = shutdownAt == nil && (error.isPortClosed || error.code == .closed)
            let isShutdown = error.isShutdown || mayHaveStopped && reserve.reportsShutdown(mayAsk: !isPortClosed)
            let hasSign = monitor.locked {
                if isShutdown { shared.shutdownAt = shared.shutdownAt ?? .now() }
                if case .server = error.code { shared.see() }
                if error.code == .unreachable { shared.outages.lost(at: .now()) }
                if error.isPortClosed { shared.closedPort.refused(at: .now()) } else { shared.closedPort.end() }
                (shared.connectedAt, shared.isLoggingIn, shared.digest.own) = (nil, !login.isDue, nil)
                if !wasConnected { shared.failure = shared.seenAt >= begin ? error : nil }
                return shared.seenAt >= begin
            }
            if problem != error.reason, !login.stopper.isStopped {
                logger.warning("failed to poll the MySQL server \(name): \(error)")
            }
            problem = error.reason
            // Only a new connection shows whether the primary is gone.
            if wasConnected, error.code == .closed, monitor.locked({ shared.isPrimary }) { return (0, isShutdown) }
            if hasSign, error.code != .unreachable { return (Self.interval, isShutdown) }
            return (min(Self.retryInterval, monitor.locked { shared.closedPort.missingMilliseconds } ?? .max), false)
        }
    }

    /// Both threads call this, after they have noted the time of their question. A leader uses no answer that was asked for before it led, so it
    /// uses no brief poll. It logs in again at once if its last login was brief.
    private func scope(in log: LogMoment) -> ObservedServer.Scope {
        !log.isLeader && monitor.locked { shared.digest.isConfirmed(at: .now()) } ? .brief : .all
    }

    private func question(_ scope: ObservedServer.Scope) throws(ClientError) -> (facts: ObservedServer, hasTask: Bool) {
        if case (let connection, var facts)? = session {
            let hasTask = scope == .all ? try TaskLock.isHeld(at: connection) : false
            let newer = monitor.locked { shared.newLogin.take().flatMap { $0.askedAt > shared.connectedAt ?? .distantFuture ? $0 : nil } }
            if let newer, newer.facts.serverUUID == facts.serverUUID {
                if newer.scope == .all { facts.adopt(newer.facts) } else { facts.adopt(loginOf: newer.facts) }
                eventsReadAt = GTIDSet()
            }
            facts.isUnattended = log().isUnattended
            // Without a role, a GRANT can catch the question for the saved settings, which then blocks the next dump. The logins still ask it.
            let mayDeadlock = facts.isUnattended && facts.waitsForACK && !facts.isReadOnly && roles == .empty
            try facts.poll(over: connection, mayDeadlock ? .brief : scope)
            if scope == .all, facts.isReadOnly || facts.isReplicating, !facts.hasBackupLock {
                facts.hasBackupLock = try WaitingFlush.exists(at: connection)
            }
            let countsSessions = !mayDeadlock && monitor.locked { shared.isPrimary && shared.isCloselyPolled }
            progress.sessions = countsSessions ? try SessionCounts.read(of: facts, over: connection) ?? progress.sessions : nil
            // A person may have disabled an event just before a planned change.
            if monitor.locked({ shared.isHurried }), facts.waitsForACK, facts.executed != eventsReadAt {
                try facts.readEvents(over: connection)
                eventsReadAt = facts.executed
            }
            // A leader has opened it. Without this, the next leader would open it again after a person has made it read-only.
            if !facts.isReadOnly { facts.hasSavedSwitch = false }
            session = (connection, facts)
            return (facts, hasTask)
        }
        // Without an answer, a former primary that lets nobody in would never be fenced.
        if isLockedOut, !monitor.locked({ shared.isPrimary }), let answer = reserve.ask() { return answer }
        let (connection, facts, hasTask) = try login.connect(isForPolls: true, isUnattended: log().isUnattended, known: nil) {
            [weak self] in
            guard let self else { return }
            monitor.locked {
                shared.isLoggingIn = true
                shared.see()
            }
        }
        isLockedOut = false
        monitor.locked {
            shared.digest.loggedIn(.all, at: .now())
            shared.account = (facts.grants, login.roles)
        }
        // The spare connection of a full server is for the work that frees the others: the dump, or the fence.
        if !facts.isFull { session = (connection, facts) }
        monitor.locked { (shared.connectedAt, shared.failure, shared.isLoggingIn) = (facts.isFull ? nil : .now(), nil, false) }
        return (facts, hasTask)
    }

    /// - Returns: whether the answer differs from the last one.
    private func take(_ facts: ObservedServer, hasTask: Bool, askedAt: NIODeadline, _ scope: ObservedServer.Scope) -> Bool {
        if case let steady = facts.steady, steady != digested?.facts { digested = (steady, LeaderDigest.of(steady)) }
        var facts = facts
        facts.semiSyncReplicas = replicaCount.value(after: facts.semiSyncReplicas, at: askedAt)
        if monitor.locked({ shared.isPrimary }) { clock.record(primaryTime: facts.time, askedAt: askedAt) }
        var log = log()
        clock.correct(&facts, &log)
        progress.take(facts, log: log, at: .now())
        return monitor.locked {
            var last = shared.answer
            last?.facts.time = facts.time
            shared.answer = ServerMonitor.Answer(facts: facts, askedAt: askedAt, progress: progress, hasTask: hasTask)
            (shared.answeredAt, shared.shutdownAt) = (.now(), nil)
            // The fence ends the readers' connections while the server still accepts writes.
            if !facts.isReadOnly, !facts.isOffline { shared.formerReaders = facts.readers }
            shared.refusesSince = shared.isPrimary && (facts.isReadOnly || facts.isOffline) ? shared.refusesSince ?? askedAt : nil
            shared.see()
            shared.digest.own = session == nil ? nil : digested?.digest
            // After a start of the node, the reserve is empty. Commits may wait already, and the next CREATE USER would keep a bypass out.
            if scope == .all && shared.digest.needsLogin() || last == nil && facts.waitsForACK {
                shared.isLoginAsked = true
                monitor.changed()
            }
            return facts != last?.facts || hasTask != last?.hasTask
        }
    }

    // MARK: - The thread that logs in

    /// - Returns: whether the login was asked for; nil if the server is not to be asked any more.
    private func waitForLogin(_ milliseconds: UInt64) -> Bool? {
        monitor.locked {
            let deadline = MonotonicTime.inMilliseconds(milliseconds)
            while !shared.isLoginAsked, !shared.isStopped, monitor.wait(until: deadline) {}
            return shared.isStopped ? nil : exchange(&shared.isLoginAsked, with: false)
        }
    }

    private func checkLogins(_ login: ServerLogin) {
        var login = login
        var failures = 0
        while let wasAsked = waitForLogin((1...2).contains(failures) ? Self.loginIntervals.retry : Self.loginIntervals.usual) {
            let isOutdated: Bool
            (login.target, isOutdated) = monitor.locked { (shared.target, shared.isOutdated) }
            // Without a connection, the other thread logs in all the time.
            guard case (let connectedAt?, let last?) = monitor.locked({ (shared.connectedAt, shared.answer) }), login.isDue else {
                continue
            }
            let askedAt = NIODeadline.now()
            let log = log()
            let scope = isOutdated ? .all : scope(in: log)
            var answer: ObservedServer?
            var failure: ClientError?
            var unused: MySQLConnection?
            do throws(ClientError) {
                let (connection, facts): (MySQLConnection, ObservedServer)
                if scope == .brief {
                    (connection, facts) = try login.connectBriefly(known: last.facts)
                } else {
                    // An answer from before the open connection may be from before a restart.
                    let known = monitor.locked { shared.answeredAt > connectedAt ? shared.answer?.facts : nil }
                    (connection, facts, _) = try login.connect(isForPolls: isOutdated, isUnattended: log.isUnattended, known: known) {}
                }
                answer = facts
                if isOutdated, facts.hasFreeConnection {
                    monitor.locked {
                        (shared.replacement, shared.isOutdated) = ((connection, facts), shared.target.url != login.target.url)
                        shared.account = (facts.grants, login.roles)
                    }
                } else if !reserve.renew(with: connection, facts, login.roles) {
                    unused = connection
                }
            } catch { failure = error }
            failures = failure == nil ? 0 : failures + 1
            monitor.locked {
                guard shared.connectedAt == connectedAt, shared.target.hasLogin(of: login.target) else { return }
                if answer != nil { shared.digest.loggedIn(scope, at: askedAt) }
                if let answer, !shared.isOutdated, shared.account != (answer.grants, login.roles) {
                    (shared.isOutdated, shared.isLoginAsked) = (true, true)
                }
                shared.newLogin = answer.map { ($0, askedAt, scope) }
                // A busy server is slow or full for a moment. If the fence ends a login in the middle, TLS fails.
                let mayPass = failure.map { $0.isTransient || $0.code == .tls && $0.badCertificate == nil } ?? false
                shared.failure = mayPass && failures < 3 ? shared.failure : failure
            }
            if wasAsked { ask() }
            if let unused, let answer, scope == .all { onLogin(name, unused, answer) }
        }
    }
}
