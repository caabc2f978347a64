import Common

/// The list of ``Candidates`` for a person.
enum CandidateText {
    private static let maxChanges = 3
    private static let maxColumns = 4
    private static let secondsPerDay: UInt64 = 86_400

    /// - Parameter now: Seconds since 1970. The date is left out if all lines are of this day.
    static func lines(_ candidates: Candidates, now: UInt64) -> [String] {
        let isToday = candidates.lines.allSatisfy { $0.first.time / secondsPerDay == now / secondsPerDay }
        let rows = candidates.lines.enumerated().map { index, line in
            let isMixed = line.tally.mayHaveSeveralThreads && !line.tally.threads.isEmpty
            let thread = isMixed ? "several" : line.first.thread.map { "\($0)" } ?? "-"
            return ["\(index + 1)", time(line.first.time, hasDate: !isToday), thread, line.tally.rowCount.grouped, changes(line)]
        }
        var lines = table([["", "TIME (UTC)", "THREAD", "ROWS", "CHANGE"]] + rows, rightAligned: [0, 3])
        if candidates.rest.transactionCount > 0 {
            lines.append("    and \(size(candidates.rest)); narrow the list with --table, --changed, --where or --thread")
        }
        return lines
    }

    /// Returns a warning if a line has several transactions and the thread of one is unknown. Otherwise it is empty.
    static func warnings(_ candidates: Candidates) -> [String] {
        guard candidates.lines.contains(where: { $0.tally.hasUnknownThread && $0.tally.transactionCount > 1 }) else { return [] }
        return [
            "This binlog has no thread IDs for some transactions, so a line may mix bad changes with legitimate writes.",
            "If a former MySQL primary wrote them, use its binlog as the input, or the cluster log or archive of nodes that followed it.",
        ]
    }

    /// `5,214 transactions of 1 to 3 rows from 40 threads`.
    static func size(_ tally: Candidates.Tally) -> String {
        let rows = (tally.fewestRows == tally.mostRows ? "" : "\(tally.fewestRows.grouped) to ") + tally.mostRows.counting("row")
        let count = UInt64(tally.threads.count)
        let isExact = count < Candidates.Tally.maxThreads && !tally.hasUnknownThread
        let threads = count > 1 ? " from \(isExact ? "" : "at least ")\(count.counting("thread"))" : ""
        return "\(tally.transactionCount.counting("transaction")) of \(rows)\(threads)"
    }

    /// Lines whose cells stand in columns.
    static func table(_ rows: [[String]], rightAligned: Set<Int>) -> [String] {
        let widths = (rows.first ?? []).indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { row in
            row.enumerated().map { column, cell in
                let padding = String(repeating: " ", count: widths[column] - cell.count)
                return rightAligned.contains(column) ? padding + cell : column == row.count - 1 ? cell : cell + padding
            }.joined(separator: "  ")
        }
    }

    /// `2026-11-21 08:00:00`, in UTC.
    static func time(_ seconds: UInt64, hasDate: Bool = true) -> String {
        var sink = ByteSink(capacity: 32)
        sink.append(secondsSince1970: seconds)
        return hasDate ? sink.string : String(sink.string.suffix("08:00:00".count))
    }

    /// `UPDATE shop.items: price, stock`.
    static func text(of kind: Candidate.Kind) -> String {
        let table = "\(kind.statement) \(kind.table.database).\(kind.table.table)"
        return (kind.columns.isEmpty ? table : "\(table): \(shortened(kind.columns, to: maxColumns).joined(separator: ", "))").onOneLine
    }

    private static func changes(_ line: Candidates.Line) -> String {
        let trait = line.key.trait
        let changes = line.first.changes.map { change in
            let kind = change.kind
            let columns = zip(kind.columns, change.values).map { name, value in
                guard let trait, trait.table == kind.table, trait.column == name else { return name + (value.map { " → \($0)" } ?? "") }
                return "\(name) \(trait.effect)"
            }
            return Self.text(of: Candidate.Kind(table: kind.table, statement: kind.statement, columns: columns))
        }
        let common = trait.map {
            Self.text(of: Candidate.Kind(table: $0.table, statement: "UPDATE", columns: ["\($0.column) \($0.effect)"]))
        }
        var text = shortened(changes, to: maxChanges).joined(separator: "; ")
        if changes.isEmpty { text = common.map { "\($0), with other changes" } ?? "other changes" }
        if line.tally.transactionCount > 1 { text += " (\(size(line.tally)))" }
        return (text + (line.hasObstacle ? " [cannot be undone]" : line.wasRepaired ? " [already repaired]" : "")).onOneLine
    }

    private static func shortened(_ items: [String], to limit: Int) -> [String] {
        items.count > limit ? items.prefix(limit) + ["\(items.count - limit) more"] : items
    }
}
