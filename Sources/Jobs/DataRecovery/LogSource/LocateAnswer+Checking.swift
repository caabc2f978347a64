import ClusterAPI
import Common

/// A node finds a recovery point in the part of the log that it has. These checks refuse a point that the rest of the log could move.
extension LocateAnswer {
    /// Refuses the recovery point for a time if no retained transaction is older. A purged one may have been committed at that time.
    ///
    /// - Parameter gtidOption: the command's option for the recovery point before a transaction.
    package func checkTimeIsRetained(gtidOption: String) throws(ToolError) {
        guard previous == nil, !purgedGTIDSet.isEmpty else { return }
        throw ToolError(
            .failure, "that time may be before the retained log, " + (transaction.map { "which begins at \($0.time)" } ?? "which is empty"),
            hint: transaction.map { "specify a later time; for the beginning of the retained log, use \(gtidOption) \($0.gtid)" }
                ?? "the cluster has purged or never had the transactions; read the primary's binlog files with binlog-inspect")
    }

    /// Refuses the end of the log of a node without a leader. Other nodes may have newer transactions.
    ///
    /// - Parameter wayOn: the command's options for going on with this node, given its last GTID, and what they do.
    package func checkEndIsKnown(hasLeader: Bool, wayOn: (String) -> String) throws(ToolError) {
        guard transaction == nil, !hasLeader else { return }
        throw ToolError(
            .unreachable,
            "cannot determine the end of the cluster log, because the node has no leader and may lack the newest transactions",
            hint: "wait for a leader, read the archive with --from, or rebuild a lost cluster with kingbus-ctl recover"
                + (previous.map { "; the node's last transaction is at \($0.time), and \(wayOn($0.gtid))" } ?? ""))
    }
}
