import TestSupport
import Testing

/// What a test needs. Without it, the test is skipped with this reason, and the result of the run names it.
extension Trait where Self == ConditionTrait {
    static var needsServers: Self { .enabled(if: runsAllTests, "scripts/test runs the tests with servers") }
    static var needsS3: Self { .enabled("needs micromamba, for an S3 server") { try await S3Server.shared() != nil } }
}

/// Says that a test runs without one of its parts. The result of the run has this line.
func leaveOut(_ part: String, because reason: String) { say("left out: \(part), because \(reason)") }

/// Ends a test, or its case, as skipped. Swift Testing prints nothing about a case that is cancelled.
func skip(_ reason: String) throws -> Never {
    say("skipped: \(Test.current?.name ?? "a test"): \(reason)")
    try Test.cancel("\(reason)")
}
