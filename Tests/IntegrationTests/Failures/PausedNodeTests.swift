import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("A paused node") struct PausedNode {
        @Test("a write that a long pause has interrupted is no stalled disk, but one that still hangs ends the node")
        func duringWrite() async throws {
            let site = try await Site([("primary", [])], stallsDisks: true).start(after: Site.shop)
            try await site.settle()
            let leader = try await site.cluster.waitForLeader()
            let followers = site.cluster.others(than: leader.name)
            let (paused, stalled) = (followers[0], followers[1])
            for node in followers { try site.disk.begin(node.name) }
            try await site.primary.execute("INSERT INTO shop.t (note) VALUES ('x')")
            try await paused.waitToReport("its slow write") { $0.alerts.contains { $0.code == "disk_stalled" } }
            paused.signal(SIGSTOP)
            try await eventually("the node with the stalled disk to give up") { stalled.errors.contains("the node exits") }
            paused.signal(SIGCONT)
            // It has now seen how old the write is.
            try await eventually("the node to answer") { try await paused.get("/healthz").status > 0 || !paused.isRunning }
            try site.disk.end(paused.name)
            let executed = try await site.primary.executedGTIDSet()
            try await paused.waitToReport("the transaction") { $0.executedGTIDSet == executed }
            #expect(paused.isRunning && !paused.errors.contains("the node exits"))
        }
    }
}
