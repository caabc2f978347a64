import Foundation
import Testing

/// An incident leads a reader into these modules, so their names and comments must have the words of the manual; see CONTRIBUTING.md.
@Suite struct VocabularyTests {
    private static let modules = ["NodeConsensus", "NodeFailover", "NodeStatus", "NodeUpstream"]

    /// Names in backticks do not count, because stored and public names keep their spelling.
    private func dialect(in text: String) -> [String] {
        let words = /\b(questions?|answer\w*|persons?|people|folders?|machines?|authority|surplus|undoing|majority|whoever|holes?)\b/
            .wordBoundaryKind(.simple)
        let phrases = /way back|stands still|signs? of life/
        let comments = text.matches(of: /(?:^|\s)\/\/.*/).map { $0.output.replacing(/`+[^`]*`+|state machine/, with: "").lowercased() }
        return comments.flatMap { $0.matches(of: words).map { String($0.0) } + $0.matches(of: phrases).map { String($0.0) } }
            + text.matches(of: /func (?:take|note|look)(?:[A-Z]\w*)?\b/).map { String($0.0) }
    }

    @Test(arguments: modules) func `comments and functions have the words of the manual`(module: String) throws {
        let directory = "Sources/Node/\(module)"
        let paths = try FileManager.default.subpathsOfDirectory(atPath: Checkout.root.appending(path: directory).path)
        #expect(paths.count > 20)
        for path in paths where path.hasSuffix(".swift") {
            #expect(dialect(in: try Checkout.text(of: "\(directory)/\(path)")) == [], "in \(path)")
        }
    }

    @Test func `the check finds a word in a comment and a function, and ignores a name in backticks`() {
        let text = "/// A person reads ``Server/surplus``.\nfunc takeAnswer() {}  // The way back.\nfunc takeover() { answer() }"
        #expect(dialect(in: text) == ["person", "way back", "func takeAnswer"])
    }
}
