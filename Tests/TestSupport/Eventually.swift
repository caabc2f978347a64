/// A condition did not come true, or a process did not end, in time.
package struct TimedOut: Error, CustomStringConvertible {
    package let description: String

    package init(_ what: String, _ deadline: Duration, lastError: (any Error)? = nil) {
        description = "waited \(deadline) in vain for \(what)" + (lastError.map { "; the last error was: \($0)" } ?? "")
    }
}

/// An error that ``eventually(_:within:pausingUpTo:file:line:isolation:_:)`` may not take for "not yet".
package protocol PossiblyFinal: Error {
    /// Whether it ends the wait.
    var isFinal: Bool { get }
}

/// Waits until a condition holds, and not longer.
///
///     try await eventually("the row to arrive") { try await replica.query("SELECT id FROM shop.orders") == [["1"]] }
///
/// An error that the condition throws counts as "not yet", unless it is final.
///
/// - Parameters:
///   - what: completes "waited in vain for …"; nil names the place of the call.
///   - deadline: when to give up; far more than it takes, since other processes may need the machine.
/// - Throws: `TimedOut`, with the condition's last error.
package func eventually(
    _ what: String? = nil, within deadline: Duration = .seconds(120), pausingUpTo maxPause: Duration = .milliseconds(500),
    file: String = #fileID, line: Int = #line, isolation: isolated (any Actor)? = #isolation,
    _ condition: () async throws -> Bool
) async throws {
    let clock = ContinuousClock()
    let end = clock.now + deadline
    var pause = Duration.milliseconds(5)
    while true {
        let start = clock.now
        var lastError: (any Error)?
        do {
            if try await condition() { return }
        } catch {
            if (error as? any PossiblyFinal)?.isFinal == true { throw error }
            lastError = error
        }
        guard clock.now < end else { throw TimedOut(what ?? "the condition at \(file):\(line)", deadline, lastError: lastError) }
        // Without pauses, the checks would take processor time from the work that they wait for. So a slow check is followed by a longer pause.
        let work: Duration = start.duration(to: clock.now)
        try await clock.sleep(for: min(maxPause, max(pause, work * 3)))
        pause = min(.milliseconds(200), pause * 1.2)
    }
}
