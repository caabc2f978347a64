import Common

/// What a later run must know about a recovery that is not finished. The restored server keeps it, so the command can go on from any
/// machine.
///
/// It is a comment at the beginning of the variable `init_replica`, saved with `SET PERSIST`. A table would need a write, and a server
/// with `super_read_only` has no other place for a text. After a recovery with a filter or with skipped transactions the note stays,
/// because the server's GTIDs no longer show what its tables lack.
///
///     /* kingbus_pitr before=3e11fa47-71ca-11e1-9e33-c80aa9429562:23 skip= saved=no replica_parallel_workers=4 sync_binlog=1 */
struct PitrNote: Hashable {
    static let variable: String = "init_replica"
    private static let beginning = "/* \(PitrPlan.channel) "
    private static let end = " */"

    /// The transaction after the recovery point; nil for the end of the log.
    var before: GTID?
    /// The transactions that the command may have added to `gtid_purged`. The backup did not have them.
    var skipped: GTIDSet = GTIDSet()
    /// The filter of the recovery; nil for all data.
    var filter: ReplayFilter?
    /// The server's transactions before the first run with ``filter``.
    var unfiltered: GTIDSet = GTIDSet()
    /// Whether the recovery is finished or aborted.
    var hasEnded: Bool = false
    /// The values that variables had before the command changed them, by their names in the newest MySQL.
    var formerValues: [String: String] = [:]
    /// The user's own value of the variable.
    var formerText: String = ""
    /// Whether the user had saved that value with `SET PERSIST`.
    var wasSaved: Bool = false

    /// The option that names the same recovery point.
    var recoveryPointOption: String { before.map { "--before \($0)" } ?? "--to-end" }

    /// The value of the variable.
    var text: String {
        var fields = ["before=\(before?.description ?? "")", "skip=\(skipped.compactText)", "saved=\(wasSaved ? "yes" : "no")"]
        if let filter { fields += ["filter=\(filter.word)", "unfiltered=\(unfiltered.compactText)"] }
        if hasEnded { fields.append("ended=yes") }
        fields += formerValues.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        return Self.beginning + fields.joined(separator: " ") + Self.end + formerText
    }
}

extension PitrNote {
    /// Returns nil if the value of the variable does not begin with a note that this command may have written.
    init?(parsing text: String) {
        guard text.hasPrefix(Self.beginning), let end = text.firstRange(of: Self.end) else { return nil }
        var fields: [String: String] = [:]
        for field in text[..<end.lowerBound].dropFirst(Self.beginning.count).split(separator: " ") {
            let name = field.prefix { $0 != "=" }
            fields[String(name)] = String(field.dropFirst(name.count + 1))
        }
        guard let beforeText = fields.removeValue(forKey: "before"), let saved = fields.removeValue(forKey: "saved"),
            let skipped = fields.removeValue(forKey: "skip").flatMap({ try? GTIDSet(parsing: $0) })
        else { return nil }
        let filter = fields.removeValue(forKey: "filter").map(ReplayFilter.init(word:))
        let hasEnded = fields.removeValue(forKey: "ended") != nil
        guard let unfiltered = try? GTIDSet(parsing: fields.removeValue(forKey: "unfiltered") ?? "") else { return nil }
        // Names and values become parts of statements.
        let areWords = fields.allSatisfy { name, value in
            RestoredServer.changedVariables.contains(name) && value.wholeMatch(of: /[A-Z0-9_]+/) != nil
        }
        let before = try? GTID(parsing: beforeText)
        guard areWords, before != nil || beforeText.isEmpty else { return nil }
        self.init(
            before: before, skipped: skipped, filter: filter, unfiltered: unfiltered, hasEnded: hasEnded, formerValues: fields,
            formerText: String(text[end.upperBound...]), wasSaved: saved == "yes")
    }
}

extension GTIDSet {
    /// The set as one word.
    var compactText: String { description.filter { !$0.isWhitespace } }

    /// Its transactions, one by one.
    var all: some Sequence<GTID> {
        entries.lazy.flatMap { entry in entry.ranges.lazy.joined().compactMap { GTID(tsid: entry.tsid, number: $0) } }
    }
}
