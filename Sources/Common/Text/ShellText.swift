/// Words of a command that a user pastes into a POSIX shell.
package enum ShellText {
    /// The text as one word. It has quotes unless it is plain, as `shop.items`, `mysql://kingbus@db1:3306` and `--limit=5` are.
    package static func word(_ text: String) -> String {
        let isOption = text.utf8.starts(with: "--".utf8)
        let isPlain = text.utf8.allSatisfy { byte in
            switch Unicode.Scalar(byte) {
            case "a"..."z", "A"..."Z", "0"..."9", "@", "%", "+", ":", ",", ".", "/", "_", "-": true
            // In another word, a shell may take it for an assignment.
            case "=": isOption
            default: false
            }
        }
        return isPlain && !text.isEmpty ? text : "'\(text.escaping(["'": "'\\''"]))'"
    }
}
