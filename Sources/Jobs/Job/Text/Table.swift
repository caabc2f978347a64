import Common

/// Rows of text in aligned columns, under a heading.
///
///     var table = Table(["NAME", "ROLE"])
///     table.add(["n1", "leader"])
///     table.text
package struct Table {
    private var rows: [[String]] = []
    private static let gap = "  "

    package init(_ heading: [String]) { add(heading) }

    /// Names come from clients, and must not control the terminal.
    package mutating func add(_ row: [String]) { rows.append(row.map(\.onOneLine)) }

    package var text: String { lines.map { $0 + "\n" }.joined() }

    /// Each row as a line, without spaces at its end.
    package var lines: [String] {
        let widths = rows.reduce(into: [Int]()) { widths, row in
            for (column, cell) in row.enumerated() {
                if column == widths.count { widths.append(0) }
                widths[column] = max(widths[column], cell.count)
            }
        }
        return rows.map { row in
            var line = ""
            for (column, cell) in row.enumerated() {
                line += cell
                guard column < row.count - 1 else { break }
                line += String(repeating: " ", count: widths[column] - cell.count) + Self.gap
            }
            while line.last == " " { line.removeLast() }
            return line
        }
    }
}
