import Common
import MySQLClient
import NodeBase
import NodeFailover

/// Decides whether replicas of the nodes can take over from an *outside primary*: an upstream that will not be registered, such as a
/// managed service. Kingbus cannot fence that server, so its operator makes it read-only, and these rules require the evidence for that.
///
/// Each function returns all obstacles, as sentences with their remedies, so that an operator can remove them before writes stop.
struct MoveRules: Sendable {
    /// The transactions of the cluster log.
    var log: GTIDSet
    /// Those that the nodes can no longer serve.
    var purged: GTIDSet
    /// The `server_uuid` and `server_id` of the nodes.
    var clusterUUID: String
    var clusterServerID: UInt32
    /// Those of the outside primary; empty and nil if the cluster has never read from it.
    var sourceUUID: String
    var sourceServerID: UInt32?

    /// What keeps `read_only` at the outside primary from proving that the cluster gets its last transaction.
    func obstacles(atSource source: ObservedServer) -> [String] {
        var obstacles = source.findings(for: .upstream, .obstacle).filter { $0.name == "privileges" }.map {
            "\($0.problem). \($0.remedy.hint(at: nil))"
        }
        if let channel = source.channels.first {
            obstacles.append(
                "it is a replica of \(channel.source), which may accept writes. Read from the primary, with kingbus-ctl upstream switch. "
                    + "If it is the primary, run on it: RESET \(ReplicationWords(of: source.release).replica) ALL.")
        }
        if source.isGroupMember {
            obstacles.append(
                "it is a member of Group Replication, and another member may accept writes. "
                    + "Promote a new server manually; see by-hand.md in the manual.")
        }
        if case let gap = source.purged.subtracting(log), !gap.isEmpty {
            obstacles.append("it has purged transactions that are not in the cluster log: \(gap.brief). See kingbus-ctl status.")
        }
        return obstacles
    }

    /// The transactions that only a new server has. One that reads from the outside primary itself may be ahead of the log.
    func errantTransactions(at server: ObservedServer) -> GTIDSet {
        server.executed.subtracting(log).subtracting(server.executed.committed(at: sourceUUID))
    }

    /// The obstacles in a new server's identity, replication and transactions.
    ///
    /// - Parameters:
    ///   - harmless: its errant transactions that change no data.
    ///   - final: for the next primary, the transactions of the outside primary once that is read-only; otherwise nil.
    func obstacles(at server: ObservedServer, harmless: GTIDSet, final: GTIDSet?) -> [String] {
        var obstacles: [String] = []
        if server.serverID == clusterServerID || server.serverID == sourceServerID {
            let twin = server.serverID == clusterServerID ? "the nodes" : "the upstream"
            obstacles.append("it has the same server_id as \(twin). \(server.newServerID.hint(at: nil))")
        }
        // An interrupted cut-over may have stopped its replication.
        let isComplete = !server.isReplicating && final?.isSubset(of: server.executed) == true
        if !isComplete, let obstacle = replicationObstacle(at: server) { obstacles.append(obstacle) }
        if let lock = server.lock {
            obstacles.append("a session holds \(lock), so its replication cannot be stopped. Wait for the backup to end.")
        }
        if case let errant = errantTransactions(at: server).subtracting(harmless), !errant.isEmpty {
            obstacles.append("it has errant transactions, which the upstream does not have: \(errant.brief). \(Self.copyHint)")
        }
        if case let gap = purged.subtracting(server.executed), !gap.isEmpty {
            obstacles.append("it is missing transactions that are no longer in the cluster log: \(gap.brief). \(Self.copyHint)")
        }
        return obstacles
    }

    static let copyHint: String = "Load a new copy of the data, and create its accounts with sql_log_bin = 0."

    private func replicationObstacle(at server: ObservedServer) -> String? {
        let attach = "Point it at the nodes with kingbus-ctl attach."
        guard let channel = server.channel else {
            return "it does not replicate. \(attach) If it is the primary already, run kingbus-ctl upstream switch instead."
        }
        guard channel.sourceUUID.isEmpty || channel.sourceUUID == clusterUUID else {
            return "it replicates from \(channel.source), not from the cluster. \(attach)"
        }
        // A receiver that changes to another node has an error for a moment, but it knows the cluster from its last connection.
        let isReceiving =
            channel.isConnected || channel.isReceiving && !channel.sourceUUID.isEmpty && !channel.isRefused && !channel.hasTLSError
        guard !isReceiving || !channel.isApplying else { return nil }
        return channel.error.isEmpty
            ? "its replication is not running. Run on that server: START REPLICA."
            : "its replication has failed: \(channel.error). Fix that, and run on that server: START REPLICA."
    }

    /// An unmet requirement of a new server. Its Kingbus account does not come from the outside primary, so it is changed locally.
    static func obstacle(_ finding: Finding, at server: ObservedServer) -> String {
        var remedy = finding.remedy
        if remedy.isForPrimary {
            (remedy.statements, remedy.isForPrimary) = (["SET sql_log_bin = 0"] + server.despiteReadOnly(remedy.statements), false)
        }
        return "\(finding.problem). \(remedy.hint(at: nil))"
    }

    /// Why the outside primary may have confirmed a commit after its response `first`; nil if `last` shows that it has not.
    static func change(from first: ObservedServer, to last: ObservedServer) -> String? {
        guard last.serverUUID == first.serverUUID else { return "another server responds at its address" }
        guard last.isReadOnly else { return "it accepts writes" }
        let later = last.executed.union(last.owned).subtracting(first.executed)
        return later.isEmpty ? nil : "it has committed \(later.brief) although it is read-only"
    }
}
