/// How a server waits for its semi-synchronous replicas, and whether it can report a commit that may still be lost.
///
///     let settings = SemiSyncSettings(variables)  // nil: no semi-synchronous replication
///     for weakness in settings?.weaknesses ?? [] { print(weakness.meaning, weakness.correction) }
public struct SemiSyncSettings: Hashable, Sendable {
    /// MySQL renamed the variables in 8.0.26. From 8.4 on only the new names exist.
    private enum Variable: String, CaseIterable {
        case enabled, timeout, waitCount, waitNoReplica, waitPoint

        var names: [String] {
            switch self {
            case .enabled: ["rpl_semi_sync_source_enabled", "rpl_semi_sync_master_enabled"]
            case .timeout: ["rpl_semi_sync_source_timeout", "rpl_semi_sync_master_timeout"]
            case .waitCount: ["rpl_semi_sync_source_wait_for_replica_count", "rpl_semi_sync_master_wait_for_slave_count"]
            case .waitNoReplica: ["rpl_semi_sync_source_wait_no_replica", "rpl_semi_sync_master_wait_no_slave"]
            case .waitPoint: ["rpl_semi_sync_source_wait_point", "rpl_semi_sync_master_wait_point"]
            }
        }
    }

    /// A setting because of which a commit can be lost after the server has reported it to a client.
    public struct Weakness: Hashable, Sendable {
        /// The variable and its value.
        public var name: String
        public var value: String
        public var rightValue: String
        /// What can happen.
        public var meaning: String

        /// The statement that corrects it until the server restarts.
        public var correction: String { "SET GLOBAL \(name) = \(rightValue)" }
    }

    /// The variables that a server is asked for. It leaves out those that it does not have.
    public static let names = Variable.allCases.flatMap(\.names) + [syncBinlog]
    private static let syncBinlog = "sync_binlog"

    /// If the cluster has no majority, a primary with a shorter timeout soon continues without an ACK. In milliseconds: one day.
    private static let minTimeout: UInt64 = 86_400_000

    private let values: [UpstreamVariables.Variable]

    /// - Returns: nil if the server has no semi-synchronous replication.
    public init?(_ variables: [UpstreamVariables.Variable]) {
        values = variables.filter { Self.names.contains($0.name) }
        guard found(.enabled) != nil else { return nil }
    }

    private func found(_ variable: Variable) -> UpstreamVariables.Variable? { values.first { variable.names.contains($0.name) } }

    /// The variable that switches it on, as this server calls it.
    public var switchName: String { found(.enabled)?.name ?? "" }

    /// Whether the server waits for ACKs at all. Another Kingbus cluster asks for them, but has no timeout because nothing waits.
    public var isEnabled: Bool { found(.enabled)?.value == "ON" && found(.timeout) != nil }

    /// The number of replicas for which a commit waits.
    public var awaitedReplicas: UInt64 { found(.waitCount).flatMap { UInt64($0.value) } ?? 1 }

    /// The settings because of which a reported commit can be lost. They matter only if semi-synchronous replication is enabled.
    public var weaknesses: [Weakness] {
        var weaknesses: [Weakness] = []
        func add(_ variable: UpstreamVariables.Variable, _ rightValue: String, _ meaning: String) {
            weaknesses.append(Weakness(name: variable.name, value: variable.value, rightValue: rightValue, meaning: meaning))
        }
        if let timeout = found(.timeout), UInt64(timeout.value) ?? 0 < Self.minTimeout {
            add(timeout, "4294967295", "After this timeout, the server confirms commits to clients without a semi-sync ACK.")
        }
        if let wait = found(.waitNoReplica), wait.value != "ON" {
            add(wait, "ON", "While Kingbus is disconnected, the server confirms commits to clients without a semi-sync ACK.")
        }
        if let count = found(.waitCount), count.value != "1" {
            add(count, "1", "The whole cluster counts as one replica. Commits would wait for other replicas as well, or instead.")
        }
        if let point = found(.waitPoint), point.value != "AFTER_SYNC" {
            add(point, "AFTER_SYNC", "Other clients can read changes that are not yet replicated.")
        }
        if let sync = values.first(where: { $0.name == Self.syncBinlog }), sync.value != "1" {
            add(sync, "1", "If its host crashes, the server can lose transactions that Kingbus and the replicas already have.")
        }
        return weaknesses
    }

    /// The statements that make the server keep the promise. Empty if it does, or if it does not wait for ACKs.
    public var corrections: [String] { isEnabled ? weaknesses.map(\.correction) : [] }

    /// Whether each commit that the server reports to a client is stored on a majority of the nodes.
    public var keepsPromise: Bool { isEnabled && corrections.isEmpty }
}
