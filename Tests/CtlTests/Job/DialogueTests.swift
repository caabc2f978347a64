import ClusterAPI
import Common
import Synchronization
import Testing

@testable import Job

/// A user with prepared answers, and what was printed for that user.
final class ScriptedUser: Sendable {
    private let state: Mutex<(answers: [String]?, output: String, error: String)>

    /// - Parameter answers: nil if there is no terminal.
    init(answers: [String]?) { state = Mutex((answers?.reversed(), "", "")) }

    var output: String { state.withLock { $0.output } }
    var error: String { state.withLock { $0.error } }

    func dialogue(isDryRun: Bool = false, isConfirmed: Bool = false, isInBackground: Bool = false) -> Dialogue {
        let streams = Dialogue.Streams(
            output: { text in self.state.withLock { $0.output += text } }, error: { text in self.state.withLock { $0.error += text } },
            readLine: { self.state.withLock { $0.answers?.popLast() } }, hasTerminal: { self.state.withLock { $0.answers != nil } },
            isInBackground: { isInBackground })
        return Dialogue(tool: "tool", isDryRun: isDryRun, isConfirmed: isConfirmed, streams: streams)
    }
}

@Suite struct DialogueTests {
    private struct Removal: PlannedJob {
        var needsYes = true

        func propose(in dialogue: Dialogue) throws(ToolError) -> Bool { try dialogue.allows("Removes cdc", needsYes: needsYes) }
        func perform(in dialogue: Dialogue) -> String { "removed" }
    }

    @Test func `in the background, a job waits only for the questions that it always had`() async throws {
        let dialogue = ScriptedUser(answers: []).dialogue(isInBackground: true)
        #expect(try await Removal(needsYes: false).run(in: dialogue) == "removed")
        #expect(await #expect(throws: ToolError.self) { try await Removal().run(in: dialogue) }?.code == .failure)
        #expect(dialogue.operatorQuestion == nil)
    }

    @Test func `a job is done after a yes, and the question names the cluster`() async throws {
        let user = ScriptedUser(answers: [" Yes"])
        var dialogue = user.dialogue()
        dialogue.subject = "shop"
        #expect(try await Removal().run(in: dialogue) == "removed")
        #expect(user.error == "shop: Removes cdc. Continue? [y/N] ")
    }

    @Test(arguments: [["n"], [""], []] as [[String]])
    func `any other answer changes nothing`(answers: [String]) async {
        let dialogue = ScriptedUser(answers: answers).dialogue()
        await #expect(throws: ToolError(.failure, "nothing was changed")) { try await Removal().run(in: dialogue) }
    }

    @Test func `without a terminal, a job needs --yes unless it was released without a question`() async throws {
        let user = ScriptedUser(answers: nil)
        let error = await #expect(throws: ToolError.self) { try await Removal().run(in: user.dialogue()) }
        #expect(error?.code.exitCode == 64)
        #expect(try await Removal().run(in: user.dialogue(isConfirmed: true)) == "removed")
        #expect(try await Removal(needsYes: false).run(in: user.dialogue()) == "removed")
        #expect(user.error.isEmpty)
    }

    @Test func `a dry run only prints, also with --yes`() async throws {
        let user = ScriptedUser(answers: ["y"])
        var dialogue = user.dialogue(isDryRun: true, isConfirmed: true)
        #expect(try await Removal().run(in: dialogue) == nil)
        dialogue.encodeJSON = { value throws(ToolError) in try JSON.encode(value) }
        #expect(try await Removal().run(in: dialogue) == nil)
        #expect(user.output == "would do: Removes cdc\n{\"would_do\":\"Removes cdc\"}\n")
    }

    @Test func `--yes does not answer a question for an operator`() {
        let user = ScriptedUser(answers: ["y"])
        #expect(user.dialogue(isConfirmed: true).operatorQuestion == nil)
        #expect(user.dialogue().operatorQuestion?("Do you mean UTC?") == true)
    }

    @Test func `a question is repeated until its answer is understood`() {
        let user = ScriptedUser(answers: ["one", "2"])
        let answer = user.dialogue().ask("Which? ", help: "Type a number.") { Int($0) }
        #expect(answer == 2)
        #expect(user.error == "Which? Type a number.\nWhich? ")
    }

    @Test func `a wait pauses only before its deadline`() async {
        #expect(await Deadline(after: .seconds(3600), pollingEvery: .zero).pause())
        #expect(await !Deadline(after: .zero, pollingEvery: .seconds(3600)).pause())
    }
}
