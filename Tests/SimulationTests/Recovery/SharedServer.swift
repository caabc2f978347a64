import Common
import LogFormat
import MySQLClient

@testable import NodeFailover

/// A ``SimulatedServer`` that several clusters can reach, with its relay log and its generation mark.
final class SharedServer {
    typealias Transaction = SimulatedServer.Transaction

    let mysql: SimulatedServer
    var generation: Generation?
    /// The transactions that it has received, and not applied yet.
    var relayLog: [Transaction] = []
    /// Whether the node from which it replicates has accepted its last connection.
    var isConnected: Bool = false
    /// The transactions that were rolled back here. Its binlog still has their rows.
    var rolledBack: Set<Transaction> = []
    /// The cluster that has made it read-only, until one makes it writable.
    var frozenBy: Generation?
    /// Whether a crash may have taken its last commit. A FLUSH would then get that GTID, which no rule about GTIDs can notice.
    var hasLostTail: Bool = false

    init(number: Int) {
        mysql = SimulatedServer(number: number)
        mysql.savesStart = true
    }

    var name: String { mysql.name }
    /// Identifies its current binlog file.
    var binlog: String { "\(name) in run \(mysql.facts.startedAt ?? 0)" }
    var received: GTIDSet { relayLog.reduce(into: mysql.logged) { $0.insert($1.gtid) } }

    var facts: ObservedServer {
        var facts = mysql.facts
        facts.version = "8.4.2"
        facts.generation = generation
        facts.rolledBack = rolledBack.reduce(into: GTIDSet()) { $0.insert($1.gtid) }
        var persisted = [ServerMarks.variable: "", facts.name(of: Requirement.semiSyncSwitch): "OFF"]
        persisted["skip_replica_start"] = facts.variables["skip_replica_start"]
        facts.persisted = persisted
        guard mysql.isReplicating else { return facts }
        facts.channels[0].isConnected = isConnected
        facts.channels[0].retrieved = relayLog.reduce(into: GTIDSet()) { $0.insert($1.gtid) }
        return facts
    }

    /// What a cluster stores of a transaction in this server's binlog; see `RollbackMark`.
    func stored(_ transaction: Transaction) -> Transaction {
        rolledBack.contains(transaction) ? Transaction(gtid: transaction.gtid, serverID: transaction.serverID) : transaction
    }

    func applyRelayLog(limit: Int) {
        guard mysql.isRunning, mysql.isReplicating else { return relayLog = [] }
        guard mysql.canApply else { return }
        mysql.replicate(from: relayLog, limit: limit)
        // A replica ignores transactions with its own `server_id`.
        relayLog.removeAll { mysql.executed.contains($0.gtid) || $0.serverID == mysql.serverID }
    }

    /// Does what `ServerTask.perform(at:)` does at a real server, for the cluster of a generation.
    func perform(_ task: ServerTask, of claimed: Generation, log: [Transaction]) -> ServerTask.Outcome {
        var outcome = mysql.perform(task, log: log, answeredAt: nil, nil)
        if case .examine = task { outcome.failure?.holdCause = .ownTransactions }
        guard outcome.failure == nil else { return outcome }
        switch task {
        case .markGeneration: generation = claimed
        case .makeReadOnly: frozenBy = claimed
        case .makeWritable: frozenBy = nil
        case .commitFirstTransaction: mysql.cover(claimed.firstTransaction)
        case .rollBack(let gtids): rolledBack.formUnion(mysql.changes(in: gtids))
        case .resetBinlog: rolledBack = []
        case .stopReplication: relayLog = []
        default: break
        }
        return outcome
    }
}
