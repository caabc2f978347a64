import Common
import MySQLClient
import MySQLWire

/// Why a step of the comparison has failed. It is never evidence of a difference.
enum ComparisonFailure: Error {
    /// A statement has timed out, has waited for a lock, or has returned too many bytes. A smaller or later one may succeed.
    case slow(server: String)
    /// The server has warned about a statement, so some value may be missing in its response. The reason is a clause without values.
    case warned(server: String, reason: String)
    /// The server has refused a statement, or a definition has changed.
    case unreadable(server: String, reason: String)
    /// The connection is lost, or cannot be opened.
    case lost(server: String, ClientError)

    /// The name of the server, and why the step has failed there.
    var cause: (server: String, reason: String) {
        switch self {
        case .slow(let server): (server, "reads on \(server) time out")
        case .warned(let server, let reason), .unreadable(let server, let reason): (server, reason)
        case .lost(let server, let error): (server, "\(server): \(error.reason)")
        }
    }
}

/// The comparison's one connection to a server. It only reads, opens no transaction, and counts how long the server has been busy.
final class ComparedServer {
    /// A row of a response, with nil for NULL.
    typealias Row = [[UInt8]?]

    /// An ALTER TABLE waits for a running read, and the application queues behind the ALTER. So no read may last long, even if this node
    /// stops receiving. The other settings make servers with different defaults print the same values. The connection is idle while a
    /// lagging replica catches up.
    private static let session = """
        SET NAMES utf8mb4, SESSION autocommit = 1, transaction_isolation = 'READ-COMMITTED', transaction_read_only = 1, \
        max_execution_time = 500, lock_wait_timeout = 1, net_write_timeout = 1, wait_timeout = 1200, time_zone = '+00:00', \
        sql_mode = 'ALLOW_INVALID_DATES', sql_select_limit = \(UInt64.max), sql_big_selects = 1, sql_auto_is_null = 0 \
        /*!80030 , show_gipk_in_create_table_and_information_schema = 1 */
        """
    /// ER_QUERY_TIMEOUT, and the errors of a statement that has waited for a lock or was killed.
    private static let slowErrors: Set<ErrorCode> = [ErrorCode(rawValue: 3024), .lockWaitTimeout, .deadlock, .queryInterrupted]
    /// Warnings that a character set or a collation is deprecated. Any other warning may mean that a value was replaced with NULL.
    private static let harmlessWarnings: Set<String> = ["1287", "1681", "3719", "4079"]
    /// The shortest time between two polls of `gtid_executed`.
    private static let pollMilliseconds: UInt64 = 20
    /// So much of a round trip counts as the server's work.
    private static let localSeconds: Double = 0.001

    let name: String
    let serverUUID: String
    /// The share of the time for which the connection may be busy.
    var percent: UInt64
    /// From when on the server has rested for long enough.
    private(set) var restedAt: MonotonicTime = .now
    /// How long the server has worked on the last statement.
    private(set) var lastSeconds: Double = 0

    private let stopper: Stopper
    private let connect: (MySQLConnection.Options) throws(ClientError) -> MySQLConnection
    private var connection: MySQLConnection?
    /// The time of this connection's quickest statement, which is about one round trip.
    private var quickestSeconds: Double = 0
    private var known = GTIDSet()
    private var nextPoll = MonotonicTime.now

    init(
        name: String, serverUUID: String, percent: UInt64, stopper: Stopper,
        connect: @escaping (MySQLConnection.Options) throws(ClientError) -> MySQLConnection
    ) {
        (self.name, self.serverUUID, self.percent) = (name, serverUUID, percent)
        (self.stopper, self.connect) = (stopper, connect)
    }

    /// Closes the connection. The next statement opens another one, and the server may have restarted by then.
    func disconnect() { (connection, known) = (nil, GTIDSet()) }

    /// The rows of a small response as text, with an empty text for NULL.
    func texts(_ statement: String) throws(ComparisonFailure) -> [[String]] {
        var rows: [[String]] = []
        try read(statement) { rows.append($0.map(\.text)) }
        return rows
    }

