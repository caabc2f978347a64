import Common

/// What kind of statement the log has. Comments and a definer of any length do not hide it.
///
///     CREATE OR REPLACE ALGORITHM=UNDEFINED DEFINER=`app`@`%` SQL SECURITY DEFINER VIEW …   // the verb CREATE, the object VIEW
struct StatementOutline: Hashable {
    /// Words that can stand between a verb and its object.
    private static let modifiers: Set<String> = ["OR", "REPLACE", "TEMPORARY", "ALGORITHM", "DEFINER", "SQL", "SECURITY", "INVOKER"]
    /// A server logs only the version comments that it has executed.
    private static let version = 999_999

    /// The first word, in capitals; empty if there is none.
    private(set) var verb: String = ""
    /// The word that names what CREATE, ALTER or DROP is about, or the word after XA; in capitals. Empty for other verbs.
    private(set) var object: String = ""
    private(set) var isTemporary: Bool = false
    /// Whether IF EXISTS or IF NOT EXISTS follows the object.
    private(set) var isConditional: Bool = false
    /// The partitions that an ALTER TABLE drops or truncates; empty for ALL.
    private(set) var removedPartitions: [String] = []

    init(_ query: borrowing QueryEvent) {
        verb = StatementWords(query.query).first
        guard ["CREATE", "ALTER", "DROP", "XA"].contains(verb) else { return }
        readObject(in: query.query.array)
        if verb == "ALTER", object == "TABLE" { removedPartitions = Self.partitions(removedBy: query) }
    }

    private mutating func readObject(in text: [UInt8]) {
        var tokens = SQLTokenizer(text, version: Self.version, at: 0, keepsOtherEscapes: false)
        var previous = try? tokens.next().kind
        while let token = try? tokens.next().kind, token != .end {
            // The value of ALGORITHM or DEFINER may be any word.
            let isValue = previous == .symbol(.equal)
            previous = token
            guard !isValue, case .word(let written, _) = token else { continue }
            let word = written.uppercased()
            if word == "TEMPORARY" { isTemporary = true }
            guard !Self.modifiers.contains(word) else { continue }
            object = word
            if case .word(let next, _)? = try? tokens.next().kind { isConditional = next.uppercased() == "IF" }
            return
        }
    }

    /// MySQL allows nothing after their names.
    private static func partitions(removedBy query: borrowing QueryEvent) -> [String] {
        var names: [String] = []
        query.forEachName { names.append($0.table) }
        let words = names.map { $0.uppercased() }
        guard let clause = words.firstRange(of: ["DROP", "PARTITION"]) ?? words.firstRange(of: ["TRUNCATE", "PARTITION"]) else { return [] }
        return words[clause.upperBound...] == ["ALL"] ? [] : Array(names[clause.upperBound...])
    }
}
