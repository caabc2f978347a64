import Job

/// An answer to "Undo which?".
enum ChoiceAnswer: Equatable {
    case nothing, all
    /// Places in the list, from 0.
    case lines(Set<Int>)

    /// Parses `1`, `1 3`, `1-3,5`, `all`, or nothing. Nil if the text is something else, or names a line that the list does not have.
    init?(_ text: String, lineCount: Int) {
        let words = text.lowercased().split { $0.isWhitespace || $0 == "," }
        if words == ["all"] {
            self = .all
        } else if words.isEmpty || words.count == 1 && ["n", "no", "none", "q"].contains(words[0]) {
            self = .nothing
        } else {
            var indices: Set<Int> = []
            for word in words {
                let ends = word.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false).map { Int($0) ?? 0 }
                guard let first = ends.first, let last = ends.last, 1 <= first, first <= last, last <= lineCount else { return nil }
                indices.formUnion(first - 1..<last)
            }
            self = .lines(indices)
        }
    }

    /// Asks until the answer is valid. The end of the input means ``nothing``.
    static func ask(lineCount: Int, in dialogue: Dialogue) -> ChoiceAnswer {
        let question = "Undo which? [\(lineCount == 1 ? "1" : "1-\(lineCount)"), all, none] "
        return dialogue.ask(question, help: "Enter line numbers, such as 1 or 1-3,5.") { ChoiceAnswer($0, lineCount: lineCount) }
            ?? .nothing
    }
}
