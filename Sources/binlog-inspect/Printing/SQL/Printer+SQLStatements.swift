import BinlogInput
import Common

extension Printer {
    /// Prints a statement that is logged as text, or its effect on the transaction.
    mutating func printSQLStatement(_ query: borrowing QueryEvent, _ header: EventHeader, _ place: Place?) throws(CodecError) {
        if query.query.spells("BEGIN") { return open(RedoScript.begin, place) }
        let words = StatementWords(query.query)
        guard let kind = ChangeKind(words) else { return printControl(query, words, place) }
        guard place != nil else { return }
        defer { pending.removeAll() }
        guard isWanted(query, kind) else { return try checkOmitted(query, kind) }
        guard !isEnough, try changesSelectedDatabases(query) else { return }
        let state = try QueryStatusVariables(decoding: query.statusVariables)
        if let name = options.rewrite.misspeltRule(for: query.database.string) { throw Self.stop(atRule: name, query.database.string) }
        beginSQL()
        if let name = options.rewrite.oldName(in: query) {
            throw CodecError(
                .unsupported, at: 0,
                "a statement refers to the database `\(name)` in its text, which --rewrite-db does not change; skip its transaction with "
                    + "--exclude-gtid, or all statements with --type insert,update,delete")
        }
        if options.rows.exclusion(of: query, options.rewrite) == .some {
            throw CodecError(
                .unsupported, at: 0,
                "a statement may change both objects that --exclude-table or --exclude-database excludes and other objects; "
                    + "skip its transaction with --exclude-gtid, or all statements with --type insert,update,delete")
        }
        if let alter = state.alter, !alter.flags.isDisjoint(with: [.startAlter, .rollbackAlter]) {
            return sink.append("# the start or rollback of a two-phase ALTER TABLE: only its commit has an effect\n")
        }
        lines += 1
        if kind == .ddl { triggerMarks.addDefinition() }
        if query.errorCode != 0 {
            sink.append("# failed with error ")
            sink.append(decimal: query.errorCode)
            sink.append(" on the originating server\n")
        }
        try enterState(of: query, header)
        sink.append("SET TIMESTAMP=")
        sink.append(decimal: header.timestamp)
        if let microseconds = state.microseconds {
            sink.append(UInt8(ascii: "."))
            sink.append(zeroPadded: microseconds % 1_000_000, width: 6)
        }
        sink.append(";\n")
        sink.append(pending)
        try append(statement: query.query)
        // CREATE TABLE ends the open transaction, but the rows of the new table belong to the same transaction. So the script begins
        // another one.
        if transaction.counts.isOpen, words[0] == "CREATE", words[1] == "TABLE" || words[1] == "OR" { sink.append("BEGIN;\n") }
    }

    /// Takes BEGIN, COMMIT, SAVEPOINT and similar statements.
    private mutating func printControl(_ query: borrowing QueryEvent, _ words: StatementWords, _ place: Place?) {
        switch words.first {
        case "BEGIN", "START": open(RedoScript.begin, place)
        case "COMMIT": if place != nil { endSQL(RedoScript.commit) }
        case "ROLLBACK" where !words.words.contains("TO"): if place != nil { endSQL(RedoScript.rollback) }
        case "XA" where words[1] == "START" || words[1] == "BEGIN":
            if case .start(let xid)? = XAStatement(query.query) { transaction.xid = xid }
            open(Array("XA START ".utf8) + transaction.xid, place)
        case "XA" where words[1] == "END":
            guard transaction.counts.isOpen else { return }
            transaction.hasXAEnded = true
            if place != nil { append(plain: query.query) }
        // It is not known here whether the transaction of another XA statement was printed when it was prepared. So these statements are
        // printed even if a filter is set.
        default: if place != nil { append(plain: query.query) }
        }
    }

    /// Prints a statement that the server wrote itself, with fixed words and names in backticks.
    private mutating func append(plain statement: RawSpan) {
        guard !isEnough else { return }
        beginSQL()
        enterRowState()
        var wanted = checks
        wanted.hasPlainBackslashes = TableSQL.endsWithBackslash(statement.array)
        setChecks(wanted)
        sink.append(statement)
        sink.append(";\n")
    }

    private mutating func enterState(of query: borrowing QueryEvent, _ header: EventHeader) throws(CodecError) {
        comparison.removeAll()
        try StatementSettings.append(query, header, isMariaDB: isMariaDB, to: &comparison)
        guard !comparison.bytes.isEqual(to: sessionState.bytes) else { return }
        sink.append(comparison)
        swap(&comparison, &sessionState)
        checks = SessionChecks()
    }

    // MARK: - What a statement needs

