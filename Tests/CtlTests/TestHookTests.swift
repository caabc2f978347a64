import ClusterAPI
import Testing

@testable import kingbus_ctl

/// What `failover test-hook` concludes from the nodes' answers.
@Suite struct TestHookTests {
    @Test func `members that were not tested, and options that differ, are reported`() {
        let answers = [
            HookTestAnswer(node: "n1", timeoutSeconds: 10, required: true), HookTestAnswer(node: "n2", timeoutSeconds: 30, required: false),
        ]
        #expect(TestHookCommand.warnings(about: [answers[0]], members: ["n1"]) == [])
        #expect(
            TestHookCommand.warnings(about: answers, members: ["n1", "n2", "n3"]) == [
                "n3 was not tested; it must be running and listed in --admin",
                "the nodes have different values for --failover-hook-timeout",
                "only some nodes have --failover-hook-required",
            ])
    }
}
