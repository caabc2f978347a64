import BinlogInput
import Common

/// Converts text that clients sent to UTF-8, and masks the secrets in it.
struct ClientText: ~Copyable {
    /// For text whose event does not name a character set, such as the statement of rows.
    var charset = Charset.unknown
    var decoder = StatementDecoder()
    private var head = ByteSink(capacity: 1 << 10)
    /// How many bytes of a text are converted to show its beginning.
    private static let maxHeadBytes = 4096
    /// Memory that is kept for the next text.
    private static let keptBytes = 1 << 20
    /// Whether texts are printed whole, and not only their beginnings.
    var showsWhole = false
    /// Whether `--redact` masks the values in statements.
    var masksValues: Bool = false
    /// The name of ``AccountTables/database`` after `--rewrite-db`.
    var accountDatabase: [UInt8] = Array(AccountTables.database.utf8)
    /// Whether the default database of the current statement is that of ``AccountTables``.
    var isInAccountDatabase: Bool = false

    /// The session state from which a character set was last read, and that character set. Successive statements often have the same state,
    /// and it is then not read again.
    private var state = ByteSink(capacity: 256)
    private var stateCharset = Charset.unknown

    /// The character set of a statement's text; ``Charset/unknown`` if the event does not name it.
    mutating func charset(of query: borrowing QueryEvent) -> Charset {
        if query.statusVariables.isEqual(to: state.bytes) { return stateCharset }
        state.removeAll()
        state.append(query.statusVariables)
        stateCharset = query.clientCharset
        return stateCharset
    }

    /// Begins a statement with this default database.
    mutating func enter(database: RawSpan) { isInAccountDatabase = database.isEqual(to: accountDatabase.span.bytes) }

    /// Appends a whole statement in UTF-8, without its secrets.
    ///
    /// - Returns: false if it has bytes that are not characters, and these may be shown.
    @discardableResult
    mutating func append(converting text: RawSpan, from charset: Charset, to bytes: inout ByteSink) -> Bool {
        guard let masked = masked(text, in: charset) else { return decoder.append(text, in: charset, to: &bytes) }
        bytes.append(contentsOf: masked)
        return true
    }

    /// As ``append(converting:from:to:)``, as a string of JSON.
    mutating func append(jsonString text: RawSpan, from charset: Charset, to bytes: inout ByteSink) -> Bool {
        guard let masked = masked(text, in: charset) else { return decoder.append(jsonString: text, in: charset, to: &bytes) }
        bytes.append(jsonString: masked.span.bytes)
        return true
    }

    /// A statement in UTF-8 without its secrets; nil if it can be shown as it is.
    private mutating func masked(_ text: RawSpan, in charset: Charset) -> [UInt8]? {
        let mayHaveSecret = isInAccountDatabase || SecretSearch.mayHaveSecret(text)
        guard masksValues || mayHaveSecret else { return nil }
        var converted = ByteSink(capacity: text.byteCount + 1)
        decoder.append(text, in: charset, to: &converted)
        let statement = converted.bytes.array
        let masked = mayHaveSecret ? PasswordMask.masked(statement, isInAccountDatabase: isInAccountDatabase) : nil
        return masksValues ? StatementValues.removed(from: masked ?? statement) : masked
    }

    /// Appends a text, or its beginning, on one line.
    ///
    /// - Parameter charset: nil for the default, ``charset``.
    mutating func append(statement text: RawSpan, in charset: Charset? = nil, to bytes: inout ByteSink) {
        let charset = charset ?? self.charset
        // Most statements are a BEGIN.
        if charset.isASCIISuperset, text.isWord { return bytes.append(text) }
        let showsWhole = showsWhole || text.changesPrivileges
        let count = showsWhole ? text.byteCount : min(text.byteCount, Self.maxHeadBytes)
        head.removeAll(keeping: Self.keptBytes)
        if let masked = masked(text.extracting(0..<count), in: charset) {
            head.append(contentsOf: masked)
        } else {
            decoder.append(text.extracting(0..<count), in: charset, to: &head)
        }
        if showsWhole { return bytes.append(whole: head.bytes) }
        bytes.append(excerpt: head.bytes, isTruncated: count < text.byteCount)
    }
}

extension RawSpan {
    /// Whether it is a GRANT or REVOKE. Its recipient is at its end, so it is never cut.
    var changesPrivileges: Bool {
        guard byteCount > 0, byte(at: 0) & 0xdf == UInt8(ascii: "G") || byte(at: 0) & 0xdf == UInt8(ascii: "R") else { return false }
        return ["GRANT", "REVOKE"].contains(StatementWords(self).first)
    }

    /// Whether the text is a short word in capital letters, which can be printed without any conversion.
    fileprivate var isWord: Bool {
        guard byteCount <= 8 else { return false }
        for index in 0..<byteCount where !(UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte(at: index)) { return false }
        return true
    }
}
