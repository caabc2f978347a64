import Common

/// The part of the data that a recovery changes.
///
/// MySQL's filter by database judges a statement by the session's default database. So the filter is one by table, with patterns.
struct ReplayFilter: Hashable {
    /// All tables of these databases are changed. Without these and ``tables``, those of all databases are.
    var databases: [String]
    /// These are changed, too. Only the private server of `restore` has them, so a ``word`` lacks them.
    var tables: [TableName] = []
    /// These tables are not changed.
    var ignoredTables: [TableName] = []

    /// The options of the server that it sets, as ``ReplicationChannel/filters`` names them.
    static let options: Set<String> = ["replicate_wild_do_table", "replicate_ignore_table"]

    /// The values of `CHANGE REPLICATION FILTER`, by the names of the filters.
    var rules: [String: String] {
        func exactly(_ name: String) -> String { name.escaping(["\\": "\\\\", "_": "\\_", "%": "\\%"]) }
        // MySQL compares a statement about a database as one about a table without a name.
        let single = Set(tables + tables.map { TableName(database: $0.database, table: "") }).sorted()
        let patterns = (databases.sorted().map { exactly($0) + ".%" } + single.map { "\(exactly($0.database)).\(exactly($0.table))" })
            .map(SQLText.quoted)
        return [
            "REPLICATE_WILD_DO_TABLE": patterns.joined(separator: ", "),
            "REPLICATE_IGNORE_TABLE": ignoredTables.sorted().map(\.quoted).joined(separator: ", "),
        ].filter { !$0.value.isEmpty }
    }

    /// The options of `pitr` that name the same databases.
    var optionText: String { databases.sorted().map { "--database \(ShellText.word($0))" }.joined(separator: " ") }

    /// Whether all tables of a database are changed.
    func includes(_ database: String) -> Bool { databases.isEmpty && tables.isEmpty || databases.contains(database) }

    /// Whether a table is changed.
    func includes(_ table: TableName) -> Bool { (includes(table.database) || tables.contains(table)) && !ignoredTables.contains(table) }

    /// The transactions of an analysis that create, alter or drop other databases.
    func otherDatabaseStatements(in analysis: LogAnalysis) -> GTIDSet {
        let own = Set((databases + tables.map(\.database)).map { analysis.ignoresLetterCase ? $0.lowercased() : $0 })
        return analysis.databaseStatements.reduce(GTIDSet()) { own.isEmpty || own.contains($1.key) ? $0 : $0.union($1.value) }
    }

    /// The XA transactions of an analysis that change only other tables, with the GTIDs of their ends.
    func otherXATransactions(in analysis: LogAnalysis) -> GTIDSet {
        var own = self
        if analysis.ignoresLetterCase {
            own = ReplayFilter(
                databases: databases.map { $0.lowercased() }, tables: tables.map(\.lowercased),
                ignoredTables: ignoredTables.map(\.lowercased))
        }
        return analysis.xaTransactions.reduce(GTIDSet()) {
            $1.key.isEmpty || $1.key.contains(where: own.includes) ? $0 : $0.union($1.value)
        }
    }

    /// Whether an applier's error is from a statement about a routine or an event of another database. Such a statement names no table, so
    /// MySQL applies it in spite of the filter.
    func excludesStatement(ofError message: String) -> Bool {
        let pattern =
            #/
            (?i) Default\ database:\ '(.*?)'\.\ Query:\ '
            (?:\s|/\*.*?\*/)* (?:CREATE|ALTER|DROP) \s+ (?:DEFINER\s*=\s*(?:`[^`]*`|'[^']*'|[^\s`'])+\s+)?
            (?:PROCEDURE|FUNCTION|EVENT) \s+ (?:IF\s+(?:NOT\s+)?EXISTS\s+)?
            (?:(?:`((?:[^`]|``)+)`|"([^"]+)"|([^\s.`"(']+))\s*\.)?
            /#
        guard let found = message.firstMatch(of: pattern.matchingSemantics(.unicodeScalar))?.output else { return false }
        let database = found.2.map { SQLText.name(betweenBackticks: String($0)) } ?? String(found.3 ?? found.4 ?? found.1)
        // The server may ignore the letter case.
        return !includes(database) && !databases.contains { $0.lowercased() == database.lowercased() }
    }

    static func == (left: ReplayFilter, right: ReplayFilter) -> Bool { left.rules == right.rules }
    func hash(into hasher: inout Hasher) { hasher.combine(rules) }
}

/// The filter as one word of a ``PitrNote``: `shop,crm,shop.hits`. Other bytes than letters, digits and `_` are written as `%2e`.
extension ReplayFilter {
    var word: String {
        (databases.map(Self.encoded) + ignoredTables.map { "\(Self.encoded($0.database)).\(Self.encoded($0.table))" })
            .joined(separator: ",")
    }

    init(word: String) {
        let names = word.split(separator: ",").map { $0.split(separator: ".").map(Self.decoded) }
        self.init(
            databases: names.filter { $0.count == 1 }.map { $0[0] },
            ignoredTables: names.filter { $0.count == 2 }.map { TableName(database: $0[0], table: $0[1]) })
    }

    private static func encoded(_ name: String) -> String {
        name.utf8.map { byte in
            let letter = Character(Unicode.Scalar(byte))
            let isPlain = letter.isASCII && (letter.isLetter || letter.isNumber || letter == "_")
            return isPlain ? String(letter) : "%" + String(byte >> 4, radix: 16) + String(byte & 15, radix: 16)
        }.joined()
    }

    private static func decoded(_ word: Substring) -> String {
        let parts = word.split(separator: "%", omittingEmptySubsequences: false)
        var bytes = Array(parts[0].utf8)
        for part in parts.dropFirst() { bytes += [UInt8(part.prefix(2), radix: 16) ?? 0] + Array(part.dropFirst(2).utf8) }
        return String(decoding: bytes, as: UTF8.self)
    }
}
