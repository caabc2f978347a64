/// The statements with which gh-ost alters a table: it alters an empty copy, fills it, and swaps the two tables.
struct GhostSwap {
    /// It has a column `k`.
    let table: String
    /// What follows the table's name in ALTER TABLE.
    let changes: String
    /// The quoted names of the columns that are copied.
    let columns: [(old: String, new: String)]

    /// - Parameter meanwhile: a statement that changes a row of the table after it was copied, and the `k` of that row.
    func statements(meanwhile: (statement: String, key: Int)? = nil) -> [String] {
        let (ghost, log, old) = ("`_\(table)_gho`", "`_\(table)_ghc`", "`_\(table)_del`")
        func copy(_ condition: String) -> String {
            "insert /* gh-ost */ ignore into \(ghost) (\(columns.map(\.new).joined(separator: ", "))) "
                + "(select \(columns.map(\.old).joined(separator: ", ")) from \(table) where \(condition) lock in share mode)"
        }
        var statements = [
            "create /* gh-ost */ table \(log) (id bigint auto_increment primary key, hint varchar(64) not null)",
            "create /* gh-ost */ table \(ghost) like \(table)", "alter /* gh-ost */ table \(ghost) \(changes)",
            "insert /* gh-ost */ into \(log) (hint) values ('copying')", copy("k <= 2"), copy("k > 2"),
        ]
        if let (statement, key) = meanwhile {
            statements += [statement, "delete /* gh-ost */ from \(ghost) where k = \(key)", copy("k = \(key)")]
        }
        return statements + [
            // A table with the old table's future name keeps the swap from happening too early.
            "create /* gh-ost */ table \(old) (id int auto_increment primary key)", "drop /* gh-ost */ table if exists \(old)",
            "rename /* gh-ost */ table \(table) to \(old), \(ghost) to \(table)", "drop /* gh-ost */ table if exists \(log)",
            "drop /* gh-ost */ table if exists \(old)",
        ]
    }
}
