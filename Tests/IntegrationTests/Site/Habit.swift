import TestSupport

/// Something that goes on at a site in production. Each one can be switched on by itself: all in a ``LifePlan``, and the jobs of cron that need only
/// SQL also with ``Site/live(with:during:)``.
enum Habit: CaseIterable, Sendable {
    // The application.

    /// Clients keep their connections, and open a new one at once after an error.
    case pool
    /// Its account has `ALL ON *.*`.
    case privilegedApplication
    /// Some clients go on writing to each server that has been the primary.
    case staleClients
    /// New clients keep coming while commits wait.
    case crowd
    /// Requests arrive at a fixed rate, and all change one row.
    case visitors
    /// It sends a transaction with thousands of rows when Kingbus stops answering.
    case bulk
    /// Each save sets `updated_at` and a version.
    case saves
    /// It deletes customers with their addresses and letters: by itself, or by cascades.
    case families
    /// The sum of the accounts must stay.
    case transfers
    /// With a heartbeat table.
    case jobQueue
    /// Equal rows in a table without a key.
    case keylessRows
    case xa
    case taggedGTIDs

    // The schema. It always has cascades over three tables, a join table without a key, JSON, partitions, and text that is not ASCII.

    case auditTrigger
    /// A view on a view with a long definer, and a routine.
    case storedObjects
    /// It inserts a row each second.
    case event
    case largeTable

    // Age.

    /// The primary's file ends during the life.
    case fullBinlog
    case purgedBinlogs
    case manyUUIDs
    /// More than 1024.
    case manySegments
    /// The nodes' disks are smaller than `retain-bytes`.
    case smallDisks
    /// The cluster begins with the release in `KINGBUS_PREVIOUS_BUILD`.
    case olderRelease

    // Cron.

    /// A job creates accounts at the primary. Nobody can log in there while one of its statements waits.
    case accountJob
    /// A job runs FLUSH on all servers, which gives each replica GTIDs of its own.
    case flushJob
    /// A playbook makes db1 writable whenever it replicates, because its inventory calls it the primary.
    case playbook
    /// mysqldump runs at a replica, with its default locks.
    case nightlyDump
    /// pt-online-schema-change.
    case schemaChange
    /// Statements begin with a long comment.
    case longComments

    // Neighbours.

    case archive
    case zones
    /// A fourth server and a fourth node are in a standby region, 80 ms away.
    case regions
    case unregisteredReplica
    case absentConsumer
    case restartedProxy
    /// Verified TLS with client certificates on every link.
    case clientCertificates

    /// Does the job of cron once. A job does not care whether it fails.
    ///
    /// - Parameter report: asks the nodes.
    func repeatOnce(at servers: [MySQLServer], round: Int, _ report: () async throws -> ServersReport) async {
        switch self {
        case .accountJob:
            guard let name = try? await report().primary.server, let primary = servers.first(where: { $0.name == name }) else { return }
            let statements = (0..<20).map { "CREATE USER job_\(round)_\($0); DO SLEEP(0.05)" }
            try? await primary.execute(statements.joined(separator: "; "))
        case .flushJob: for server in servers { try? await server.execute("FLUSH PRIVILEGES", within: .seconds(10)) }
        case .playbook:
            guard let report = try? await report(), report["db1"]?.standing == "member", report.primary.server != "db1" else { return }
            try? await servers[0].execute("SET GLOBAL read_only = OFF")
        default: break
        }
    }
}

extension Site {
    /// Lets the application write and the habits go on while `body` runs. The judge then checks that nothing is lost.
    func live(with habits: [Habit], during body: (Judge) async throws -> Void) async throws {
        let judge = Judge(of: self)
        if habits.contains(.privilegedApplication) { try await primary.execute("GRANT ALL ON *.* TO app") }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for habit in habits {
                group.addTask {
                    for round in 0... {
                        await habit.repeatOnce(at: self.servers, round: round, self.report)
                        // This is the job's schedule. No expectation depends on its length.
                        guard (try? await Task.sleep(for: habit == .accountJob ? .milliseconds(10) : .seconds(5))) != nil else { return }
                    }
                }
            }
            defer { group.cancelAll() }
            try await judge.clients.write { try await body(judge) }
        }
        try await judge.expectNothingLost()
    }
}
