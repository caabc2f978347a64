import ClusterAPI
import Common
import LogFormat
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// A primary whose machine refuses connections is replaced without waiting for its silence.
@Suite struct CrashTests {
    private static func next(_ time: FailoverPolicy.RefusalTime = .usual, seen: (inout FailoverDecision.View) -> Void = { _ in })
        -> FailoverDecision.Action
    {
        let overview = ServerSamples.overview({ ($0.failover.isAutomatic, $0.failover.policy.refusalTime) = (true, time) }) {
            ($0["db1"].facts, $0.isPrimaryRefusing, $0.isDumpBroken, $0.drainSeconds) = (nil, true, true, 0.3)
            seen(&$0)
        }
        return overview.decision.next
    }

    @Test func `a crash needs refusals, the end of the dump, a candidate with everything, and no risk of a loss`() {
        #expect(Self.next() == .change(.stopAcknowledging(.silence, symptom: .crash)))
        let waits = [
            Self.next(.never), Self.next(.unset), Self.next { $0.isDumpBroken = false }, Self.next { $0.isPrimaryRefusing = false },
            Self.next { $0.required = ServerSamples.set("db1:1-11") }, Self.next { $0.lossRisk = "it was off" },
            Self.next { $0.settings.isAutomatic = false },
        ]
        #expect(waits.allSatisfy { if case .change = $0 { false } else { true } }, "\(waits)")
    }

    @Test(arguments: [(2.9, false), (3.0, true)])
    func `a primary that shuts down keeps its ACKs while its dump brings transactions`(idle: Double, isReplaced: Bool) {
        let action = Self.next { ($0.isDumpBroken, $0.isPrimaryUnreachable, $0.drainSeconds) = (false, true, idle) }
        #expect((action == .change(.stopAcknowledging(.silence))) == isReplaced)
    }

    @Test func `only the time between refusals in a row counts`() {
        func time(_ milliseconds: UInt64) -> NIODeadline { .uptimeNanoseconds(milliseconds * 1_000_000) }
        var port = ClosedPort()
        port.crashTime = .milliseconds(300)
        port.recordRefusal(at: time(1000))
        port.reset()
        port.recordRefusal(at: time(2000))
        port.recordRefusal(at: time(2200))
        #expect(port.isClosed && !port.isLasting && port.missingMilliseconds == 101)
        port.recordRefusal(at: time(2300))
        #expect(port.isLasting && port.missingMilliseconds == nil)
        port.crashTime = nil
        #expect(!port.isLasting)
    }

    /// Each letter is a node: it is refused, gets silence, gets an answer, or is not heard.
    @Test(arguments: [("rrr", true), ("rrs", true), ("rr-", true), ("rra", false), ("rss", false), ("r--", false)])
    func `most voters must be refused, and none may get an answer`(states: String, isRefusing: Bool) {
        let reports = zip(["n1", "n2", "n3"], states).filter { $1 != "-" }.map { name, state in
            var report = ClusterFixture.report(name, role: name == "n1" ? .leader : .follower)
            report.failover = FailoverReport(silent: state == "s" ? ["db1"] : [], refusing: state == "r" ? ["db1"] : [])
            return report
        }
        let view = ClusterFixture.view(own: reports[0], leader: "n1", heard: reports.dropFirst().map { ($0, .milliseconds(100)) })
        #expect(view.isRefusing("db1") == isRefusing)
    }

    @Test func `only a new cluster is quick at first, and only with the usual time for silence`() {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        let empty = settings
        #expect(empty.failover.policy.refusedMilliseconds == 3000)
        settings.register(RegisteredServer(name: "db1", url: "mysql://k@db1", sealedPassword: [], serverUUID: "u"), at: 1)
        #expect(!settings.events(since: empty).contains { $0.kind == .settings })
        #expect(settings.failover.policy.refusedMilliseconds == 300)
        settings.failover.policy.detectSeconds = 10
        #expect(settings.failover.policy.refusedMilliseconds == 10_000 && settings.failover.policy.crashMilliseconds == nil)
    }

    @Test(arguments: [.usual, .never, .after(milliseconds: 50)] as [FailoverPolicy.RefusalTime])
    func `the time and a crash are stored`(time: FailoverPolicy.RefusalTime) throws {
        var settings = ServerSamples.settings { $0.failover.policy.refusalTime = time }
        let isApplied = FailoverDecision.Change.stopAcknowledging(.silence, symptom: .crash).apply(to: &settings, epoch: 1, at: 1)
        #expect(isApplied && settings.failover.primary?.symptom == .crash)
        let bytes = settings.encoded()
        #expect(try ClusterSettings(decoding: bytes.span.bytes) == settings)
    }
}
