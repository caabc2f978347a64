import ClusterAPI
import Common
import LogFormat
import NIOCore
import NIOPosix
import Synchronization
import TestSupport
import Testing

@testable import NodeUpstream

/// The node's connections neither use up a server nor get the node blocked there.
extension UpstreamTests {
    @Test(.enabled(if: runsAllTests), .timeLimit(.minutes(5)))
    func `a frozen server keeps the login that it has not answered, and no connection is dropped`()
        async throws
    {
        let fixture = try LogFixture()
        let attempts = Mutex(0)
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), heartbeat: .milliseconds(20)) { _, answer in
            attempts.withLock { $0 += 1 }
            answer(true)
        }
        var source = ScriptedSource()
        source.isFrozen = true
        let port = try await SourcePort(source)
        upstream.settingsChanged(settings(port))
        try await wait {
            // After each connection, consensus must allow the next one.
            upstream.ingestTermChanged(1)
            return attempts.withLock { $0 } >= 4 && port.connectionCount > 0
        }
        #expect(upstream.status.failure?.code == "silent")
        // On a busy machine, the first pause may be over.
        #expect(port.connectionCount <= 2 && port.endedWithoutLogin == 0)
        port.wake()
        try await wait {
            upstream.ingestTermChanged(1)
            return upstream.status.connections > 0
        }
        #expect(port.endedWithoutLogin == 0)
        try await stop(upstream, port)
    }

    @Test(.timeLimit(.minutes(5))) func `a full server is reported, and used as soon as it has a connection`() async throws {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        var source = ScriptedSource()
        source.maxConnections = 0
        let port = try await SourcePort(source)
        upstream.settingsChanged(settings(port))
        upstream.ingestTermChanged(1)
        try await wait { upstream.status.failure != nil }
        let failure = try #require(upstream.status.failure)
        #expect(failure.code == "too_many_connections" && failure.isBeforeGreeting && failure.hint.contains("max_connections"))
        port.change { $0.maxConnections = 1 }
        try await wait {
            upstream.ingestTermChanged(1)
            return isPulled(port, by: upstream)
        }
        try await stop(upstream, port)
    }

    @Test(.timeLimit(.minutes(5))) func `what would keep the next dump from beginning is reported while this one runs`() async throws {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        let port = try await SourcePort(ScriptedSource())
        upstream.settingsChanged(settings(port))
        upstream.ingestTermChanged(1)
        try await wait { isPulled(port, by: upstream) }
        port.change { $0.gtidMode = "ON_PERMISSIVE" }
        try await wait { upstream.status.warnings.map(\.code) == ["gtid_mode"] }
        port.change { $0.gtidMode = "ON" }
        try await wait { upstream.status.warnings.isEmpty }
        #expect(upstream.status.connections == 1)
        try await stop(upstream, port)
    }

    @Test(.timeLimit(.minutes(5))) func `a standby takes no connection that the leader needs, and gives its own back`() async throws {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        let port = try await SourcePort(ScriptedSource())
        let state = Mutex((leader: Standby.Situation.Leader.connects, checks: 0))
        func pass(_ checks: Int, while leader: Standby.Situation.Leader) async throws {
            state.withLock { $0 = (leader, 0) }
            try await wait { state.withLock { $0.checks } > checks }
        }
        upstream.settingsChanged(settings(port))
        upstream.keepStandby {
            state.withLock { state in
                state.checks += 1
                return Standby.Situation(isAwaited: true, leader: state.leader)
            }
        }
        try await pass(5, while: .connects)
        try await pass(5, while: .findsServerFull)
        #expect(port.connectionCount == 0)
        // This node may reach a server that the leader does not reach.
        try await pass(0, while: .fails)
        try await wait { upstream.status.hasStandby }
        try await pass(20, while: .findsServerFull)
        try await wait { port.openCount == 0 }
        #expect(port.connectionCount == 1)
        try await pass(0, while: .replicates)
        try await wait { upstream.status.hasStandby }
        try await stop(upstream, port)
    }

    @Test(
        arguments: [
            (.running, ["upstream_too_many_connections"], .replicates), (.connecting, ["disk_space"], .connects),
            (.connecting, ["upstream_too_many_connections"], .findsServerFull), (.connecting, ["upstream_unreachable"], .fails),
            (.stopped, ["no_leader"], .fails),
        ] as [(UpstreamState, [String], Standby.Situation.Leader)])
    func `each node learns from the leader's report what its dump needs`(
        state: UpstreamState, alerts: [String], leader: Standby.Situation.Leader
    ) {
        #expect(Standby.Situation.Leader(state, alerts: alerts) == leader)
    }
}

/// When a server that does not answer a login gets another one.
@Suite struct StalledLoginsTests {
    private let silent = UpstreamFailure.retry(.upstreamSilent, "no answer")
    private var logins = StalledLogins<Int>()

    private func at(_ seconds: Int64) -> NIODeadline { .uptimeNanoseconds(1_000_000_000) + .seconds(seconds) }

    @Test mutating func `a server that stands still for a week gets few connections, and fewer are dropped`() {
        var (made, dropped) = (0, 0)
        for second in stride(from: Int64(0), to: 7 * 86_400, by: 15) where logins.obstacle(at: at(second)) == nil {
            made += 1
            if logins.recordStall(made, silent, at: at(second)) != nil { dropped += 1 }
        }
        #expect(made < 20 && dropped == made - 3)
    }

    @Test(arguments: [nil, UpstreamFailure.retry(.upstreamConnectionClosed, "it was restarted")])
    mutating func `the pause ends when the server answers or is gone`(failure: UpstreamFailure?) {
        #expect(logins.recordStall(1, silent, at: at(0)) == nil && logins.obstacle(at: at(1)) == silent)
        logins.recordEnd(1, failure, after: .seconds(16), at: at(1))
        #expect(logins.obstacle(at: at(1)) == nil && logins.open.isEmpty)
    }

    @Test mutating func `a refusal that the server has delayed is followed by a longer pause, unless a person ends it`() {
        let refused = UpstreamFailure.refused(.upstreamAccessDenied, "wrong password", hint: "")
        _ = logins.recordStall(1, silent, at: at(15))
        logins.recordEnd(1, refused, after: .seconds(20), at: at(20))
        #expect(logins.obstacle(at: at(219)) == refused && logins.obstacle(at: at(220)) == nil)
        logins.endPause()
        #expect(logins.obstacle(at: at(21)) == nil)
    }
}
