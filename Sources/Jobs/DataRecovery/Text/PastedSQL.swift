import Common

/// Statements that a user copies from the terminal into the program mysql.
enum PastedSQL {
    /// With the locale C, mysql takes its input for latin1. It would silently store other characters in a trigger.
    static let characterSet: String = "SET NAMES utf8mb4;"

    /// Indented lines without control characters. They begin with ``characterSet`` if they need it.
    ///
    /// - Parameter statements: each with its delimiter.
    static func text(of statements: [String]) -> String {
        let needsCharacterSet = statements.contains { $0 == characterSet || !$0.unicodeScalars.allSatisfy(\.isASCII) }
        let all = (needsCharacterSet ? [characterSet] : []) + statements.filter { $0 != characterSet }
        // A routine that was written on Windows has these line ends. mysql changes them in the same way.
        let text = all.map { "  \($0)\n" }.joined().replacingBytes(of: "\r\n", with: "\n")
        let shown = TerminalText.lines(text)
        return shown == text ? shown : "  -- Do not run this: a ? stands for a control character. Use --output json.\n" + shown
    }
}
