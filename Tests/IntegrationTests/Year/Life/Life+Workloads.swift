import TestSupport

/// The batch job, the report and the backup of an episode.
extension Life {
    private static let isReport = "user = 'app' AND state = 'User sleep'"
    private static let isBlockedApplier = "user = 'system user' AND state LIKE 'Waiting for table%'"

    /// Runs the batch job at the peak of the visitors, and waits until the replicas have applied it.
    func runBatch() async throws {
        let (servers, rate) = (try await site.roles(), visitors.peakPerSecond)
        site.journal.add("the peak begins: \(Int(rate)) visitors a second")
        try await visitors.arrive(perSecond: rate) {
            try await site.run(YearShop.batch, on: servers[0], within: .seconds(120))
            site.journal.add("the batch has committed")
            let wait = "SELECT WAIT_FOR_EXECUTED_GTID_SET('\(try await servers[0].executedGTIDSet())', 5)"
            for replica in servers.dropFirst() {
                try await eventually("\(replica.name) to apply the batch") { try await site.run(wait, on: replica) == [["0"]] }
            }
        }
        site.journal.add("the replicas have applied the batch")
    }

    /// Starts the report and then the backup on a replica, if `workloads` has them. Both have ended when this returns. Either may fail, because a
    /// fault can hit the replica, and a failover kills the sessions that block it.
    func withReaders(_ workloads: [Workload], on replica: MySQLServer, during body: () async throws -> Void) async throws {
        let report = workloads.contains(.report) ? try await startReport(on: replica) : nil
        let backup = workloads.contains(.backup) ? try await startBackup(of: replica) : nil
        try await body()
        if let report {
            try await eventually("the report to end") {
                if report.isSet { return true }
                for id in try await sessions(on: replica, where: Self.isReport) { try await site.run("KILL \(id)", on: replica) }
                return false
            }
        }
        try await backup?.wait()
    }

    /// - Returns: the signal of its end.
    private func startReport(on replica: MySQLServer) async throws -> Signal {
        let end = runInBackground("the report on \(replica.name)") {
            let settings = "SET autocommit = 1, max_execution_time = 0, sql_big_selects = ON"
            _ = try await replica.query("\(settings); \(YearShop.report)", as: "app", within: .seconds(900))
        }
        try await eventually("the report to run") { try await !sessions(on: replica, where: Self.isReport).isEmpty }
        return end
    }

    /// The dump begins with FLUSH TABLES, which waits for a report. The applier then waits, too.
    ///
    /// - Returns: the signal of its end.
    private func startBackup(of replica: MySQLServer) async throws -> Signal {
        let options = ["--single-transaction", "--source-data", "--routines", "--events", "--set-gtid-purged=ON", "--all-databases"]
        let end = runInBackground("the backup of \(replica.name)") { [site] in
            try await site.dump(replica, options, to: site.folder.path("all-databases.sql"))
        }
        try await eventually("the backup to end, or to block the applier") {
            if end.isSet { return true }
            return try await !sessions(on: replica, where: Self.isBlockedApplier).isEmpty
        }
        return end
    }

    private func runInBackground(_ name: String, _ work: @escaping @Sendable () async throws -> Void) -> Signal {
        let end = Signal()
        site.journal.add("\(name) begins")
        meanwhile { [site] in
            defer { end.set() }
            do {
                try await work()
                site.journal.add("\(name) has ended")
            } catch { site.journal.add("\(name) has failed: \(error)") }
        }
        return end
    }

    private func sessions(on server: MySQLServer, where condition: String) async throws -> [String] {
        try await site.run("SELECT id FROM information_schema.processlist WHERE \(condition)", on: server).map { $0[0] }
    }
}
