extension TableStatement {
    /// The settings of a session that determine how the text of its statements is read.
    struct Session: Hashable, Sendable {
        /// The default database.
        var database = ""
        /// The character set of the text.
        var charset = Charset.utf8mb4
        /// The bits of sql_mode.
        var sqlMode: UInt64 = 0
        /// The id of the connection. Its temporary tables hide other tables with the same names from its statements.
        var threadID: UInt32 = 0
        var isMariaDB = false
        var clock = StatementClock()
    }
}

extension TableStatement.Session {
    /// Bits of sql_mode: `MODE_…` in MySQL's `system_variables.h` and MariaDB's `sql_class.h`.
    private enum SQLMode {
        static let realAsFloat: UInt64 = 1 << 0
        static let ansiQuotes: UInt64 = 1 << 2
        static let oracle: UInt64 = 1 << 9
        static let noBackslashEscapes: UInt64 = 1 << 20
    }

    /// `OPTION_EXPLICIT_DEF_TIMESTAMP` in MariaDB's `sql_priv.h`.
    private static let explicitDefaultsOption: UInt32 = 1 << 24

    /// The session of a QUERY event.
    init(_ query: borrowing QueryEvent, isMariaDB: Bool) {
        self.init(database: query.database.string, threadID: query.threadID, isMariaDB: isMariaDB)
        clock.seconds = query.timestamp
        guard let state = try? QueryStatusVariables(decoding: query.statusVariables) else { return }
        charset = state.charset.map { Charset(collation: UInt64($0.client)) } ?? .unknown
        sqlMode = state.sqlMode ?? 0
        clock.microseconds = state.microseconds
        clock.timeZone = state.timeZone?.string
        clock.hasExplicitDefaults =
            isMariaDB ? (state.options?.rawValue ?? 0) & Self.explicitDefaultsOption != 0 : state.explicitDefaultsForTimestamp == true
    }

    var mode: SQLTokenizer.Mode {
        SQLTokenizer.Mode(
            quotesNames: sqlMode & SQLMode.ansiQuotes != 0, hasEscapes: sqlMode & SQLMode.noBackslashEscapes == 0, isMariaDB: isMariaDB)
    }

    /// Whether REAL is another name of FLOAT.
    var readsRealAsFloat: Bool { sqlMode & SQLMode.realAsFloat != 0 }

    /// Whether names of types have the meaning that they have in Oracle.
    var isOracle: Bool { isMariaDB && sqlMode & SQLMode.oracle != 0 }

    /// A statement's text in UTF-8.
    func utf8(_ text: RawSpan) -> [UInt8] {
        if charset.isASCIISuperset, text.withUnsafeBytes(isASCII) { return text.array }
        var sink = ByteSink(capacity: text.byteCount)
        var decoder = StatementDecoder()
        decoder.append(text, in: charset, to: &sink)
        return sink.bytes.array
    }
}
