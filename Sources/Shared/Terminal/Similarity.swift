/// Finds the known word that a person probably meant.
package enum Similarity {
    private static let maxLength = 40

    /// ` (did you mean 'status'?)`; empty if no known word is similar.
    package static func question(_ word: String, among known: [String]) -> String {
        nearest(to: word, among: known).map { " (did you mean '\($0)'?)" } ?? ""
    }

    /// A word that begins like this one, or differs in at most a third of its letters.
    package static func nearest(to word: String, among known: [String]) -> String? {
        guard word.count > 1, word.count <= maxLength else { return nil }
        if let longer = known.first(where: { $0.hasPrefix(word) }) { return longer }
        let distances = known.map { (name: $0, distance: distance(Array(word), Array($0))) }
        guard let best = distances.min(by: { $0.distance < $1.distance }), best.distance <= max(1, word.count / 3) else { return nil }
        return best.name
    }

    /// How many letters must be added, removed, replaced or exchanged with the next one.
    private static func distance(_ first: [Character], _ second: [Character]) -> Int {
        var rows = [Array(0...second.count)]
        for (line, letter) in first.enumerated() {
            var row = [line + 1]
            for (column, other) in second.enumerated() {
                var least = min(rows[line][column] + (letter == other ? 0 : 1), rows[line][column + 1] + 1, row[column] + 1)
                if line > 0, column > 0, letter == second[column - 1], first[line - 1] == other {
                    least = min(least, rows[line - 1][column - 1] + 1)
                }
                row.append(least)
            }
            rows.append(row)
        }
        return rows[first.count][second.count]
    }
}