    /// Runs a query, and passes on each row as it arrives. The rows count only if this does not throw.
    func read(_ statement: String, _ handleRow: (Row) -> Void) throws(ComparisonFailure) {
        let start = MonotonicTime.now
        defer {
            let seconds = MonotonicTime.now.seconds(since: start)
            quickestSeconds = min(quickestSeconds, seconds)
            // The distance to another region is no work. It would shrink the chunks to one row.
            lastSeconds = seconds - max(0, quickestSeconds - Self.localSeconds)
            rest(for: lastSeconds, since: start)
        }
        var batch = StatementBatch()
        let bytes = Array(statement.utf8)
        batch.append(bytes.span.bytes)
        var response: MySQLConnection.Answer?
        var warnings: [String] = []
        do throws(ClientError) {
            let connection = try opened()
            stopper.watch(connection)
            try connection.run(batch, streamingFrom: 0, takeRow: { handleRow($1) }, { response = $1 })
            if case .rows(let result) = response, result.warningCount > 0 {
                let listed = try connection.query("SHOW WARNINGS")
                // The server lists only `max_error_count` of them.
                warnings = (0..<Int(result.warningCount)).map { listed.text(row: $0, column: 1) ?? "unknown" }
            }
        } catch {
            disconnect()
            // A value above the limit of a response ends the connection, and would end each later one.
            throw error.code == .malformed
                ? .unreadable(server: name, reason: "\(name) sent a value that is too large") : .lost(server: name, error)
        }
        if case .refused(let packet) = response {
            // The server's own text may contain a key.
            let reason = "\(name) returned error \(packet.code.rawValue)"
            throw Self.slowErrors.contains(packet.code) ? .slow(server: name) : .unreadable(server: name, reason: reason)
        }
        guard let code = warnings.first(where: { !Self.harmlessWarnings.contains($0) }) else { return }
        let reason = code == "1301" ? "a value exceeds max_allowed_packet on \(name)" : "\(name) returned warning \(code)"
        throw .warned(server: name, reason: reason)
    }

    /// Postpones ``restedAt``, so that the work from a time until now stays within the share.
    func rest(forWorkSince start: MonotonicTime) { rest(for: MonotonicTime.now.seconds(since: start), since: start) }

    private func rest(for seconds: Double, since start: MonotonicTime) {
        let unpaid = restedAt > start ? restedAt.seconds(since: start) : 0
        restedAt = .inMilliseconds(UInt64((unpaid + seconds * (100 / Double(min(max(percent, 1), 100)) - 1)) * 1000 + 0.5))
    }

    private func opened() throws(ClientError) -> MySQLConnection {
        if let connection { return connection }
        var options = MySQLConnection.Options()
        (options.connectTimeoutMilliseconds, options.answerTimeoutMilliseconds, options.linkTimeoutMilliseconds) = (5000, 10_000, 5000)
        (options.programName, options.stopper) = ("kingbus-node compare-rows", stopper)
        let new = try connect(options)
        let start = MonotonicTime.now
        try new.query(Self.session)
        (connection, quickestSeconds) = (new, MonotonicTime.now.seconds(since: start))
        return new
    }

    /// The server's `gtid_executed` now.
    func executed() throws(ComparisonFailure) -> GTIDSet {
        let rows = try texts("SELECT @@GLOBAL.gtid_executed")
        guard let text = rows.first?.first, let gtids = try? GTIDSet(parsing: text) else {
            throw .unreadable(server: name, reason: "\(name) returned no GTID set")
        }
        (known, nextPoll) = (gtids, .inMilliseconds(Self.pollMilliseconds))
        return gtids
    }

    /// Whether the server is known to have executed these transactions. It polls the server unless it has just done so.
    func has(_ gtids: GTIDSet) throws(ComparisonFailure) -> Bool {
        if gtids.isSubset(of: known) { return true }
        guard .now >= nextPoll else { return false }
        return gtids.isSubset(of: try executed())
    }
}

extension [UInt8]? {
    /// A value of a response as text; empty for NULL.
    var text: String { String(decoding: self ?? [], as: UTF8.self) }
}
