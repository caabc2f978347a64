import Common

/// Statements that a user copies from the terminal into the program mysql.
enum PastedSQL {
    /// With the locale C, mysql takes its input for latin1. It would silently store other characters in a trigger.
    static let characterSet: String = "SET NAMES utf8mb4;"

    /// Gives each statement its delimiter.
    ///
    /// - Parameter statements: one that begins with `--` is a comment.
    static func delimited(_ statements: [String]) -> [String] {
        statements.flatMap { text in
            guard !text.hasPrefix("--") else { return [text.onOneLine] }
            // A trigger keeps its semicolon if it was sent with other statements. That would merge with the delimiter.
            let statement = String(text.reversed().drop { $0 == ";" || $0.isWhitespace }.reversed())
            guard statement.utf8.contains(UInt8(ascii: ";")) else { return [statement + ";"] }
            let delimiter = sequence(first: ";;") { $0 + ";" }.first { !statement.contains($0) } ?? ""
            return ["DELIMITER \(delimiter)", statement + delimiter, "DELIMITER ;"]
        }
    }

    /// Indented lines without control characters. They begin with ``characterSet`` if they need it.
    ///
    /// - Parameter statements: each with its delimiter.
    static func text(of statements: [String]) -> String {
        let needsCharacterSet = statements.contains { $0 == characterSet || !$0.unicodeScalars.allSatisfy(\.isASCII) }
        let all = (needsCharacterSet ? [characterSet] : []) + statements.filter { $0 != characterSet }
        // A routine that was written on Windows has these line ends. mysql changes them in the same way.
        let text = all.map { "  \(indenting($0.replacingBytes(of: "\r\n", with: "\n")))\n" }.joined()
        let shown = TerminalText.lines(text)
        return shown == text ? shown : "  -- Do not run this: control characters were replaced with ?. Use --output json.\n" + shown
    }

    /// Indents the later lines of a statement. Inside a string, spaces would change the value, so its line ends are escaped.
    private static func indenting(_ statement: String) -> String {
        let bytes = Array(statement.utf8)
        var (reader, result, done) = (SQLReader(bytes), "", 0)
        func append(upTo end: Int, lineEnd: String) {
            result += String(decoding: bytes[done..<end], as: UTF8.self).replacingBytes(of: "\n", with: lineEnd)
            done = end
        }
        while !reader.isAtEnd {
            if case .string = reader.kind {
                append(upTo: reader.range.lowerBound, lineEnd: "\n  ")
                append(upTo: reader.range.upperBound, lineEnd: "\\n")
            }
            reader.advance()
        }
        append(upTo: bytes.count, lineEnd: "\n  ")
        return result
    }
}
