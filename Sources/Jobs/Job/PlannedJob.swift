import Common

/// A job whose plan is made. Each job that changes something has the same five steps:
///
/// 1. **Plan.** The initializer asks the servers, refuses what cannot work, and changes nothing.
/// 2. **Print** and 3. **ask**, in ``propose(in:)``.
/// 4. **Do**, in ``perform(in:)``.
/// 5. **Continue.** After an interruption, the user repeats the command. So the plan begins at the state that it finds.
package protocol PlannedJob {
    associatedtype Outcome

    /// Prints the plan, and asks whether to go on. It changes nothing.
    ///
    /// - Returns: false after a dry run, or if there is nothing to do.
    /// - Throws: if the user declines, or cannot be asked.
    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool

    /// Makes the changes.
    func perform(in dialogue: Dialogue) async throws(ToolError) -> Outcome
}

extension PlannedJob {
    /// Prints the plan, asks, and makes the changes. A dry run never makes them.
    ///
    /// - Returns: nil if nothing was done.
    @discardableResult
    package func run(in dialogue: Dialogue) async throws(ToolError) -> Outcome? {
        guard try propose(in: dialogue), !dialogue.isDryRun else { return nil }
        return try await perform(in: dialogue)
    }
}
