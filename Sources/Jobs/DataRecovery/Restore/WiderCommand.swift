import Common
import Terminal

/// The running command with more tables, as a line for the shell.
enum WiderCommand {
    /// - Parameters:
    ///   - arguments: those of this command, without the program's name.
    ///   - gtid: replaces the recovery point, which may be a relative time; nil keeps it.
    /// - Returns: a line without passwords.
    static func text(_ arguments: [String], adding names: [TableName], before gtid: GTID? = nil) -> String {
        let end = arguments.firstIndex(of: "--") ?? arguments.endIndex
        let replaced = gtid == nil ? [] : ["--before", "--until"]
        let kept = zip([""] + arguments, arguments[..<end]).filter { previous, word in
            !replaced.contains { previous == $0 || word == $0 || word.hasPrefix($0 + "=") }
        }
        var words: [String] = ["kingbus-ctl"] + kept.map(\.1)
        if let gtid { words += ["--before", "\(gtid)"] }
        words += arguments[end...]
        words += names.map { TableSelection.text(of: [$0]) }
        return words.map { ShellText.word(UsageText.ofProcess.withoutPasswords($0)) }.joined(separator: " ")
    }
}
