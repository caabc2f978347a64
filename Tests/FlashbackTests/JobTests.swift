import Common
import Job
import TestSupport
import Testing

@testable import Undo

/// `--dry-run`, `--yes` and the question of `--whole-rows`, and a dry run of the output.
@Suite struct JobTests {
    private let server = TableServer()

    private func apply(in dialogue: Dialogue) throws {
        let engine = UndoEngine(.apply)
        let folder = try TemporaryFolder()
        let plan = try TableServer.plan(engine, in: folder)
        try server.withTarget { target in
            let job = try ApplyJob(engine, plan, on: target, isDryRun: dialogue.isDryRun) { _, _ in }
            #expect(job.obstacles == [])
            if try job.propose(in: dialogue) { try job.perform(in: dialogue) }
        }
    }

    @Test func `an apply needs the answer yes, or the option`() throws {
        #expect(#expect(throws: ToolError.self) { try apply(in: .scripted()) }?.code == .usage)
        #expect(server.commits.isEmpty)
        for dialogue: Dialogue in [.scripted(isConfirmed: true), .scripted(answer: "y"), .scripted(answer: "n", isConfirmed: true)] {
            server.values = TableServer.wrong
            try apply(in: dialogue)
            #expect(server.values == TableServer.old)
        }
    }

    @Test func `an apply commits nothing after a no, or in a dry run`() throws {
        let error = #expect(throws: ToolError.self) { try apply(in: .scripted(answer: "n")) }
        #expect(error?.description == "nothing was changed")
        try apply(in: .scripted(answer: "n", isDryRun: true))
        #expect(server.statements.contains { $0.hasPrefix("UPDATE `shop`") })
        #expect(server.commits.isEmpty)
    }

    @Test func `an apply is refused if the server is no longer the primary after the answer`() {
        server.isReadOnly = true
        #expect(throws: ToolError.self) { try apply(in: .scripted(answer: "y")) }
        #expect(server.commits.isEmpty)
    }

    @Test(arguments: [false, true])
    func `a dry run writes no file`(isDryRun: Bool) throws {
        let folder = try TemporaryFolder()
        let input = try folder.write(BinlogScript.oneInsert.bytes)
        var job = UndoJob(UndoEngine(output: .binlog), inputs: [input], dialogue: .scripted(isDryRun: isDryRun))
        job.outputFile = folder.path("undo")
        #expect(try job.run() == .done)
        #expect(((try? folder.bytes("undo")) == nil) == isDryRun)
        job.outputFile = folder.path("none/undo")
        #expect(throws: ToolError.self) { try job.run() }
    }
}
