import TestSupport

/// A MySQL replica, which knows all nodes unless it reads by file and position.
struct ReplicaClient: MatrixClient {
    let name: String
    let server: MySQLServer
    let takesOtherNodes: Bool
    private let nodes: [NodeProcess]
    /// Options of `CHANGE REPLICATION SOURCE TO`.
    private let settings: [String]
    private let delaySeconds: Int
    /// A second source, from which it replicates as well.
    private let second: MySQLServer?
    private let isSemiSync: Bool

    private static let byPosition = ["SOURCE_AUTO_POSITION = 0", "SOURCE_LOG_FILE = 'binlog.000001'", "SOURCE_LOG_POS = 4"]
    private static let semiSyncOptions = ["--plugin-load-add=semisync_replica.so", "--rpl-semi-sync-replica-enabled=ON"]

    /// Replicas of all kinds. Some of them combine several kinds.
    static func some(of site: Site) async throws -> [ReplicaClient] {
        async let plain = ReplicaClient("plain", of: site)
        async let many = ReplicaClient(
            "semi-sync enabled, TLS, compressed, eight workers", of: site, options: semiSyncOptions + ["--replica-parallel-workers=8"],
            settings: ["SOURCE_SSL = 1", "SOURCE_COMPRESSION_ALGORITHMS = 'zstd'"])
        async let positioned = ReplicaClient(
            "by file and position, multi-source", of: site, settings: byPosition, takesOtherNodes: false, hasSecondSource: true)
        async let delayed = ReplicaClient("delayed", of: site, delaySeconds: 1)
        return try await [plain, many, positioned, delayed]
    }

    /// One replica of each kind.
    static func all(of site: Site) async throws -> [ReplicaClient] {
        async let plain = ReplicaClient("plain", of: site)
        async let semiSync = ReplicaClient("semi-sync enabled", of: site, options: semiSyncOptions)
        async let compressed = ReplicaClient("compressed connection", of: site, settings: ["SOURCE_COMPRESSION_ALGORITHMS = 'zstd'"])
        async let encrypted = ReplicaClient("TLS required", of: site, settings: ["SOURCE_SSL = 1"])
        // Not all at once: a server that starts needs a processor for more than a second.
        let first = try await [plain, semiSync, compressed, encrypted]
        async let parallel = ReplicaClient("eight workers", of: site, options: ["--replica-parallel-workers=8"])
        async let positioned = ReplicaClient("by file and position", of: site, settings: byPosition, takesOtherNodes: false)
        async let delayed = ReplicaClient("delayed", of: site, delaySeconds: 1)
        async let multiSource = ReplicaClient("multi-source", of: site, hasSecondSource: true)
        return try await first + [parallel, positioned, delayed, multiSource]
    }

    /// Starts the server.
    ///
    /// - Parameter options: for mysqld.
    private init(
        _ kind: String, of site: Site, options: [String] = [], settings: [String] = [], takesOtherNodes: Bool = true,
        delaySeconds: Int = 0, hasSecondSource: Bool = false
    ) async throws {
        let space = site.network.outside.space
        name = "MySQL replica, \(kind)"
        nodes = site.cluster.nodes
        self.settings = settings + ["SOURCE_DELAY = \(delaySeconds)"]
        self.delaySeconds = delaySeconds
        self.takesOtherNodes = takesOtherNodes
        server = try await MySQLServer.start("replica", options: MySQLServer.quickOptions + options, in: space)
        isSemiSync = options.starts(with: Self.semiSyncOptions)
        second = hasSecondSource ? try await MySQLServer.start("second", options: MySQLServer.quickOptions, in: space) : nil
    }

    func start(at node: NodeProcess) async throws {
        if takesOtherNodes {
            let sources = [node] + nodes.filter { $0.name != node.name }
            try await server.replicate(fromAnyOf: sources, settings: settings)
        } else {
            try await server.replicate(fromPort: node.mysqlPort, of: node.address, settings: settings)
        }
        if let second {
            try await second.create()
            try await second.execute("CREATE DATABASE second; CREATE TABLE second.numbered (id INT PRIMARY KEY AUTO_INCREMENT)")
            try await server.replicate(fromPort: second.port, channel: "second")
        }
    }

    /// Lets the replica read from `node` again if it has changed to another one.
    func failBack(to node: NodeProcess) async throws {
        guard takesOtherNodes else { return }
        try await server.execute(
            """
            STOP REPLICA IO_THREAD FOR CHANNEL '';
            CHANGE REPLICATION SOURCE TO SOURCE_HOST = '\(node.address)' FOR CHANNEL '';
            START REPLICA IO_THREAD FOR CHANNEL ''
            """)
        try await eventually("\(name) to read from \(node.name)", within: .seconds(10)) {
            try await server.value("SELECT service_state FROM performance_schema.replication_connection_status WHERE channel_name = ''")
                == "ON"
        }
    }

    func receive(_ rows: MatrixRows, from node: NodeProcess, within deadline: Duration) async throws -> Bool {
        var executed = rows.executed
        if let second {
            try await second.execute("INSERT INTO second.numbered VALUES ()")
            executed += ",\(try await second.executedGTIDSet())"
        }
        try await server.waitToApply(executed, within: deadline)
        if isSemiSync {
            let status = try await server.query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_replica_status'").first?.last
            guard status == "ON" else { throw CommandFailed(description: "it is not served semi-synchronously: \(status ?? "no status")") }
        }
        if delaySeconds > 0 {
            let early = try await server.query(
                """
                SELECT last_applied_transaction FROM performance_schema.replication_applier_status_by_worker
                WHERE TIMESTAMPDIFF(SECOND, last_applied_transaction_original_commit_timestamp,
                    last_applied_transaction_end_apply_timestamp) < \(delaySeconds)
                """)
            guard early.isEmpty else { throw CommandFailed(description: "these were applied without the delay: \(early)") }
        }
        return false
    }
}