    mutating func takePending(_ event: IntvarEvent) {
        pending.append(event.variable == .insertID ? "SET INSERT_ID=" : "SET LAST_INSERT_ID=")
        pending.append(decimal: event.value)
        pending.append(";\n")
    }

    mutating func takePending(_ event: RandEvent) {
        pending.append("SET @@RAND_SEED1=")
        pending.append(decimal: event.seed1)
        pending.append(",@@RAND_SEED2=")
        pending.append(decimal: event.seed2)
        pending.append(";\n")
    }

    mutating func takePending(_ event: borrowing UserVariableEvent) throws(CodecError) {
        var collation: UInt32?
        if case .string(_, let id) = event.value {
            let charset = Charset(collation: UInt64(id))
            if charset != .binary, charset != .unknown { collation = id }
        }
        if let collation {
            // The result of CAST has the collation of the connection. The statement may depend on the collation of the variable, so the
            // connection gets that collation for this SET.
            pending.append("SET @kingbus_collation=@@SESSION.collation_connection,@@SESSION.collation_connection=")
            pending.append(decimal: collation)
            pending.append(";\n")
        }
        pending.append("SET @")
        pending.append(identifier: event.name.array)
        pending.append(":=")
        switch event.value {
        case .null: pending.append("NULL")
        case .signed(let number): pending.append(signed: number)
        case .unsigned(let number): pending.append(decimal: number)
        case .real(let number): pending.append(utf8: number.isFinite ? Self.literal(number) : "NULL")
        case .decimal(let number):
            var text: [UInt8] = []
            try number.appendText(to: &text)
            pending.append(contentsOf: text)
        case .string(let text, _):
            if let collation { pending.append(utf8: "CAST(_\(Charset(collation: UInt64(collation)).name) ") }
            pending.append("x'")
            pending.append(hexadecimal: text)
            pending.append("'")
            if collation != nil { pending.append(" AS CHAR);\nSET @@SESSION.collation_connection=@kingbus_collation") }
        }
        pending.append(";\n")
    }

    /// A literal that the server reads as this DOUBLE. Without an exponent, the server would read a DECIMAL.
    private static func literal(_ number: Double) -> String {
        let text = "\(number)"
        return text.contains("e") ? text : text + "e0"
    }

    /// - Throws: `unsupported` if a file that LOAD DATA read is selected, because SQL cannot hold it.
    mutating func refuseLoad(database: RawSpan, _ text: String) throws(CodecError) {
        guard options.rows.wants(statement: .statement, database: database), !options.rows.excludes(database: database.array) else {
            return
        }
        beginSQL()
        sink.append("# LOAD DATA of a file that is embedded in the binlog: cannot be written as SQL\n")
        throw CodecError(
            .unsupported, at: 0,
            "a \(text) event loads a file, which cannot be written as SQL; exclude its transaction, or apply it with mysqlbinlog")
    }

    // MARK: - Text

    /// Appends a statement so that `mysql` finds its end, whatever text it has.
    private mutating func append(statement text: RawSpan) throws(CodecError) {
        let suffix = Array(" START TRANSACTION".utf8)
        var statement = text
        if text.byteCount > suffix.count, text.extracting(last: suffix.count).isEqual(to: suffix.span.bytes) {
            // After CREATE TABLE … START TRANSACTION, a server accepts only row events from a replica's applier, and no statements.
            statement = text.extracting(0..<text.byteCount - suffix.count)
        }
        if StatementHazards.isHazardous(statement) { return try append(prepared: statement) }
        let delimiter = StatementHazards.delimiter(for: statement)
        if delimiter != ";" {
            sink.append(utf8: "DELIMITER \(delimiter)\n")
        }
        sink.append(statement)
        // On its own line, because the statement may end with a comment.
        sink.append(utf8: "\n\(delimiter)\n")
        if delimiter != ";" { sink.append("DELIMITER ;\n") }
    }

    /// Appends a statement that `mysql` would change or misread. The script has it as hexadecimal digits, and executes it with PREPARE.
    private mutating func append(prepared statement: RawSpan) throws(CodecError) {
        guard !StatementHazards.cannotBePrepared(statement) else {
            throw CodecError(
                .unsupported, at: 0, "a statement contains characters that the mysql client does not pass on, and cannot run with PREPARE")
        }
        sink.append("SET @kingbus_statement=x'")
        sink.append(hexadecimal: statement)
        sink.append("';\nPREPARE kingbus_statement FROM @kingbus_statement;\nEXECUTE kingbus_statement;\n")
        sink.append("DEALLOCATE PREPARE kingbus_statement;\n")
    }
}
