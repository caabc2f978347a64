import LogFormat
import MySQLClient
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

struct ProxyDrainTests {
    private let drain = ProxyDrain()
    private let start = NIODeadline.uptimeNanoseconds(1 << 40)
    private let leaving = ServerSamples.overview { _ = $0.leavePrimary(to: "db2", at: 1) }.view

    private func begin(with proxies: String...) throws -> UInt64 {
        for name in proxies { _ = drain.recordPoll(name, drained: 0, at: start) }
        #expect(drain.isAwaited(at: start) && !drain.update(after: .wait(for: "the hook"), in: leaving, at: start))
        #expect(drain.update(after: SwitchoverRules.waitForProxies, in: leaving, at: start))
        return try #require(drain.request?.number)
    }

    @Test func `a switchover waits until each proxy has drained, and the next one asks again`() throws {
        let number = try begin(with: "app1", "app2")
        #expect(drain.recordPoll("app1", drained: number, at: start) && drain.isAwaited(at: start))
        #expect(drain.recordPoll("app2", drained: number, at: start) && !drain.isAwaited(at: start))
        #expect(drain.update(after: .idle, in: ServerSamples.overview().view, at: start) && drain.request == nil)
        #expect(drain.isAwaited(at: start))
    }

    @Test func `writers go on if the target can no longer take over`() throws {
        _ = try begin(with: "app1")
        var view = leaving
        view["db2"].facts = nil
        #expect(drain.update(after: .wait(for: "db2"), in: view, at: start) && drain.request == nil)
    }

    @Test func `an old proxy causes no wait, and a silent one at most a second`() throws {
        _ = drain.recordPoll("old", drained: nil, at: start)
        _ = drain.recordPoll("gone", drained: 0, at: start - .seconds(4))
        #expect(!drain.isAwaited(at: start))
        _ = try begin(with: "silent")
        #expect(drain.isAwaited(at: start + .milliseconds(999)) && !drain.isAwaited(at: start + .seconds(1)))
    }

    @Test(arguments: [false, true]) func `waiting connections are cut only if the primary does not become read-only`(isReadOnly: Bool)
        throws
    {
        _ = try begin(with: "app1")
        var view = leaving
        view["db1"].facts?.isSuperReadOnly = isReadOnly
        #expect(!drain.update(after: .idle, in: view, at: start + .milliseconds(499)))
        _ = drain.update(after: .idle, in: view, at: start + .milliseconds(500))
        #expect(drain.request?.closesPaused == !isReadOnly)
    }
}
