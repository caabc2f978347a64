import TestSupport

extension Site {
    /// Reads a value again and again until it is as wanted, and returns it.
    ///
    /// - Throws: `CommandFailed` with the last value and the logs of the nodes.
    @discardableResult
    func waitFor<Value>(
        _ what: String, within deadline: Duration = .seconds(120), _ read: () async throws -> Value, until isWanted: (Value) -> Bool
    ) async throws -> Value {
        var last: Value?
        do {
            try await eventually(what, within: deadline) {
                let value = try await read()
                last = value
                return isWanted(value)
            }
        } catch {
            throw CommandFailed(
                description: "\(error); the last answer was \(last.map { "\($0)" } ?? "none"); \(cluster.logs)",
                code: (error as? CommandFailed)?.code)
        }
        guard let last else { preconditionFailure("a value was read") }
        return last
    }

    /// Waits until every node and every replica has what the primary has, and the nodes have the same entries.
    ///
    /// - Parameter allowsAlerts: if false, it also waits until no node has an alert.
    func settle(within deadline: Duration = .seconds(120), allowsAlerts: Bool = true) async throws {
        let executed = try await primary.executedGTIDSet()
        try await waitFor("all nodes to have \(executed), and equal indexes", within: deadline, cluster.reports) { reports in
            Set(reports.map(\.appliedIndex)).count == 1
                && reports.allSatisfy { $0.executedGTIDSet == executed && $0.appliedIndex == $0.commitIndex }
                && (allowsAlerts || reports.allSatisfy(\.alerts.isEmpty))
        }
        try await settleReplicas(within: deadline)
    }

    /// Waits until the running nodes have all transactions of the primary.
    func waitUntilCommitted() async throws {
        let executed = try await primary.executedGTIDSet()
        for node in cluster.running { try await node.waitToReport(executed) { $0.executedGTIDSet == executed } }
    }

    /// Waits until every replica has applied all that the primary has committed. Throws an error if a replica has stopped replicating.
    func settleReplicas(within deadline: Duration = .seconds(120)) async throws {
        let executed = try await primary.executedGTIDSet()
        for replica in replicas {
            do { try await replica.waitToApply(executed, within: deadline) } catch { throw failure("\(error)", of: replica) }
            try await expectReplicating(replica)
        }
    }

    /// - Throws: `CommandFailed` if the replica has stopped replicating.
    func expectReplicating(_ replica: MySQLServer) async throws {
        let problems = try await replica.replicationProblems()
        guard problems == [] else { throw failure("\(replica.name) does not replicate: \(problems)", of: replica) }
    }

    private func failure(_ text: String, of replica: MySQLServer) -> CommandFailed {
        CommandFailed(description: "\(text); the replica's log:\n\(replica.errorLog.suffix(6000))\n\(cluster.logs)")
    }
}
