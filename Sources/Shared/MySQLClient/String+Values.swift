extension String {
    /// A message of a server or of the undoing, up to the first value of a row or a statement. The status, the history, the log and hooks
    /// have readers who must not see rows or the hashes of passwords.
    ///
    ///     "Duplicate entry 'bob@example.com' for key 'email'".withoutValues  // "Duplicate entry …"
    package var withoutValues: String {
        let text = replacing(/'([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}:[\w:]+)'/) { $0.1 }.replacing("'ANONYMOUS'", with: "ANONYMOUS")
        // An apostrophe of English stands inside a word, or after the s of a plural.
        let start = /(?i)\w\w'[st] |\w\ws' |(["']|\b0x[0-9a-f]|=\s*[-+.\d]|\b(?:values?|in)\s*\(|\b(?:select|value)\s+[-\d])/
            .wordBoundaryKind(.simple).matchingSemantics(.unicodeScalar)
        guard let value = text.matches(of: start).lazy.compactMap(\.1).first else { return text }
        return String(text.unicodeScalars[..<value.startIndex]) + "…"
    }
}
