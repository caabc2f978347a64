import ArgumentParser
import ClusterAPI
import Common
import Synchronization
import Terminal

/// Options of commands that interrupt or remove something.
struct Confirmation: ParsableArguments {
    /// The name of the cluster that this process speaks to, for its questions; nil if it has none.
    static let cluster = Mutex<String?>(nil)

    @Flag(help: "Print what the command would do, and change nothing.")
    var dryRun = false

    @Flag(help: "Do not ask for confirmation. Required if there is no terminal.")
    var yes = false

    /// Whether to go on. With `--dry-run`, this prints the change instead.
    ///
    /// - Parameters:
    ///   - change: what the command is about to do, as a sentence without a full stop.
    ///   - format: the value of `--output`.
    func allows(_ change: String, _ format: ConnectionOptions.OutputFormat = .table) throws(ClusterError) -> Bool {
        if dryRun {
            switch format {
            case .json: Terminal.write(try JSON.encode(["would_do": change]) + [UInt8(ascii: "\n")])
            case .table: Terminal.write(Array("would do: \(change)\n".utf8))
            }
            return false
        }
        if yes { return true }
        guard Terminal.canAsk else {
            throw ClusterError(
                .usage, "without a terminal this needs --yes: \(change)", hint: "--dry-run prints what would be done, and changes nothing")
        }
        try Self.ask(change)
        return true
    }

    /// Prints a list of changes on stderr, and decides whether to go on. With `--dry-run`, it prints the list on stdout instead.
    ///
    /// - Parameters:
    ///   - changes: each as a line.
    ///   - needsYes: false for what a released command did without a question. It asks only on a terminal.
    func allows(
        _ changes: [String], warnings: [String], needsYes: Bool = true, _ format: ConnectionOptions.OutputFormat
    ) throws(ClusterError) -> Bool {
        let text = (changes + warnings.map { "warning: \($0)" }).map { $0.onOneLine + "\n" }.joined()
        if dryRun {
            switch format {
            case .json: Terminal.write(try JSON.encode(["would_do": changes, "warnings": warnings]) + [UInt8(ascii: "\n")])
            case .table: Terminal.write(Array(((changes.isEmpty ? "nothing would change\n" : "") + text).utf8))
            }
            return false
        }
        guard yes || changes.isEmpty || Terminal.canAsk || !needsYes else {
            throw ClusterError(
                .usage, "without a terminal this needs --yes: \(changes.joined(separator: "; "))",
                hint: "--dry-run prints what would be done, and changes nothing")
        }
        // With --output json, stderr has only the error.
        if format == .table || Terminal.canAsk { writeToStandardError(text) }
        if !yes, !changes.isEmpty, Terminal.canAsk { try Self.ask("Makes \(changes.count == 1 ? "this change" : "these changes")") }
        return true
    }

    /// Prints a sentence, and asks on the terminal whether to go on.
    ///
    /// - Throws: unless the answer is yes.
    static func ask(_ sentence: String) throws(ClusterError) {
        let answer = Terminal.ask("\(cluster.withLock { $0.map { "\($0): " } } ?? "")\(sentence). Continue? [y/N] ") ?? ""
        guard ["y", "yes"].contains(answer.lowercased()) else { throw ClusterError(.failure, "nothing was changed") }
    }
}

/// `--yes` for a command that removes something without asking, so that scripts can give it to all such commands.
struct NoConfirmation: ParsableArguments {
    @Flag(help: "Has no effect: this command does not ask for confirmation.")
    var yes = false
}
