import Logging
import NIOCore
import Testing

@testable import NodeFailover

/// What a leader reports about its work at the registered servers.
@Suite struct FailoverStatusTests {
    private static let start = NIODeadline.uptimeNanoseconds(1_000_000_000_000)

    @Test func `what was waited for is not reported after it has happened`() {
        var status = FailoverStatus()
        status.recordDecision(.wait(for: "db2 to catch up"), at: Self.start)
        #expect(status.waitsFor == "db2 to catch up")
        status.recordDecision(.change(.promote("db2")), at: Self.start)
        #expect(status.waitsFor == "")
        status.recordDecision(.perform(.fence, on: "db1"), at: Self.start)
        #expect(status.waitsFor == "db1 to be fenced")
        status.recordDecision(.idle, at: Self.start)
        #expect(status.waitsFor == "")
    }

    @Test func `a failure is reported until the next success, and for a minute at most`() {
        var status = FailoverStatus()
        status.recordTaskEnd(at: "db1", failure: "a statement lasts too long", at: Self.start)
        status.recordTaskEnd(at: "db2", failure: "it does not answer", at: Self.start)
        status.recordTaskEnd(at: "db2", failure: nil, at: Self.start)
        var settled = status
        status.recordDecision(.wait(for: "db1"), at: Self.start + .seconds(59))
        #expect(status.problems == ["db1": "a statement lasts too long"])
        status.recordDecision(.wait(for: "db1"), at: Self.start + .seconds(60))
        settled.recordDecision(.idle, at: Self.start + .seconds(10))
        #expect(status.problems.isEmpty && settled.problems.isEmpty)
    }

    @Test func `the failure at a server that was removed is forgotten`() {
        var status = FailoverStatus()
        for name in ["db1", "db2"] { status.recordTaskEnd(at: name, failure: "it does not answer", at: Self.start) }
        status.keep(only: ["db2"])
        #expect(status.problems.keys.sorted() == ["db2"])
    }

    @Test func `a message names the node whose folder has the saved transactions`() {
        let tools = ServerTools(directory: "/var/lib/kingbus/surplus", node: "n2", logger: Logger(label: "test"))
        #expect(tools.place(of: tools.directory + "/db1") == "on node n2 in /var/lib/kingbus/surplus/db1")
    }
}
