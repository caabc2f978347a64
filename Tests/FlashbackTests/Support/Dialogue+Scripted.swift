import Terminal

@testable import Job

extension Dialogue {
    /// A dialogue that prints nothing.
    ///
    /// - Parameter answer: What the user types after each question; nil if there is no terminal.
    static func scripted(answer: String? = nil, isDryRun: Bool = false, isConfirmed: Bool = false) -> Dialogue {
        let streams = Streams(output: { _ in }, error: { _ in }, readLine: { answer }, hasTerminal: { answer != nil })
        return Dialogue(tool: "flashback", logLevel: .error, isDryRun: isDryRun, isConfirmed: isConfirmed, streams: streams)
    }
}
