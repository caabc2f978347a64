import Common
import LogFormat
import MySQLClient
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// What a leader remembers between two decisions.
@Suite struct FailoverMemoryTests {
    private static let start = NIODeadline.uptimeNanoseconds(1_000_000_000_000)

    @Test func `a former primary accepts clients once it has what the log had at the first attempt`() {
        var memory = FailoverMemory()
        func goal(_ required: String) -> GTIDSet { memory.goal(of: "db1", required: ServerSamples.set(required)) }
        func replicate(failure: ServerTaskError?) {
            memory.recordTaskStart(.replicate(recovering: GTIDSet()), for: "db1")
            memory.recordTaskEnd(for: "db1", with: .init(failure: failure), at: Self.start)
        }
        #expect(goal("db2:1-10") == ServerSamples.set("db2:1-10"))
        replicate(failure: ServerTaskError(reason: "it is behind"))
        #expect(goal("db2:1-20") == ServerSamples.set("db2:1-10"))
        // A person has accepted that a transaction is lost: no server can get it any more.
        #expect(goal("db2:1-4:6-30") == ServerSamples.set("db2:1-4:6-10"))
        replicate(failure: nil)
        #expect(goal("db2:1-40") == ServerSamples.set("db2:1-40"))
    }

    @Test func `an answer that a primary gave before it was closed does not count`() {
        var memory = FailoverMemory()
        func answering(_ overview: ServerOverview, second: Int64) -> [String] {
            var view = overview.view
            let answers = view.allFacts.mapValues { ServerMonitor.Response(facts: $0, queriedAt: Self.start + .seconds(1)) }
            memory.fillIn(&view, with: answers, at: Self.start + .seconds(second))
            return view.allFacts.keys.sorted()
        }
        _ = answering(ServerSamples.overview(), second: 0)
        #expect(answering(ServerSamples.overview(), second: 2) == ["db1", "db2", "db3"])
        #expect(answering(ServerSamples.overview({ _ = $0.closePrimary(of: 1, because: .request, at: 1) }), second: 3) == ["db2", "db3"])
    }

    @Test func `a receiver that a person has stopped is not taken for one that a task has left stopped`() {
        var memory = FailoverMemory()
        func unmoved(second: Int64, hasTask: Bool) -> Set<String> {
            var view = ServerSamples.overview().view
            view["db2"].facts!.channels[0].isReceiving = false
            view["db3"].facts!.channels[0].isReceiving = !hasTask
            let answers = view.allFacts.mapValues {
                ServerMonitor.Response(facts: $0, queriedAt: Self.start + .seconds(second), hasTask: hasTask)
            }
            memory.fillIn(&view, with: answers, at: Self.start + .seconds(second))
            return view.names(where: \.isMoveIncomplete)
        }
        #expect([0, 1].map { unmoved(second: $0, hasTask: false) } == [[], []])
        #expect(unmoved(second: 2, hasTask: true) == ["db3"])
    }

    @Test func `after another change of the primary a former one must have more`() {
        var memory = FailoverMemory()
        var view = FailoverDecision.View(settings: ServerSamples.settings().failover, log: GTIDSet(), required: GTIDSet())
        memory.fillIn(&view, with: [:], at: Self.start)
        #expect(memory.goal(of: "db2", required: ServerSamples.set("db1:1-10")) == ServerSamples.set("db1:1-10"))
        view.settings = ServerSamples.settings { _ = $0.closePrimary(of: 1, because: .request, at: 1) }.failover
        memory.fillIn(&view, with: [:], at: Self.start)
        #expect(memory.goal(of: "db2", required: ServerSamples.set("db1:1-20")) == ServerSamples.set("db1:1-20"))
    }
}
