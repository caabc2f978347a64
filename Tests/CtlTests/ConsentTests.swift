import ArgumentParser
import ClusterAPI
import Common
import Job
import Testing

@testable import kingbus_ctl

/// A command that discards data, or accepts missing data, does not take a missing terminal for consent.
@Suite struct ConsentTests {
    private let skip: [String] = ["--gtid", "11111111-1111-1111-1111-111111111111:1-50"]

    @Test(arguments: [nil, ["n"]] as [[String]?])
    func `a rejoin and a skip go on only with consent`(answers: [String]?) throws {
        let code: ToolError.Code = answers == nil ? .usage : .failure
        var dialogue: Dialogue { ScriptedUser(answers: answers).dialogue() }
        #expect(#expect(throws: ToolError.self) { try ServersCommand.Rejoin.parse(["db1"]).propose(in: dialogue) }?.code == code)
        #expect(#expect(throws: ToolError.self) { try UpstreamCommand.Skip.parse(skip).propose(in: dialogue) }?.code == code)
        #expect(try ServersCommand.Rejoin.parse(["db1", "--yes"]).propose(in: dialogue))
        for consent in ["--yes", "--force"] { #expect(try UpstreamCommand.Skip.parse(skip + [consent]).propose(in: dialogue)) }
        #expect(try !UpstreamCommand.Skip.parse(skip + ["--force", "--dry-run"]).propose(in: dialogue))
    }

    @Test func `a consumer's limit needs consent only if it is lowered below the backlog`() throws {
        let consumer = ConsumerStatus(
            name: "cdc", state: .held, connected: false, holdBytes: 10 << 30, neededIndex: 1, behindBytes: 5 << 30, expandCompressed: false)
        func isRisky(_ limit: String, newestBytes: UInt64 = 1 << 30) throws -> Bool {
            try ConsumersCommand.Add.parse(["cdc", "--hold-bytes", limit]).risk(for: consumer, newestBytes: newestBytes) != nil
        }
        #expect(try [isRisky("2GiB"), isRisky("6GiB"), isRisky("2GiB", newestBytes: 5 << 30)] == [true, false, false])
    }

    @Test func `a command that asks nothing accepts --yes, and still refuses other mistakes`() throws {
        #expect(try TypedCommand(["status", "--yes"]).parsed() is StatusCommand)
        #expect(throws: (any Error).self) { try TypedCommand(["status", "--yes", "--no"]).parsed() }
    }
}
