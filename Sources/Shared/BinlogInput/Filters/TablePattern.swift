/// One pattern of `--table`.
package struct TablePattern: Hashable, Sendable {
    /// The text on the command line.
    package let text: String
    private let database: Glob?
    private let table: Glob

    /// - Parameter text: `table` or `database.table`, perhaps in backticks.
    package init(_ text: String) {
        self.text = text
        let parts = text.split(outsideBackticksAt: ".", maxSplits: 1)
        database = parts.count > 1 ? Glob(parts[0]) : nil
        table = Glob(parts[parts.count - 1])
    }

    /// The patterns of a list with commas. An empty list gives one pattern that matches nothing.
    package static func list(_ text: String) -> [TablePattern] { text.listed.map { TablePattern($0) } }

    /// The name of the table, if the pattern matches only one name, and this name has only ASCII letters, digits, `_` and `$`; nil for
    /// other patterns.
    package var plainName: String? { table.plainText }

    package func matches(database name: String, table other: String) -> Bool {
        database?.matches(name.utf8) ?? true && table.matches(other.utf8)
    }

    /// See ``Glob/nearlyMatches(_:)``.
    ///
    /// - Parameter other: empty for any table of the database.
    func nearlyMatches(database name: String, table other: String) -> Bool {
        database?.nearlyMatches(name) ?? true && (other.isEmpty || table.nearlyMatches(other))
    }
}

extension Glob {
    /// The patterns of a list with commas. An empty list gives one pattern that matches nothing.
    package static func list(_ text: String) -> [Glob] { text.listed.map { Glob($0) } }
}

extension String {
    /// The texts between commas, without the spaces after a comma. An empty text is kept, so that a filter with it does not select everything.
    fileprivate var listed: [String] {
        let texts = split(outsideBackticksAt: ",")
        let parts = (texts.prefix(1) + texts.dropFirst().map { String($0.drop(while: { $0 == " " })) }).filter { !$0.isEmpty }
        return parts.isEmpty ? [""] : parts
    }

    fileprivate func split(outsideBackticksAt separator: Unicode.Scalar, maxSplits: Int = .max) -> [String] {
        var parts = [""]
        var isQuoted = false
        // A backtick and an accent after it are one Character.
        for scalar in unicodeScalars {
            if scalar == "`" { isQuoted.toggle() }
            if scalar == separator, !isQuoted, parts.count <= maxSplits {
                parts.append("")
            } else {
                parts[parts.count - 1].unicodeScalars.append(scalar)
            }
        }
        return parts
    }
}
