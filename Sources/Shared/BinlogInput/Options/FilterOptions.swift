import ArgumentParser
import Common
import FoundationEssentials
import MySQLWire

/// The options that select transactions and changes.
package struct FilterOptions: ParsableArguments {
    @Option(
        name: [.long, .customLong("include-gtids")],
        help: ArgumentHelp(
            "Only transactions in this GTID set; for MariaDB: 0-1-42, or 0-1-10:20. @FILE reads it from a file. May be repeated.",
            valueName: "set"))
    package var gtid: [String] = []

    @Option(
        name: [.long, .customLong("exclude-gtids")],
        help: ArgumentHelp("Exclude transactions in this GTID set, or in @FILE. May be repeated.", valueName: "set"))
    package var excludeGtid: [String] = []

    @Option(
        name: .customLong("server-id"),
        help: ArgumentHelp("Only transactions that originated on the server with this server_id.", valueName: "n"))
    package var serverID: UInt32?

    @Option(help: ArgumentHelp("Only changes by the connection with this thread id. May be repeated.", valueName: "id"))
    package var thread: [UInt32] = []

    // Unconditional: -15m is a time, and not an option.
    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Only transactions committed at this time or later: 2026-11-21T08:00:00Z, '2026-11-21 08:00:00', 14:05, "
                + "'yesterday 14:05 CET', 1795248000, or -1h30m.",
            valueName: "time"))
    package var since: String?

    @Option(parsing: .unconditional, help: ArgumentHelp("Only transactions committed before this time.", valueName: "time"))
    package var until: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Like --since, but in the local time zone, as with mysqlbinlog.", valueName: "time"))
    package var startDatetime: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("Like --until, but in the local time zone, as with mysqlbinlog.", valueName: "time"))
    package var stopDatetime: String?

    @Option(
        help: ArgumentHelp(
            "Start with the event (for flashback, the transaction) at this byte position in the first file.", valueName: "n"))
    package var startPosition: UInt64 = 0

    @Option(
        help: ArgumentHelp(
            "Stop before the first event (for flashback, the first transaction) at or after this byte position in the last file.",
            valueName: "n")
    )
    package var stopPosition: UInt64?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Time zone of the times in this command: Europe/Berlin, +02:00, or SYSTEM for local time. Output is always in UTC. "
                + "A host that is not on UTC needs it for times without a zone.", valueName: "zone"))
    package var timeZone: String?

    @Option(
        name: [.long, .customShort("d")],
        help: ArgumentHelp("Only changes in these databases, separated by commas. * and ? are wildcards.", valueName: "glob"))
    package var database: [String] = []

    @Option(
        help: ArgumentHelp(
            "Only changes to these tables, separated by commas, as table or database.table. * and ? are wildcards.", valueName: "glob"))
    package var table: [String] = []

    @Option(help: ArgumentHelp("Exclude changes in these databases. Same syntax as --database; may be repeated.", valueName: "glob"))
    package var excludeDatabase: [String] = []

    @Option(help: ArgumentHelp("Exclude changes to these tables. Same syntax as --table; may be repeated.", valueName: "glob"))
    package var excludeTable: [String] = []

    @Option(help: ArgumentHelp("Only these kinds of changes: \(Self.kinds).", valueName: "list"))
    package var type: [String] = []

    @Option(
        name: .customLong("where"),
        help: ArgumentHelp(
            "Only rows that match this condition, in WHERE clause syntax, before or after the change. If repeated, all must match.",
            discussion: """
                For example: status='done' AND id>5. AND, OR, XOR, NOT, parentheses, =, !=, <=>, <, <=, >, >=, BETWEEN, IN, LIKE and IS \
                [NOT] NULL, TRUE or FALSE work as in MySQL. An unquoted value ends before the next AND, OR or XOR; quote a value that \
                contains one of these words. Specify a column by name (id or orders.id, case-insensitive) or by number (@1). Text is \
                compared by the column's collation. If that is not possible for a row, the command stops; name = BINARY 'a' compares exact \
                characters. Numbers are compared exactly; a FLOAT or DOUBLE is compared with the nearest value of its type. TIMESTAMP \
                is in UTC. ENUM and SET are compared by their labels, and binary columns by their bytes (0x2a, x'2a').
                """,
            valueName: "condition"))
    package var conditions: [String] = []

    @Option(
        help: ArgumentHelp("Only rows in which an UPDATE changed this column. If repeated, all must have changed.", valueName: "column"))
    package var changed: [String] = []

    @Option(
        help: ArgumentHelp(
            "Only rows that match this condition after an UPDATE but not before it, such as price=0. Same syntax as --where.",
            valueName: "condition"))
    package var became: [String] = []

    @Option(
        name: .customLong("rewrite-db"),
        help: ArgumentHelp(
            "Rename a database in row changes, and as the default database of statements. May be repeated. All other options, and "
                + "--schema, use the new name.", valueName: "from->to"))
    package var rewriteDatabase: [String] = []

    private static let kinds = ChangeKind.allCases.map(\.rawValue).joined(separator: ", ")

    package init() {}

    /// Whether a time is relative, so that the same option means another time later.
    package var hasRelativeTimes: Bool {
        [since, until, startDatetime, stopDatetime].compactMap(\.self).contains { TimeText.isRelative($0) || TimeText.isTimeOfDay($0) }
    }

    /// The times that were given. A program prints on stderr how they were understood.
    package func times() throws -> [TypedTime] { try starts() + ends() }

    /// A warning if `--time-zone` is an abbreviation, which the user may mean in another way.
    package var timeZoneWarning: String? { TypedTime.warning(forTimeZone: timeZone) }

    /// - Throws: `ValidationError` if the value of an option is wrong. The parser calls this before anything is done.
    package func validate() throws {
        _ = try rows()
        _ = try transactions()
        _ = try rewrite()
    }

    /// - Throws: `ValidationError` if there is a position for an input that is not a single file.
    package func checkPositions(in inputs: [String]) throws {
        for (option, isGiven, input) in [
            ("--start-position", startPosition > 0, inputs.first), ("--stop-position", stopPosition != nil, inputs.last),
        ] where isGiven {
            let isFile =
                switch input.map(InputKind.init(of:)) {
                case .server?: (try? MySQLURL(parsing: input ?? "").path.isEmpty) == false
                case .file?, .standardInput?: true
                case .directory?, .archive?, nil: false
                }
            guard isFile else {
                throw ValidationError("\(option) requires a single file as its input: FILE, or mysql://user@host/FILE")
            }
        }
    }

    /// - Throws: `ValidationError` if `--gtid` names no transaction, as with an empty variable in a script.
    package func checkThatGTIDsAreNamed() throws {
        guard try Self.selection(gtid)?.isEmpty != true else { throw ValidationError("--gtid is empty; specify the transactions to undo") }
    }

    /// The new names of databases.
    package func rewrite() throws -> DatabaseRewrite {
        do { return try DatabaseRewrite(parsing: rewriteDatabase) } catch { throw ValidationError("--rewrite-db: \(error)") }
    }

    /// Which transactions are wanted.
    package func transactions() throws -> TransactionFilter {
        // If both are given, a transaction must satisfy both.
        var filter = TransactionFilter(
            included: try Self.selection(gtid), excluded: try Self.selection(excludeGtid), since: try starts().map(\.microseconds).max(),
            until: try ends().map(\.microseconds).min())
        guard serverID != 0 else { throw ValidationError("--server-id cannot be 0; omit it to select all servers") }
        filter.serverID = serverID
        return filter
    }

    /// Which of their changes are wanted.
    package func rows() throws -> RowFilter {
        var filter = RowFilter(databases: database.flatMap(Glob.list), tables: table.flatMap(TablePattern.list))
        filter.excludedDatabases = excludeDatabase.flatMap(Glob.list)
        filter.excludedTables = excludeTable.flatMap(TablePattern.list)
        for name in type.flatMap({ $0.split(separator: ",") }) {
            guard let kind = ChangeKind(rawValue: name.lowercased()) else {
                throw ValidationError("unknown --type '\(name)'; use one of \(Self.kinds)")
            }
            filter.changes.insert(kind)
        }
        // An empty variable in a script must not select all kinds.
        guard type.isEmpty || !filter.changes.isEmpty else { throw ValidationError("--type is empty; use one of \(Self.kinds)") }
        filter.conditions = try conditions.map { text in
            do { return try RowCondition(parsing: text) } catch { throw ValidationError("--where \(error)") }
        }
        filter.threads = Set(thread.map { UInt64($0) })
        guard !changed.isEmpty || !became.isEmpty else { return filter }
        guard type.isEmpty || filter.changes == [.update] else {
            throw ValidationError("\(changed.isEmpty ? "--became" : "--changed") selects only updates; omit --type")
        }
        // A statement without row images may have changed the column, too. Only --type leaves it out without a word.
        if type.isEmpty { filter.changes = [.update, .statement] }
        filter.conditions += try changed.map { name in
            guard let condition = RowCondition(changed: name) else {
                throw ValidationError("--changed '\(name)' is not a single column name; repeat the option for each column")
            }
            return condition
        }
        for text in became {
            var condition: RowCondition
            do { condition = try RowCondition(parsing: text) } catch { throw ValidationError("--became \(error)") }
            condition.isOutcome = true
            filter.conditions.append(condition)
        }
        return filter
    }

    private func starts() throws -> [TypedTime] { try time("--since", since, .utc) + time("--start-datetime", startDatetime, .machine) }

    private func ends() throws -> [TypedTime] { try time("--until", until, .utc) + time("--stop-datetime", stopDatetime, .machine) }

    /// Empty if the option was not given.
    private func time(_ option: String, _ text: String?, _ zone: TypedTime.DefaultZone) throws -> [TypedTime] {
        guard let text else { return [] }
        do { return [try TypedTime(text, option: option, timeZone: timeZone, default: zone)] } catch { throw ValidationError("\(error)") }
    }

    private static let maxShownCharacters = 200

    /// Nil if there is none.
    private static func selection(_ texts: [String]) throws -> GTIDSelection? {
        guard !texts.isEmpty else { return nil }
        let text = try texts.map { $0.hasPrefix("@") ? try GTIDFile.text(at: String($0.dropFirst())) : $0 }.joined(separator: ",")
        do { return try GTIDSelection(parsing: text) } catch {
            // A set can have a hundred thousand characters.
            let shown = text.count > maxShownCharacters ? text.prefix(maxShownCharacters) + "…" : text
            throw ValidationError(
                "'\(shown)' is not a GTID set: \(error); use the format 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5, or 0-1-42 for MariaDB")
        }
    }
}
