import BinlogInput
import Common

/// Masks the passwords of database accounts, and their hashes, in a statement.
///
///     CREATE USER 'u'@'%' IDENTIFIED WITH 'caching_sha2_password' AS '…'
///
/// Other statements stay as they are, including those on a column `password` of an application.
struct PasswordMask {
    /// After IDENTIFIED, a string after one of these words is a name or an option. All other strings are masked.
    private static let wordsBeforeNames: Set<String> = [
        "with", "via", "or", "for", "role", "issuer", "subject", "cipher", "comment", "attribute",
    ]
    private static let rowVerbs: Set<String> = ["insert", "replace", "update", "delete", "load", "select"]

    private let statement: [UInt8]
    /// Whether a table name without a database means a table of ``AccountTables/database``.
    private let isInAccountDatabase: Bool
    private var shown: [UInt8] = []
    /// The length of ``shown`` after the first mask; nil if nothing is masked.
    private var firstMaskEnd: Int?
    /// The last word or name in lower case; empty after a value. `=`, `(` and `.` do not end it.
    private var word: String = ""
    /// The token before the current one.
    private var previous: SQLToken.Kind = .end
    // A stored program has several statements. These values describe the current one.
    private var changesRows: Bool = false
    private var setsPassword: Bool = false
    private var namesAccountTable: Bool = false

    /// A statement with its secrets masked; nil if it has none.
    ///
    /// - Parameter statement: In UTF-8. It may be only the beginning of a statement.
    static func masked(_ statement: [UInt8], isInAccountDatabase: Bool) -> [UInt8]? {
        var mask = PasswordMask(statement: statement, isInAccountDatabase: isInAccountDatabase)
        mask.read()
        return mask.firstMaskEnd == nil ? nil : mask.shown
    }

    private init(statement: [UInt8], isInAccountDatabase: Bool) {
        (self.statement, self.isInAccountDatabase) = (statement, isInAccountDatabase)
    }

    private mutating func read() {
        var tokens = SQLTokenizer(statement, version: 999_999, at: 0, keepsOtherEscapes: false)
        var end = 0
        while let token = try? tokens.next() {
            // A comment may have a statement for another kind of server.
            let space = statement[end..<token.start]
            if Self.containsSecret(space) { mask(as: " /* \(Redaction.mark) */ ") } else { shown += space }
            guard token.kind != .end else { return }
            end = token.end
            if isSecret(token) {
                mask(as: "'\(Redaction.mark)'")
                // The end of a string depends on the session's sql_mode. If it is misread, the rest of the secret follows directly.
                guard end == statement.count || statement[end].isSQLSpace || ",);".utf8.contains(statement[end]) else { return cut() }
            } else {
                shown += statement[token.start..<token.end]
            }
            advance(past: token)
        }
        // A quote or a comment is not closed.
        let isSecret = setsPassword || namesAccountTable || followsSecretWord || Self.containsSecret(statement[end...])
        if isSecret { mask(as: " \(Redaction.mark)") }
        cut()
    }

    private mutating func mask(as text: String) {
        shown += text.utf8
        firstMaskEnd = firstMaskEnd ?? shown.count
    }

    /// Removes everything after the first mask.
    private mutating func cut() { shown.removeLast(shown.count - (firstMaskEnd ?? 0)) }

    private mutating func advance(past token: SQLToken) {
        defer { previous = token.kind }
        switch token.kind {
        case .word(let text, _), .quotedName(let text):
            // `_binary '…'`
            guard !text.hasPrefix("_") else { return }
            let last = exchange(&word, with: text.lowercased())
            if AccountTables.names.contains(word), previous == .symbol(.dot) ? last == AccountTables.database : isInAccountDatabase {
                namesAccountTable = namesAccountTable || changesRows
            }
            guard case .word = token.kind else { return }
            // These words also occur in a foreign key's ON DELETE, in CREATE OR REPLACE, and in the REPLACE of a current password.
            if Self.rowVerbs.contains(word), last != "on", last != "or", !setsPassword { changesRows = true }
            if last == "identified", ["by", "with", "via"].contains(word) { setsPassword = true }
            if last == "set", word == "password", !changesRows { setsPassword = true }
        case .symbol(.equal), .symbol(.openParenthesis), .symbol(.dot): break
        case .symbol(.semicolon): (word, changesRows, setsPassword, namesAccountTable) = ("", false, false, false)
        default: word = ""
        }
    }

    /// Whether the next value is the argument of PASSWORD(), or an option such as SOURCE_PASSWORD or CONNECTION.
    private var followsSecretWord: Bool {
        guard changesRows else { return word.hasSuffix("password") || word == "connection" }
        return previous == .symbol(.openParenthesis) && (word == "password" || word == "old_password")
    }

    private func isSecret(_ token: SQLToken) -> Bool {
        let text = statement[token.start..<token.end]
        switch token.kind {
        case .string(let value): if AccountTables.isHash(value.utf8) || !changesRows && Self.containsSecret(value.utf8) { return true }
        // `0x…` and `x'…'`
        case .integer, .unknown: guard text.count > 2, !text.allSatisfy(\.isASCIIDigit) else { return false }
        default: return false
        }
        // The user of `'user'@'host'`.
        guard statement.dropFirst(token.end).first != UInt8(ascii: "@") else { return false }
        return namesAccountTable || followsSecretWord || setsPassword && !Self.wordsBeforeNames.contains(word)
    }

    /// Whether a text has a password inside: a URL, the options of a storage engine such as Spider, or a statement for PREPARE.
    private static func containsSecret(_ bytes: some Collection<UInt8>) -> Bool {
        // A regular expression is slow, and nearly no text has one of these words.
        guard bytes.count > 4, SecretSearch.hasKeyword(Array(bytes).span.bytes) else { return false }
        return String(decoding: bytes, as: UTF8.self).lowercased().contains(
            #/://[^/\s:]{0,99}:\S{1,255}@|(?:password|pwd)(?:\s{0,9}=|[\s(]{1,9}['"])|identified\s+(?:by|with|via)\s[^'"]{0,99}['"]/#)
    }
}
