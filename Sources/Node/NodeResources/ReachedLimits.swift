import ClusterAPI
import LogFormat
import Logging
import NIOCore
import Synchronization

/// The limits that this node has reached: it logs them, counts them, and makes their alerts. Any thread may use it.
package final class ReachedLimits: Sendable {
    /// The raw values are labels of a metric.
    package enum Limit: String, CaseIterable, Sendable {
        case mysqlConnections = "mysql_connections"
        case userConnections = "user_connections"
        case adminConnections = "admin_connections"
        case peerConnections = "peer_connections"
        case openFiles = "open_files"
        case readerMemory = "reader_memory"

        var code: AlertCode {
            switch self {
            case .mysqlConnections, .adminConnections, .peerConnections: .connectionLimit
            case .userConnections: .userConnectionLimit
            case .openFiles: .openFileLimit
            case .readerMemory: .readerMemory
            }
        }

        var hint: String {
            switch self {
            case .mysqlConnections:
                "Find the clients with SHOW PROCESSLIST on this node, or with ss -tn. "
                    + "Close unneeded connections, or move replicas to another node."
            case .userConnections: "Close connections of this user, move some to another node, or raise --max-user-connections."
            case .adminConnections: "Find the clients with ss -tn, and restrict the port to operators, monitoring and load balancers."
            case .peerConnections: "Find the clients in the node's log messages, and restrict the port to the other nodes."
            case .openFiles:
                "Raise the limit (LimitNOFILE, ulimit -n) and restart the node. "
                    + "Each segment of the cluster log needs one open file, so a lower retention limit helps, too."
            case .readerMemory: "kingbus-ctl replicas shows which binlog clients are lagging. Check them, or move some to another node."
            }
        }
    }

    /// An alert ends this long after its limit was last reached. By default, a replica that was refused tries again after a minute.
    static let alertTime = TimeAmount.seconds(70)
    /// Each limit is logged once in this time.
    static let logInterval = TimeAmount.minutes(1)

    private struct Entry {
        var count: UInt64
        var message: String
        var time: NIODeadline
        var loggedAt: NIODeadline
    }

    private let logger: Logger
    private let entries = Mutex<[Limit: Entry]>([:])

    init(logger: Logger) { self.logger = logger }

    /// - Parameter message: which limit it is, and what the node does about it.
    func note(_ limit: Limit, _ message: String, at now: NIODeadline = .now()) {
        let (count, isLogged) = entries.withLock { entries in
            let last = entries[limit]
            let recent = last.flatMap { now - $0.loggedAt < Self.logInterval ? $0.loggedAt : nil }
            let count = (last?.count ?? 0) + 1
            entries[limit] = Entry(count: count, message: message, time: now, loggedAt: recent ?? now)
            return (count, recent == nil)
        }
        if isLogged { logger.warning("\(message)", metadata: ["hint": "\(limit.hint)", "times": "\(count)"]) }
    }

    /// How often a limit was reached since the start.
    package func count(of limit: Limit) -> UInt64 { entries.withLock { $0[limit]?.count ?? 0 } }

    package func alerts(at now: NIODeadline = .now()) -> [AlertAnswer] {
        let entries = entries.withLock { $0 }
        return Limit.allCases.compactMap { limit in
            guard let entry = entries[limit], now - entry.time < Self.alertTime else { return nil }
            return AlertAnswer(code: limit.code, message: entry.message, hint: limit.hint)
        }
    }
}
