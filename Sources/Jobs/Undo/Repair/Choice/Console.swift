import Glibc
import Terminal

/// Prints lines for the user, and asks questions.
enum Console {
    /// An answer to "Undo which?".
    enum Answer: Equatable {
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
    }

    /// Whether a person sees a question and can answer it. A job in the background would be stopped when it reads.
    static var isInteractive: Bool {
        isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 && [-1, getpgrp()].contains(tcgetpgrp(STDIN_FILENO))
    }

    /// Writes lines to stdout at once, because the process may be killed later.
    static func show(_ lines: [String]) {
        TerminalLine.clear()
        for line in lines { print(line) }
        fflush(nil)
    }

    /// Asks until the answer is valid. The end of the input means none.
    static func askForLines(of count: Int) -> Answer {
        while let text = ask("Undo which? [\(count == 1 ? "1" : "1-\(count)"), all, none] ") {
            if let answer = Answer(text, lineCount: count) { return answer }
            writeToStandardError("Type numbers of the list, such as 1 or 1-3,5.\n")
        }
        return .nothing
    }

    /// Whether the user answers yes.
    static func confirms() -> Bool { ["y", "yes"].contains(ask("Go on? [y/N] ")?.lowercased().filter { !$0.isWhitespace }) }

    private static func ask(_ question: String) -> String? {
        writeToStandardError(question)
        let answer = readLine()
        if answer == nil { writeToStandardError("\n") }
        return answer
    }
}
