import Common
import MySQLClient
import MySQLWire
import NIOCore
import NodeUpstream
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
    /// What the last login has found.
    private(set) var roles = AccountRoles.absent
    private var rateLimiter = LoginRateLimiter()
    /// The plugins that the last login has found, and the names of the variables.
    private var plugins: [String]?
    private var variableNames: Set<String> = []

    init(to target: ServerTarget) { self.target = target }

    /// Whether the pause after a refusal is over.
    var isDue: Bool { .now() >= rateLimiter.next }

    /// Logs in, and asks for everything.
    ///
    /// - Parameters:
    ///   - isForPolls: whether the connection gives up ``AccountRoles/empty`` roles.
    ///   - known: the last answer over a connection that is still open; nil if there is none.
    ///   - onGreeting: called if the server sends its first packet.
    /// - Returns: `hasTask` is ``ServerMonitor/Answer/hasTask``.
    mutating func connect(isForPolls: Bool, isUnattended: Bool, known: ObservedServer?, onGreeting: @escaping @Sendable () -> Void)
        throws(ClientError) -> (
            connection: MySQLConnection, facts: ObservedServer, hasTask: Bool
        )
    {
        // The answer may not have the variables of the last login yet.
        let last = known.map { Set($0.variables.keys) } == variableNames ? plugins : nil
        var (hasTask, found) = (false, last)
        let (connection, facts) = try logIn(isForPolls: isForPolls, onGreeting: onGreeting) { connection throws(ClientError) in
            // The server's own limits, such as max_execution_time, would end the next questions, and that would look like a refused login.
            // Another kind of server refuses these settings, which `ObservedServer` reports.
            do throws(ClientError) { try connection.use(.standard) } catch { guard case .server = error.code else { throw error } }
            hasTask = try TaskLock.isHeld(at: connection)
            if let known { found = try Self.plugins(at: connection, of: known) } else { found = nil }
            var facts = try ObservedServer(of: connection, isUnattended: isUnattended, known: found != nil && found == last ? known : nil)
            if isForPolls { try facts.readStartTime(over: connection) }
            (facts.bypass, facts.readers) = (try BypassMark.read(at: connection), try DirectReader.all(at: connection))
            return facts
        }
        (plugins, variableNames) = (found, Set(facts.variables.keys))
        return (connection, facts, hasTask)
    }

    /// Logs in, and asks only for what ``ObservedServer/init(loginOf:known:)`` does.
    mutating func connectBriefly(known: ObservedServer) throws(ClientError) -> (connection: MySQLConnection, facts: ObservedServer) {
        // They may change meanwhile.
        plugins = nil
        return try logIn(isForPolls: false, onGreeting: {}) { connection throws(ClientError) in
            try ObservedServer(loginOf: connection, known: known)
        }
    }

    /// The names of the plugins that were loaded from files. Only they add variables while a server runs.
    ///
    /// - Returns: nil if another server answers than the known one.
    private static func plugins(at connection: MySQLConnection, of known: ObservedServer) throws(ClientError) -> [String]? {
        let rows = try connection.query(
            "SELECT PLUGIN_NAME, @@GLOBAL.server_uuid FROM information_schema.PLUGINS "
                + "WHERE PLUGIN_LIBRARY IS NOT NULL OR PLUGIN_NAME = 'InnoDB'")
        guard rows.text(row: 0, column: 1) == known.serverUUID else { return nil }
        return rows.rows.indices.compactMap { rows.text(row: $0, column: 0) }.sorted()
    }

    private static func roles(at connection: MySQLConnection, _ facts: ObservedServer) throws(ClientError) -> AccountRoles {
        guard facts.release >= ServerVersion(8, 0, 22), !facts.lacksRole, let grants = facts.grants,
            case .rows(let answer) = try connection.answer(to: AccountRoles.question(about: grants))
        else { return .absent }
        if AccountRoles(in: grants, answer: answer) == .empty { return .empty }
        // With partial_revokes, the facts leave out the wildcards of databases.
        return AccountRoles(in: Grants(try connection.query("SHOW GRANTS")), answer: answer)
    }

    /// - Parameter ask: its questions can wait at the server as a login can, and get as much time.
    private mutating func logIn(
        isForPolls: Bool, onGreeting: @escaping @Sendable () -> Void, _ ask: (MySQLConnection) throws(ClientError) -> ObservedServer
    ) throws(ClientError) -> (connection: MySQLConnection, facts: ObservedServer) {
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
            let facts = try ask(connection)
            roles = try Self.roles(at: connection, facts)
            if isForPolls, roles == .empty { try connection.query(AccountRoles.giveUp) }
            // If this node's machine fails, the server would keep the session for hours.
            try connection.query("SET SESSION wait_timeout = 60")
            connection.answerTimeoutMilliseconds = Self.timeout
            rateLimiter = LoginRateLimiter()
            return (connection, facts)
        } catch {
            plugins = nil
            rateLimiter.failed(error, wasGreeted: wasGreeted.withLock { $0 }, at: .now())
            throw error
        }
    }
}

extension ServerTarget {
    /// Whether both have the same URL and password.
    func hasLogin(of other: ServerTarget) -> Bool { url == other.url && password == other.password }
}
