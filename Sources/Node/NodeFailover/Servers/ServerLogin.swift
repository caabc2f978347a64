import Common
import MySQLClient
import MySQLWire
import NIOCore
import NodeUpstream
import Synchronization

/// Opens connections to one registered server for a thread of the ``ServerPoller``, and reads the server's state after each login. The
/// ``LoginRateLimiter`` sets the pace. Only one thread may use a value.
struct ServerLogin {
    /// The timeout for connecting and for each response, in milliseconds. If a connection hangs, there is time to try another one before
    /// the server counts as unreachable.
    private static let timeout: UInt64 = 1000
    /// The timeout of the TCP link, in milliseconds. It is below ``timeout``, so that a failed link and a slow server fail differently.
    private static let linkTimeout: UInt64 = 800

    /// A new URL or password may be tried at once, even during the pause after a refusal.
    var target: ServerTarget {
        didSet { if !target.hasLogin(of: oldValue) { rateLimiter = LoginRateLimiter() } }
    }
    /// Interrupts the thread if it is waiting for the server.
    let stopper = Stopper()
    /// The account's roles at the last login.
    private(set) var roles = AccountRoles.absent
    private var rateLimiter = LoginRateLimiter()
    /// The plugins and the variable names at the last login. While they stay the same, a login can skip its most expensive queries.
    private var plugins: [String]?
    private var variableNames: Set<String> = []

    init(to target: ServerTarget) { self.target = target }

    /// Whether the pause after a refusal is over.
    var isDue: Bool { .now() >= rateLimiter.next }

    /// Logs in, and reads the complete state of the server. `hasTask` is whether a session holds the ``TaskLock``. A connection that
    /// `isForPolls` deactivates ``AccountRoles/empty`` roles. `known` is the last response over a connection that is still open.
    mutating func connect(isForPolls: Bool, isUnattended: Bool, known: ObservedServer?, onGreeting: @escaping @Sendable () -> Void)
        throws(ClientError) -> (connection: MySQLConnection, facts: ObservedServer, hasTask: Bool)
    {
        // `known` can be reused only if the polling thread has already merged the variables of the last login into it.
        let last = known.map { Set($0.variables.keys) } == variableNames ? plugins : nil
        var hasTask = false
        var found = last
        let clusterID = target.tools.clusterID
        let (connection, facts) = try logIn(isForPolls: isForPolls, onGreeting: onGreeting) { connection throws(ClientError) in
            // The standard session turns off the server's limits, such as max_execution_time. They could abort the next queries, which
            // would look like a refused login. A server that is not MySQL refuses these settings, and `ObservedServer` reports that.
            do throws(ClientError) { try connection.use(.standard) } catch { guard case .server = error.code else { throw error } }
            hasTask = try TaskLock.isHeld(at: connection)
            if let known { found = try Self.plugins(at: connection, of: known) } else { found = nil }
            var facts = try ObservedServer(of: connection, isUnattended: isUnattended, known: found != nil && found == last ? known : nil)
            if isForPolls { try facts.readStartTime(over: connection) }
            facts.clusterID = clusterID
            facts.record(try ServerMarks(at: connection))
            try facts.readAccounts(over: connection)
            facts.readers = try DirectReader.all(at: connection)
            return facts
        }
        plugins = found
        variableNames = Set(facts.variables.keys)
        return (connection, facts, hasTask)
    }

    /// Logs in, and reads only what can differ between nodes; see ``ObservedServer/init(loginOf:known:)``.
    mutating func connectBriefly(known: ObservedServer) throws(ClientError) -> (connection: MySQLConnection, facts: ObservedServer) {
        // A brief login does not check the plugins, so the next complete login cannot rely on this list.
        plugins = nil
        return try logIn(isForPolls: false, onGreeting: {}) { connection throws(ClientError) in
            try ObservedServer(loginOf: connection, known: known)
        }
    }

    /// The names of the plugins that were loaded from files. Only they add variables while a server runs.
    /// - Returns: nil if the server that responds is not the known one.
    private static func plugins(at connection: MySQLConnection, of known: ObservedServer) throws(ClientError) -> [String]? {
        let rows = try connection.query(
            "SELECT PLUGIN_NAME, @@GLOBAL.server_uuid FROM information_schema.PLUGINS "
                + "WHERE PLUGIN_LIBRARY IS NOT NULL OR PLUGIN_NAME = 'InnoDB'")
        guard rows.text(row: 0, column: 1) == known.serverUUID else { return nil }
        return rows.firstColumn.sorted()
    }

    private static func roles(at connection: MySQLConnection, _ facts: ObservedServer) throws(ClientError) -> AccountRoles {
        guard facts.release >= ServerVersion(8, 0, 22), !facts.lacksRole, let grants = facts.grants,
            case .rows(let result) = try connection.answer(to: AccountRoles.ownGrantsQuery(about: grants))
        else { return .absent }
        if AccountRoles(in: grants, response: result) == .empty { return .empty }
        // With partial_revokes, `facts.grants` leaves out the grants with wildcards in database names, so compare the unfiltered grants.
        return AccountRoles(in: Grants(try connection.query("SHOW GRANTS")), response: result)
    }

    /// - Parameter readState: runs the first queries. They can be blocked on the server like a login, so they get the login's timeout.
    private mutating func logIn(
        isForPolls: Bool, onGreeting: @escaping @Sendable () -> Void, _ readState: (MySQLConnection) throws(ClientError) -> ObservedServer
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
            let facts = try readState(connection)
            if facts.serverUUID == target.serverUUID { target.recordIssuer(connection.chain) }
            roles = try Self.roles(at: connection, facts)
            if isForPolls, roles == .empty { try connection.query(AccountRoles.disableStatement) }
            // If this node's host fails, the server would otherwise keep the session for hours.
            try connection.query("SET SESSION wait_timeout = 60")
            connection.answerTimeoutMilliseconds = Self.timeout
            rateLimiter = LoginRateLimiter()
            return (connection, facts)
        } catch {
            plugins = nil
            rateLimiter.recordFailure(error, wasGreeted: wasGreeted.withLock { $0 }, at: .now())
            throw error
        }
    }
}
