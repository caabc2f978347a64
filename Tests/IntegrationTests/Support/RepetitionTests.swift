import TestSupport
import Testing

@Suite("Repeating a command") struct RepetitionTests {
    /// Runs kingbus-ctl with an address at which no node listens.
    private func control(_ arguments: String...) async throws {
        _ = try await Control.succeed(arguments + ["--admin", "http://127.0.0.1:\(FreePort.next())"]) {
            try await Command.run(Repository.program("kingbus-ctl"), $0)
        }
    }

    @Test("a change that has failed has the code of kingbus-ctl, and neither a wait nor a repetition runs it again", .needsServers)
    func failedChange() async throws {
        var runs = 0
        let error = await #expect(throws: CommandFailed.self) {
            try await eventually {
                try await Repetition.run("failover", after: ["server_behind"]) {
                    runs += 1
                    try await control("failover")
                }
                return true
            }
        }
        #expect(error?.code == "unreachable" && runs == 1)
    }

    @Test("a wait goes on after a command that only shows something", .needsServers)
    func failedView() async throws {
        var runs = 0
        try await eventually {
            runs += 1
            if runs == 1 { try await control("servers", "list") }
            return true
        }
        #expect(runs == 2)
    }
}
