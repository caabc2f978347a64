import Common
import MySQLClient
import MySQLWire
import NIOCore
import Synchronization

/// Logs in to one registered server again and again, at the pace of ``LoginRateLimiter``. One thread uses it.
struct ServerLogin {
    /// The time limit for a connection and for each answer, in milliseconds. If a connection hangs, there is time to try another one before the server
    /// counts as silent.
    private static let timeout: UInt64 = 1000
    /// It is shorter, so that a link that fails can be told from a server that is slow.
    private static let linkTimeout: UInt64 = 800

    /// Another URL or password may be tried at once.
    var target: ServerTarget {
        didSet { if !target.hasLogin(of: oldValue) { rateLimiter = LoginRateLimiter() } }
    }
    /// Ends the thread's wait.
    let stopper = Stopper()
    private var rateLimiter = LoginRateLimiter()

    init(to target: ServerTarget) { self.target = target }

    /// Whether the pause after a refusal is over.
    var isDue: Bool { .now() >= rateLimiter.next }

    /// Logs in, and asks for everything. These questions can wait at the server as a login can, and get as much time.
    ///
    /// - Parameter onGreeting: called if the server sends its first packet.
    /// - Returns: `hasTask` is ``ServerMonitor/Answer/hasTask``.
    mutating func connect(isUnattended: Bool, onGreeting: @escaping @Sendable () -> Void) throws(ClientError) -> (
        connection: MySQLConnection, facts: ObservedServer, hasTask: Bool
    ) {
        let wasGreeted = Mutex(false)
        var options = MySQLConnection.Options()
        options.connectTimeoutMilliseconds = Self.timeout
        options.greetingTimeoutMilliseconds = UInt64(rateLimiter.timeouts.greeting.nanoseconds / 1_000_000)
        options.answerTimeoutMilliseconds = UInt64(rateLimiter.timeouts.login.nanoseconds / 1_000_000)
        options.linkTimeoutMilliseconds = Self.linkTimeout
        options.programName = "kingbus-node"
        options.stopper = stopper
        options.onGreeting = {
            wasGreeted.withLock { $0 = true }
            onGreeting()
        }
        do throws(ClientError) {
            let connection = try MySQLConnection(to: target.url, password: target.password, options: options)
            let hasTask = try TaskLock.isHeld(at: connection)
            var facts = try ObservedServer(of: connection, isUnattended: isUnattended)
            (facts.bypass, facts.readers) = (try BypassMark.read(at: connection), try DirectReader.all(at: connection))
            // If this node's machine fails, the server would keep the session for hours.
            try connection.query("SET SESSION wait_timeout = 60")
            connection.answerTimeoutMilliseconds = Self.timeout
            rateLimiter = LoginRateLimiter()
            return (connection, facts, hasTask)
        } catch {
            rateLimiter.failed(error, wasGreeted: wasGreeted.withLock { $0 }, at: .now())
            throw error
        }
    }
}

extension ServerTarget {
    /// Whether both have the same URL and password.
    func hasLogin(of other: ServerTarget) -> Bool { url == other.url && password == other.password }
}
