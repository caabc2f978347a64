import BinlogInput
import Common
import Job
import TestSupport
import Testing

@testable import Undo

/// How a repair divides its work, with a ``TableServer``.
@Suite struct RepairPartsTests {
    private let server = TableServer()
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// - Returns: nil after a dry run.
    @discardableResult
    private func repair(
        table: String = "a", in dialogue: Dialogue = .scripted(isConfirmed: true), _ change: (inout RepairSettings) -> Void = { _ in }
    ) throws -> RepairCounts? {
        var engine = UndoEngine(.repair)
        // The server has no binlog.
        engine.trustsValues = true
        var settings = RepairSettings()
        settings.conflictsPath = folder.path("conflicts")
        change(&settings)
        let plan = try TableServer.plan(engine, table: table, in: folder)
        return try server.withTarget { target in
            let job = try RepairJob(engine, plan, on: target, settings, RepairCommandLine([])) { _, _ in }
            #expect(job.obstacles == [])
            return try job.propose(in: dialogue) ? job.perform(in: dialogue) : nil
        }
    }

    private func conflicts() throws -> String { String(decoding: try folder.bytes("conflicts"), as: UTF8.self) }

    @Test func `each part is committed, from the last row to the first`() throws {
        let counts = try repair { $0.partRows = 2 }
        #expect(counts?.unchanged == 3)
        #expect(server.commits == [[2, 3], [1]])
        #expect(server.values == TableServer.old)
    }

    @Test func `a refused row is listed, and does not hold the others back`() throws {
        server.refusedID = 2
        let counts = try repair()
        #expect(counts?.unchanged == 2 && counts?.conflicts == 1)
        #expect(server.values == [1: 10, 2: 99, 3: 30])
        #expect(try conflicts().contains("Duplicate entry"))
    }

    @Test(arguments: [false, true])
    func `a row that was changed since is listed, and overwritten only on request`(overwrites: Bool) throws {
        server.values[2] = 55
        let counts = try repair { $0.overwrites = overwrites }
        #expect((overwrites ? counts?.overwritten : counts?.conflicts) == 1)
        #expect(server.values[2] == (overwrites ? 20 : 55))
        #expect(try conflicts().contains("the row was changed later, in `v`"))
    }

    @Test func `the repair waits for a locked row only while it holds no other`() throws {
        server.lockedID = 2
        let error = #expect(throws: ToolError.self) { try repair() }
        #expect(error?.code == .timedOut)
        #expect(server.commits == [[3]])
        let waiting = server.statements.filter { $0.hasSuffix("FOR UPDATE") }.map { $0.filter(\.isNumber) }
        #expect(waiting == ["3", "2"])
    }

    @Test(.enabled(if: runsAllTests))
    func `a repair that loses its connection after any statement can be repeated`() throws {
        try repair { $0.partRows = 2 }
        for count in 0..<server.statements.count {
            server.values = TableServer.wrong
            server.maxStatements = server.statements.count + count
            _ = try? repair { $0.partRows = 2 }
            server.maxStatements = .max
            let counts = try repair()
            #expect(counts?.conflicts == 0 && server.values == TableServer.old, "after \(count) statements")
        }
    }

    @Test func `nothing is written without a yes`() throws {
        #expect(try repair(in: .scripted(isDryRun: true, isConfirmed: true)) == nil)
        let declined = #expect(throws: ToolError.self) { try repair(in: .scripted(answer: "n")) }
        let unasked = #expect(throws: ToolError.self) { try repair(in: .scripted()) }
        #expect(declined?.code == .failure && unasked?.code == .usage)
        #expect(!server.statements.contains { ["CREATE", "INSERT", "UPDATE"].contains($0.prefix(6)) })
        try repair(in: .scripted(answer: "y"))
        #expect(server.values == TableServer.old)
    }

    @Test func `a backtick before an accent is doubled in statements, and read in options`() throws {
        let (name, quoted) = ("a`\u{301}b", "`a``\u{301}b`")
        try repair(table: name)
        #expect(server.statements.contains { $0.hasPrefix("UPDATE `shop`.\(quoted) SET") })
        #expect(TablePattern("\(quoted).\(quoted)").matches(database: name, table: name))
        #expect(try DatabaseRewrite(parsing: ["\(quoted)->c"]).rules == ["\(quoted)->c"])
    }
}
