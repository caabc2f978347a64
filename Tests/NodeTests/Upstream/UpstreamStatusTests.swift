import ClusterAPI
import LogFormat
import NIOCore
import Testing

@testable import NodeStatus
@testable import NodeUpstream

/// The upstream in `GET /v1/status`.
@Suite struct UpstreamStatusTests {
    private func answer(_ state: Upstream.State, failures: [UpstreamFailure] = [], isStarted: Bool = true) -> UpstreamStatusAnswer {
        var status = Upstream.Status()
        status.state = state
        status.failures = failures
        var settings = UpstreamSettings()
        settings.urls = ["mysql://r@db1:3306"]
        settings.isStarted = isStarted
        return UpstreamStatusAnswer(status, settings, at: .now(), time: 0)
    }

    @Test func `a leader that has just taken over is not one whose upstream is stopped`() {
        for (answer, state, reason) in [
            (answer(.stopped), UpstreamState.connecting, "a new leader is taking over"),
            (answer(.connecting), .connecting, "the leader is connecting to the upstream"),
            (answer(.connecting, failures: [.retry(.upstreamSilent, "db1 is silent")]), .connecting, "db1 is silent"),
            (answer(.stopped, isStarted: false), .stopped, nil), (answer(.running), .running, nil),
        ] as [(UpstreamStatusAnswer, UpstreamState, String?)] {
            #expect(answer.state == state && answer.reason == reason)
            #expect(answer.host == "db1")
        }
    }
}
