import TestSupport

/// Something that goes on at a site in production. Each one can be switched on by itself; see ``Site/live(with:during:)``.
enum Habit: CaseIterable, Sendable {
    /// The application's account has `ALL ON *.*`.
    case privilegedApplication
    /// A job creates accounts at the primary. Nobody can log in there while one of its statements waits.
    case accountJob
    /// A job runs FLUSH on all servers, which gives each replica GTIDs of its own.
    case flushJob
    /// A playbook makes db1 writable whenever it replicates, because its inventory calls it the primary.
    case playbook

    fileprivate func prepare(_ site: Site) async throws {
        if self == .privilegedApplication { try await site.primary.execute("GRANT ALL ON *.* TO app") }
    }

    /// Does it once. A job does not care whether it fails.
    fileprivate func repeatOnce(at site: Site, round: Int) async {
        switch self {
        case .privilegedApplication: break
        case .accountJob:
            guard let primary = try? await site.currentPrimary() else { return }
            let statements = (0..<20).map { "CREATE USER job_\(round)_\($0); DO SLEEP(0.05)" }
            try? await site[primary].execute(statements.joined(separator: "; "))
        case .flushJob: for server in site.servers { try? await server.execute("FLUSH PRIVILEGES", within: .seconds(10)) }
        case .playbook:
            guard (try? await site.report())?["db1"]?.standing == "member", (try? await site.currentPrimary()) != "db1" else { return }
            try? await site.primary.execute("SET GLOBAL read_only = OFF")
        }
    }

    fileprivate var pause: Duration { self == .accountJob ? .milliseconds(10) : .seconds(5) }
}

extension Site {
    /// Lets the application write and the habits go on while `body` runs. The judge then checks that nothing is lost.
    func live(with habits: [Habit], during body: (Judge) async throws -> Void) async throws {
        let judge = Judge(of: self)
        for habit in habits { try await habit.prepare(self) }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for habit in habits {
                group.addTask {
                    for round in 0... {
                        await habit.repeatOnce(at: self, round: round)
                        // This is the job's schedule. No expectation depends on its length.
                        guard (try? await Task.sleep(for: habit.pause)) != nil else { return }
                    }
                }
            }
            defer { group.cancelAll() }
            try await judge.clients.write { try await body(judge) }
        }
        try await judge.expectNothingLost()
    }
}
