import Common
import MySQLClient
import MySQLWire

/// Decides from a series of a restored server's answers whether its recovery goes on, needs another node, or has ended.
struct PitrWatch {
    /// One answer of the server.
    struct Sample: Hashable {
        var executed: GTIDSet
        /// Nil if somebody has removed it.
        var channel: ReplicationChannel?
        /// The whole transactions in its relay log.
        var received: GTIDSet = GTIDSet()
        /// How far it has read the node's file, in bytes. This also changes inside a large transaction.
        var position: UInt64 = 0
    }

    enum Action: Hashable {
        case wait
        case finish
        case changeNode(reason: String)
        case reportApplierError
        case fail(ToolError)
    }

    /// How long a node may fail before the next one is tried.
    static let retryTime: Duration = .seconds(2)
    /// How long a connected node may send nothing. It may be frozen, or isolated from the others.
    static let silenceTime: Duration = .seconds(30)
    /// How long all nodes together may send nothing.
    static let giveUpTime: Duration = .seconds(120)

    private let plan: PitrPlan
    private let clusterUUID: String?
    private let nodeCount: Int
    private var last: Sample?
    private var progressedAt = Duration.zero
    private var changedAt = Duration.zero
    /// Refusals by nodes since the last progress.
    private var refusals = 0

    /// - Parameter clusterUUID: the `server_uuid` of the nodes.
    init(_ plan: PitrPlan, clusterUUID: String?, nodeCount: Int) {
        self.plan = plan
        self.clusterUUID = clusterUUID
        self.nodeCount = nodeCount
    }

    /// - Parameter now: the time since the channel was started.
    mutating func take(_ sample: Sample, at now: Duration) -> Action {
        let errant = plan.errant(in: sample.executed)
        guard errant.isEmpty else { return .fail(.errant(errant)) }
        guard !plan.goal.isSubset(of: sample.executed) else { return .finish }
        guard let channel = sample.channel, channel.isApplying else {
            guard sample.channel?.applierError.isEmpty ?? true else { return .reportApplierError }
            return .fail(ToolError(.failure, "another session stopped the recovery's replication channel", hint: ToolError.goOn))
        }
        guard channel.sourceUUID.isEmpty || channel.sourceUUID == clusterUUID else {
            return .fail(
                ToolError(
                    .failure, "the server being recovered connected to \(channel.source), but that source is not this cluster",
                    hint: "set --mysql-advertise on the nodes to addresses that this server can reach; "
                        + "then restore the backup again, because the server may have applied that source's transactions"))
        }
        let hasAdvanced = last.map { $0.executed != sample.executed || $0.received != sample.received } ?? true
        if hasAdvanced { refusals = 0 }
        // A new connection begins at position 4, also if it is then refused.
        if hasAdvanced || channel.isConnected && last?.channel?.isConnected == true && last?.position != sample.position {
            progressedAt = now
        }
        last = sample
        guard !plan.goal.isSubset(of: sample.executed.union(sample.received)) else { return .wait }
        return judge(channel, hasWork: !sample.received.isSubset(of: sample.executed), at: now)
    }

    /// The server has not received everything yet.
    ///
    /// - Parameter hasWork: whether it has received transactions that it has not applied yet.
    private mutating func judge(_ channel: ReplicationChannel, hasWork: Bool, at now: Duration) -> Action {
        let isRefused = !channel.isReceiving || channel.isRefused
        let hasFailed = isRefused || !channel.isConnected && !channel.receiverError.isEmpty
        let reason = hasFailed && !channel.receiverError.isEmpty ? channel.receiverError : "no events received from \(channel.source)"
        if !hasWork, now - progressedAt >= Self.giveUpTime || isRefused && refusals >= nodeCount {
            let code: ToolError.Code = channel.isRefused ? .notPermitted : isRefused ? .failure : .unreachable
            return .fail(ToolError(code, "cannot get the remaining transactions from any node: \(reason)", hint: ToolError.goOn))
        }
        guard hasFailed ? now - changedAt >= Self.retryTime : now - max(changedAt, progressedAt) >= Self.silenceTime else { return .wait }
        changedAt = now
        if isRefused { refusals += 1 }
        return .changeNode(reason: reason)
    }
}

extension PitrWatch.Sample {
    /// Asks the server.
    init(of connection: MySQLConnection, _ dialect: PitrDialect) throws(ClientError) {
        func set(_ text: String?) throws(ClientError) -> GTIDSet {
            do { return try GTIDSet(parsing: text ?? "") } catch {
                throw ClientError(.malformed, at: connection.endpoint, "cannot parse the server's GTID sets: \(error)")
            }
        }
        let rows = try connection.query(dialect.showStatus)
        self.init(executed: try set(connection.query("SELECT @@GLOBAL.gtid_executed").text(row: 0, column: 0)))
        for (row, found) in ReplicationChannel.all(in: rows).enumerated() where found.name == dialect.channel {
            channel = found
            received = try set(rows.text(row: row, column: "Retrieved_Gtid_Set"))
            position = found.receivedPosition
        }
    }
}

extension ToolError {
    /// The hint after an interruption.
    static let goOn: String = "run the same command again to resume"

    /// The restored server has transactions that are not before the recovery point.
    static func errant(_ gtids: GTIDSet) -> ToolError {
        ToolError(
            .failure, "the server executed transactions that are not before the recovery point: \(gtids.briefText)",
            hint: "do not use its data; restore the backup again, and make sure that nothing else writes to the server")
    }
}
