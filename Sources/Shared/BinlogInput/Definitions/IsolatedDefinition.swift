import Common

/// A CREATE TABLE, ALTER TABLE or CREATE DATABASE that concerns only the table or database at its beginning.
///
/// A migration of thousands of databases has mostly such statements, and parsing one takes many times as long as this scan. The scan does
/// not know strings and comments, so it may reject a statement needlessly. The caller then parses it.
package struct IsolatedDefinition {
    /// The words with which a statement may involve another table, or change a constraint. TABLE is one if it occurs again.
    private static let linkingWords = [
        "constraint", "exchange", "foreign", "like", "references", "rename", "select", "table", "union", "values",
    ].map { $0.utf8.reduce(Word(), Word.appending) }

    /// The table is empty for a database.
    package let name: TableName
    /// Whether it is a CREATE TABLE without IF NOT EXISTS.
    package let createsTable: Bool

    /// Returns nil for other statements.
    ///
    /// - Parameters:
    ///   - query: A statement whose default database has its new name.
    ///   - rewrite: The new names of the databases in its text.
    package init?(_ query: borrowing QueryEvent, _ rewrite: DatabaseRewrite) {
        let text = query.query
        var at = 0
        let isCreation = Self.skip("create", in: text, &at)
        guard isCreation || Self.skip("alter", in: text, &at), query.isComplete, query.errorCode == 0 else { return nil }
        let isTable = Self.skip("table", in: text, &at)
        guard isTable || isCreation && Self.skip("database", in: text, &at) else { return nil }
        let mayExist = Self.skip("if", in: text, &at)
        guard !mayExist || Self.skip("not", in: text, &at) && Self.skip("exists", in: text, &at),
            let first = Self.takeName(in: text, &at)
        else { return nil }
        var database: String { rewrite.isEmpty ? first : rewrite.newName(of: first) ?? first }
        if !isTable {
            name = TableName(database: database, table: "")
        } else if at < text.byteCount, text.byte(at: at) == UInt8(ascii: ".") {
            at += 1
            guard let second = Self.takeName(in: text, &at) else { return nil }
            name = TableName(database: database, table: second)
        } else {
            name = TableName(database: query.database.string, table: first)
        }
        guard Self.isEndOfName(in: text, at), !Self.hasLinkingWord(text.extracting(droppingFirst: at)) else { return nil }
        createsTable = isCreation && isTable && !mayExist
    }

    /// Whether `--database` and `--table` may select its table, or a table of its database.
    package func mayBeSelected(by rows: RowFilter) -> Bool { rows.mayInclude(database: name.database, table: name.table) }

    // MARK: - Text

    /// The last letters of a word, without their case.
    private struct Word: Equatable {
        private var letters: UInt64 = 0

        var isEmpty: Bool { letters == 0 }

        static func appending(_ word: Word, _ letter: UInt8) -> Word { Word(letters: word.letters << 5 | UInt64(letter & 0x1f)) }
    }

    private static func isLetter(_ byte: UInt8) -> Bool { (byte | 0x20) &- UInt8(ascii: "a") < 26 || byte == UInt8(ascii: "_") }

    /// Moves past a keyword and the spaces after it, if they follow.
    private static func skip(_ keyword: StaticString, in text: RawSpan, _ at: inout Int) -> Bool {
        let end = at + keyword.utf8CodeUnitCount
        guard end < text.byteCount, text.byte(at: end).isSQLSpace else { return false }
        for offset in at..<end where text.byte(at: offset) | 0x20 != keyword.utf8Start[offset - at] { return false }
        at = end
        while at < text.byteCount, text.byte(at: at).isSQLSpace { at += 1 }
        return true
    }

    /// Reads a name whose bytes mean the same in all character sets.
    private static func takeName(in text: RawSpan, _ at: inout Int) -> String? {
        let backtick = UInt8(ascii: "`")
        let isQuoted = at < text.byteCount && text.byte(at: at) == backtick
        let start = isQuoted ? at + 1 : at
        var end = start
        while end < text.byteCount, case let byte = text.byte(at: end),
            isLetter(byte) || byte &- UInt8(ascii: "0") < 10 || isQuoted && byte == UInt8(ascii: "-")
        {
            end += 1
        }
        guard end > start, !isQuoted || end < text.byteCount && text.byte(at: end) == backtick else { return nil }
        at = isQuoted ? end + 1 : end
        return text.extracting(start..<end).string
    }

    /// Whether a name cannot continue, as it does in `shop . orders` or after a comment.
    private static func isEndOfName(in text: RawSpan, _ end: Int) -> Bool {
        var at = end
        while at < text.byteCount, text.byte(at: at).isSQLSpace { at += 1 }
        return at == text.byteCount || text.byte(at: at) == UInt8(ascii: "(") || at > end && isLetter(text.byte(at: at))
    }

    /// Digits separate words, because a keyword may follow the number of a version comment without a space.
    private static func hasLinkingWord(_ text: RawSpan) -> Bool {
        let linkingWords = linkingWords
        var word = Word()
        for at in 0..<text.byteCount {
            let byte = text.byte(at: at)
            if isLetter(byte) {
                word = Word.appending(word, byte)
            } else if !word.isEmpty, linkingWords.contains(exchange(&word, with: Word())) {
                return true
            }
        }
        return linkingWords.contains(word)
    }
}
