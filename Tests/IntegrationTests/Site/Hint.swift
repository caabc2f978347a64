import Foundation

/// The steps that the message and the hint of an alert or a refusal ask for, one in each sentence.
///
///     Hint("db2 does not apply", "Run on db2: START REPLICA.").steps  // [.sql("START REPLICA", on: .named("db2"))]
struct Hint: Hashable, Sendable {
    enum Server: Hashable, Sendable {
        case named(String)
        case primary
        /// The server that the refused command has named.
        case there
    }

    enum Step: Hashable, Sendable {
        case sql(String, on: Server)
        /// Changes the my.cnf, and restarts the server. A line is `NAME=VALUE` or `NAME`.
        case configure(Server, writing: [String] = [], removing: [String] = [])
        /// What follows `kingbus-ctl`, as it is printed.
        case control(String)
        case start(Server)
        /// Ends it with SIGKILL, and starts it.
        case kill(Server)
        case copy(to: Server)
        case copyToReplicas
    }

    /// In the order in which to do them.
    private(set) var steps: [Step] = []
    /// The steps of sentences that offer a choice: most begin with "If", "Or", "To" or "Continue".
    private(set) var alternatives: [Step] = []

    /// The beginnings of the sentences with "To" that offer a way out of the alert.
    private static let purposes = ["To re-clone ", "To keep the server, ", "To keep the changes ", "To end it sooner, "]
    /// The beginnings of sentences whose command does not end the alert, or needs a decision that the hint does not make.
    private static let remarks = [
        "If the command was interrupted", "If the primary fails before", "If it should be the primary", "If it is meant to be the primary",
        "If it is now the primary", "Run kingbus-ctl status", "run kingbus-ctl archive verify;",
        "run on the primary: SET GLOBAL rpl_semi_sync_source_enabled = OFF",
    ]

    init(_ message: String, _ hint: String) {
        for sentence in Self.sentences(message) + Self.sentences(hint) where !Self.remarks.contains(where: { sentence.hasPrefix($0) }) {
            if let match = sentence.wholeMatch(of: /The command kingbus-ctl (.+ --clone) replaces .*/) {
                alternatives.append(.control(String(match.1)))
            } else if (["If ", "Or "] + Self.purposes).contains(where: { sentence.hasPrefix($0) }) {
                let starts = [sentence.index(sentence.startIndex, offsetBy: 3)] + sentence.ranges(of: ", ").map(\.upperBound)
                if let step = starts.lazy.compactMap({ Self.step(sentence[$0...]) }).first { alternatives.append(step) }
            } else if let step = Self.step(sentence) {
                // The reason of a held server may name the command that the hint always names.
                if sentence.hasPrefix("When this is resolved, "), steps.contains(step) { continue }
                if sentence.hasPrefix("Continue ") || sentence.hasPrefix("Go on ") { alternatives.append(step) } else { steps.append(step) }
            }
        }
    }

    /// Without their full stops.
    private static func sentences(_ text: String) -> [Substring] {
        (text.hasSuffix(".") ? text.dropLast() : text[...]).split(separator: /\. (?=[A-Z])/)
    }

    private static func step(_ sentence: Substring) -> Step? {
        if let match = sentence.wholeMatch(of: /(?:Otherwise r|[Rr])un on (the primary|that server|\S+): (.+)/) {
            return .sql(String(match.2), on: server(match.1))
        }
        let leads = /(?:Otherwise r|Then r|[Rr])un(?: it again:)?|(?:[Pp]romote another server|Continue|End maintenance|Point it .+) with/
        if let match = sentence.wholeMatch(of: /(.+?) kingbus-ctl (.+)/), match.1.wholeMatch(of: leads) != nil { return control(match.2) }
        if let match = sentence.wholeMatch(of: /When this is resolved, run kingbus-ctl (.+)/) { return control(match.1) }
        if let match = sentence.wholeMatch(of: /Make another server the primary with kingbus-ctl (.+) \(or .+\)/) {
            return control(match.1)
        }
        if let match = sentence.wholeMatch(of: /[Aa]dd (.+) to (?:its my\.cnf|the my\.cnf of (\S+)), and restart the server/) {
            return .configure(server(match.2 ?? "it"), writing: list(match.1))
        }
        if let match = sentence.wholeMatch(of: /[Rr]emove (.+) from (?:its my\.cnf|the my\.cnf of (\S+)), and restart (?:the server|it)/) {
            return .configure(server(match.2 ?? "it"), removing: list(match.1))
        }
        if let match = sentence.wholeMatch(of: /[Ss]tart (\S+) again/) { return .start(server(match.1)) }
        if let match = sentence.wholeMatch(of: /kill (\S+) with SIGKILL and restart it/) { return .kill(server(match.1)) }
        if sentence == "Re-clone each replica with servers add --clone --from-primary" { return .copyToReplicas }
        let copy =
            /[Rr]e-clone (the server|this server|\S+)(?:: it needs a new copy .+| from another server| from the primary.*| with --clone)/
        if let match = sentence.wholeMatch(of: copy) { return .copy(to: server(match.1)) }
        return nil
    }

    private static func control(_ words: Substring) -> Step { .control(String(words).replacing(", or register it", with: "")) }

    private static func server(_ words: Substring) -> Server {
        if ["it", "the server", "this server", "that server"].contains(String(words)) { return .there }
        return words == "the primary" ? .primary : .named(String(words))
    }

    private static func list(_ words: Substring) -> [String] { words.split(separator: #/,? and |, /#).map(String.init) }
}
