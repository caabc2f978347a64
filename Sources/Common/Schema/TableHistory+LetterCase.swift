/// Whether `Orders` and `orders` are one table, if nobody has said what lower_case_table_names is.
///
/// With the values 1 and 2, a server writes table names in lowercase in a TABLE_MAP and in DROP TABLE, but logs other statements as they were
/// typed. So a capital in one of these two shows that letter case matters. Without such evidence, the log is read in both ways.
extension TableHistory {
    /// The histories that may be the right one for the table of a TABLE_MAP: one, or two if that is not known. The second one ignores letter case.
    func readings(_ database: String, _ table: String, at order: UInt64) -> (TableHistory, TableHistory?) {
        let name = TableName(database: database, table: table)
        guard let other = folded.first, !name.hasCapital else { return (self, nil) }
        // The table has rows, so it exists. If it does so only under another spelling, that is its name.
        if schema(of: name) == nil, other.schema(of: name.folded) != nil { return (other, nil) }
        let count = count(upTo: order)
        if lives.isAbsent(name, after: count), !other.lives.isAbsent(name.folded, after: count) { return (other, nil) }
        return (self, other)
    }

    /// Why an answer is not known if the two readings give different ones. Call this on the reading that ignores letter case.
    func caseGap(for map: TableMapEvent, at order: UInt64) -> SchemaGap {
        SchemaGap(
            reason: "statements use a different letter case for its name, and lower_case_table_names is unknown; use --schema with the "
                + "server's URL, or --lower-case-table-names",
            statement: lastChange(database: map.database, table: map.table, since: order), remedy: .named)
    }
}

extension TableStatement {
    /// Whether only a server with lower_case_table_names=0 can have logged it.
    var showsThatCaseMatters: Bool {
        actions.contains { action in
            switch action {
            case .drop(let name): name.hasCapital
            case .createLike(let name, let model, keepsExisting: false): name != model && name.folded == model.folded
            default: false
            }
        }
    }
}
