import Common

/// A few rows of a repair with their old, wrong and present values, so that a person sees what will be put back.
struct Examples {
    private struct Row {
        let verdict: RowJudge.Verdict
        let cells: [[String]]
    }

    private static let maxRows = 3
    private static let maxColumns = 3
    private static let maxCharacters = 28

    private var rows: [Row] = []

    /// Takes a change that the undoer has judged. Rows with different verdicts are preferred.
    mutating func take(_ index: Int, _ verdict: RowJudge.Verdict, of undoer: RowUndoer) {
        if rows.count == Self.maxRows {
            guard !rows.contains(where: { $0.verdict == verdict }),
                let twin = rows.indices.last(where: { place in rows[..<place].contains { $0.verdict == rows[place].verdict } })
            else { return }
            rows.remove(at: twin)
        }
        let change = undoer.changes[index]
        let (table, layout) = (change.table, change.table.layout)
        func shown(_ position: Int, _ image: RowImages.Image?) -> String {
            guard let image else { return "no row" }
            guard undoer.changes.images.knows(position, of: image) else { return "-" }
            guard let value = undoer.changes.images.value(position, of: image) else { return "NULL" }
            var sink = ByteSink(capacity: 64)
            layout.columns[position].readBack.appendJSON(value, of: layout.map.columns[layout.columns[position].index], to: &sink)
            return Self.shortened(sink.string)
        }
        let others = (layout.identityCount < table.writtenCount ? layout.identityCount : 0)..<table.writtenCount
        let positions = (change.changed.isEmpty ? Array(others.prefix(1)) : change.changed).prefix(Self.maxColumns)
        let name = "\(layout.name.table) \(Self.shortened(undoer.shownKey(of: index).filter { $0 != "`" }))"
        let cells = positions.map { position in
            [
                position == positions.first ? name.onOneLine : "", table.names[position].onOneLine, shown(position, change.before),
                shown(position, change.after), layout.hasKey ? shown(position, undoer[index].present) : "-",
            ]
        }
        rows.append(Row(verdict: verdict, cells: cells))
    }

    private static func shortened(_ text: String) -> String { text.count > maxCharacters ? text.prefix(maxCharacters - 1) + "…" : text }

    /// The table for the plan. It is empty if no row was taken.
    var lines: [String] {
        rows.isEmpty
            ? []
            : ["For example:"]
                + CandidateText.table([["ROW", "COLUMN", "OLD", "WRONG", "PRESENT"]] + rows.flatMap(\.cells), rightAligned: []).map {
                    "  " + $0
                }
    }
}
