import TestSupport

/// Servers as Kingbus finds them: they have no plugins, and replicate from each other.
extension Site {
    static let plainOptions = ["--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1"]
    static let plainReplicaUser = MySQLServer.Account(name: "plain")

    /// db1 is the primary of db2. The nodes are not started yet.
    static func plain(nodes: Int, flags: [String] = []) async throws -> Site {
        let site = try await Site([("db1", plainOptions), ("db2", plainOptions)], nodes: nodes, as: failoverAccount, flags: flags)
        try await site.primary.execute(
            """
            CREATE USER kingbus IDENTIFIED BY '\(site.account.password)'; \(failoverGrants);
            GRANT RELOAD, BACKUP_ADMIN, CLONE_ADMIN ON *.* TO kingbus;
            CREATE USER plain IDENTIFIED BY '\(plainReplicaUser.password)'; GRANT REPLICATION SLAVE ON *.* TO plain;
            CREATE USER app IDENTIFIED BY ''; CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY, n INT); GRANT ALL ON safe.* TO app
            """)
        try await site["db2"].replicate(fromPort: site.primary.port, as: plainReplicaUser)
        try await site["db2"].execute("SET PERSIST read_only = ON")
        try await site.settleReplicas()
        return site
    }
}

extension MySQLServer {
    /// All that Kingbus may change. `skip_replica_start` shows how the server was last started, so only its saved value counts.
    func settings() async throws -> Set<[String]> {
        Set(
            try await query(
                """
                SELECT * FROM performance_schema.global_variables WHERE variable_name NOT RLIKE '^gtid_|^skip_.*_start';
                SELECT 'saved', variable_name, variable_value FROM performance_schema.persisted_variables; SELECT * FROM mysql.plugin;
                SELECT * FROM performance_schema.replication_connection_configuration;
                SELECT * FROM performance_schema.replication_asynchronous_connection_failover
                """))
    }
}
