import Common
import MySQLWire

/// A MySQL server that is to replicate from the cluster.
package struct ReplicaServer: Sendable {
    /// A source in the list of MySQL's automatic failover.
    package struct Source: Hashable, Sendable {
        package var address: HostPort
        package var weight: Int

        package init(address: HostPort, weight: Int) { (self.address, self.weight) = (address, weight) }
    }

    package var facts: ObservedServer
    /// The sources in the list of MySQL's automatic failover.
    package var sources: [Source] = []
    /// The `server_uuid` of each replica that reads from it.
    package var replicas: Set<String> = []
    /// The replication filters of a server without a source, by the names of their options. They apply as soon as it has one.
    package var waitingFilters: [String: String] = [:]

    package init(facts: ObservedServer) { self.facts = facts }

    /// The threads of the default channel that run, as `START REPLICA` names them.
    package var runningThreads: [String] {
        (facts.channel?.isReceiving == true ? ["IO_THREAD"] : []) + (facts.channel?.isApplying == true ? ["SQL_THREAD"] : [])
    }

    /// What will be wrong with it when it replicates.
    package var findings: [Finding] {
        var attached = facts
        if facts.channel == nil {
            var channel = ReplicationChannel()
            channel.filters = waitingFilters
            attached.channels.append(channel)
        }
        attached.checkRequirements()
        return attached.findings(for: .replica)
    }

    /// Why a server with transactions of its own, and with ``replicas``, must not be changed, as a clause.
    package var otherPrimaryReason: String {
        "it looks like the primary of another replica set: \(replicas.count) \(replicas.count == 1 ? "replica reads" : "replicas read") from it"
    }

    /// What a person can do if it cannot apply a transaction. Its settings are the first suspects.
    package var hintForStoppedApplier: String {
        let causes = findings.filter { $0.levels[.replica] != .advice }
        guard !causes.isEmpty else {
            return "fix the error on the replica and restart replication, or re-clone the replica from a server of the same release"
        }
        return "The replica's settings may be the cause: \(causes.problems). \(causes.hint(at: nil)) Then run this command again."
    }
}

extension ReplicaServer {
    /// Asks the server. Nothing is changed there.
    package init(of connection: MySQLConnection) throws(ClientError) { try self.init(ObservedServer(of: connection), over: connection) }

    /// Asks the server for the rest.
    package init(_ facts: ObservedServer, over connection: MySQLConnection) throws(ClientError) {
        self.init(facts: facts)
        guard !facts.release.isMariaDB else {
            throw ClientError(
                .unsupported, at: connection.endpoint, "MariaDB cannot replicate from Kingbus, because its GTIDs are different")
        }
        let words = ReplicationWords(of: facts.release)
        // The facts also have no channel if the user may not ask. That must be an error here.
        if facts.channels.isEmpty { try connection.query(words.showStatus) }
        if let list = try connection.permitted(words.showReplicas) {
            let column = words.hasReplica ? "Replica_UUID" : "Slave_UUID"
            replicas = Set(list.rows.indices.compactMap { list.text(row: $0, column: column) })
        }
        guard words.hasSource else { return }
        if facts.channel == nil,
            let rules = try connection.permitted(
                "SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_global_filters")
        {
            for row in rules.rows.indices {
                guard let name = rules.text(row: row, column: 0), let rule = rules.text(row: row, column: 1), !rule.isEmpty else {
                    continue
                }
                waitingFilters[name.lowercased()] = rule
            }
        }
        let list = try connection.query(
            "SELECT Host, Port, Weight FROM performance_schema.replication_asynchronous_connection_failover WHERE Channel_name = ''")
        sources = list.rows.indices.map { row in
            let port = list.text(row: row, column: 1).flatMap { UInt16($0) } ?? 0
            return Source(
                address: HostPort(host: list.text(row: row, column: 0) ?? "", port: port),
                weight: list.text(row: row, column: 2).flatMap { Int($0) } ?? 0)
        }
    }
}

extension MySQLConnection {
    /// The transaction and the error of the worker that has stopped a channel; nil if the server does not report it, as before MySQL 5.7.
    /// With several workers, `SHOW REPLICA STATUS` only refers to it.
    ///
    /// - Parameter isTimed: whether the query has the time limit of a poll.
    package func workerFailure(on channel: String, isTimed: Bool = false) -> (gtid: String, number: Int, message: String)? {
        // MySQL 5.7 finds no row of a stopped worker if the statement selects and sorts them.
        let select = isTimed ? ObservedServer.timedSelect : "SELECT"
        guard let rows = try? query("\(select) * FROM performance_schema.replication_applier_status_by_worker") else { return nil }
        func text(_ row: Int, _ column: String) -> String { rows.text(row: row, column: column) ?? "" }
        let failed = rows.rows.indices.filter { text($0, "CHANNEL_NAME") == channel && text($0, "LAST_ERROR_NUMBER") != "0" }
        guard let row = failed.min(by: { text($0, "LAST_ERROR_TIMESTAMP") < text($1, "LAST_ERROR_TIMESTAMP") }) else { return nil }
        let gtid = rows.text(row: row, column: "APPLYING_TRANSACTION") ?? text(row, "LAST_SEEN_TRANSACTION")
        return (gtid, Int(text(row, "LAST_ERROR_NUMBER")) ?? 0, text(row, "LAST_ERROR_MESSAGE"))
    }
}

extension ClientError {
    /// The message about a statement that may contain a password.
    package func failure(of statement: String) -> String {
        let name = statement.split(separator: " ").prefix(2).joined(separator: " ")
        // If a statement has a syntax error, the server's message repeats a part of the statement.
        return "\(endpoint): \(name) failed: \(code == .server(.syntax) ? "the server does not support part of the statement" : reason)"
    }
}

extension GTIDSet {
    /// The transactions that the server with this `server_uuid` has committed first.
    package func committed(at serverUUID: String) -> GTIDSet {
        var own = GTIDSet()
        for entry in entries where "\(entry.source)" == serverUUID {
            for range in entry.ranges { own.insert(source: entry.source, tag: entry.tag, range: range) }
        }
        return own
    }
}
