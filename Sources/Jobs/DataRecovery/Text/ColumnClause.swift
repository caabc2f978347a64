import Common

/// What a clause of an ALTER TABLE does to the names and the order of the columns.
struct ColumnClause: Hashable {
    enum Place: Hashable {
        case first
        case after(String)
    }

    /// After ADD or DROP, these words do not name a column.
    private static let otherParts: Set<String> = [
        "INDEX", "KEY", "PRIMARY", "UNIQUE", "FULLTEXT", "SPATIAL", "FOREIGN", "CHECK", "CONSTRAINT", "PARTITION",
    ]

    /// Nil for a column that is added.
    var old: String?
    /// Nil for a column that is dropped.
    var new: String?
    /// The type and the attributes, as SQL.
    var definition: String = ""
    var place: Place?

    /// The clauses of a statement that name columns. Empty unless it is an ALTER TABLE.
    static func all(in text: [UInt8]) -> [ColumnClause] {
        var reader = SQLReader(text)
        guard reader.take("ALTER"), reader.takeObjectHead().kind == "TABLE", reader.takeTable(in: "") != nil else { return [] }
        var clauses: [ColumnClause] = []
        repeat {
            let verb = reader.word
            reader.advance()
            let isColumn = reader.take("COLUMN") || verb != "RENAME" && !otherParts.contains(reader.word ?? "")
            switch isColumn ? verb : nil {
            case "ADD":
                let isList = reader.take(.openParenthesis)
                repeat {
                    let name = otherParts.contains(reader.word ?? "") ? nil : reader.takeName()
                    let clause = ColumnClause(old: nil, new: name, restFrom: &reader, of: text)
                    if name != nil { clauses.append(clause) }
                } while isList && reader.take(.comma)
            case "DROP": clauses.append(ColumnClause(old: reader.takeName(), new: nil, restFrom: &reader, of: text))
            case "MODIFY":
                let name = reader.takeName()
                clauses.append(ColumnClause(old: name, new: name, restFrom: &reader, of: text))
            case "CHANGE", "RENAME":
                let old = reader.takeName()
                if verb == "RENAME" { reader.take("TO") }
                clauses.append(ColumnClause(old: old, new: reader.takeName(), restFrom: &reader, of: text))
            default: break
            }
            while !reader.isAtEnd, reader.depth > 0 || reader.kind != .symbol(.comma) { reader.advance() }
        } while reader.take(.comma)
        return clauses
    }

    /// Reads up to the comma or the parenthesis that ends the clause.
    private init(old: String?, new: String?, restFrom reader: inout SQLReader, of text: [UInt8]) {
        (self.old, self.new) = (old, new)
        let (depth, start) = (reader.depth, reader.range.lowerBound)
        var end = start
        while !reader.isAtEnd, reader.depth > depth || ![.symbol(.comma), .symbol(.closeParenthesis)].contains(reader.kind) {
            if reader.depth == depth, reader.take("FIRST") {
                place = .first
            } else if reader.depth == depth, reader.take("AFTER") {
                place = reader.takeName().map(Place.after)
            } else {
                if place == nil { end = reader.range.upperBound }
                reader.advance()
            }
        }
        definition = String(decoding: text[start..<end], as: UTF8.self)
    }
}
