import Common

/// The words for replication in a server's SQL. MySQL replaced MASTER and SLAVE step by step.
package struct ReplicationWords: Sendable {
    /// `SHOW REPLICAS` and `START REPLICA`, from 8.0.22 on.
    package let hasReplica: Bool
    /// `CHANGE REPLICATION SOURCE`, from 8.0.23 on.
    package let hasSource: Bool
    /// `SHOW BINARY LOG STATUS`, from 8.2.0 on.
    package let hasBinaryLog: Bool

    package init(of version: ServerVersion) {
        hasReplica = !version.isMariaDB && version >= ServerVersion(8, 0, 22)
        hasSource = !version.isMariaDB && version >= ServerVersion(8, 0, 23)
        hasBinaryLog = !version.isMariaDB && version >= ServerVersion(8, 2, 0)
    }

    /// The words of MySQL 5.7, which all releases of 8.0 know, too.
    package static let old: ReplicationWords = ReplicationWords(of: ServerVersion(5, 7, 0))

    package var replica: String { hasReplica ? "REPLICA" : "SLAVE" }
    package var showReplicas: String { hasReplica ? "SHOW REPLICAS" : "SHOW SLAVE HOSTS" }
    package var showStatus: String { hasReplica ? "SHOW REPLICA STATUS" : "SHOW SLAVE STATUS" }
    package var showBinlogStatus: String { hasBinaryLog ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS" }
    /// Deletes the binlog files, and the GTIDs.
    package var resetBinlog: String { hasBinaryLog ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER" }

    /// The statement that changes a replica's source.
    ///
    /// - Parameter options: such as `PORT=3307`, without `SOURCE_`.
    package func changeSource(_ options: [String]) -> String {
        let (statement, prefix) = hasSource ? ("CHANGE REPLICATION SOURCE TO", "SOURCE_") : ("CHANGE MASTER TO", "MASTER_")
        return "\(statement) \(options.map { prefix + $0 }.joined(separator: ", "))"
    }

    /// The name that a variable had before MySQL 8.0.26. The old plugin of semi-synchronous replication still has such names.
    package static func oldName(of variable: String) -> String {
        variable.split(separator: "_").map { $0 == "source" ? "master" : $0 == "replica" ? "slave" : $0 }.joined(separator: "_")
    }
}
