/// A table's name with its database's.
struct TableName: Hashable, Sendable {
    var database: String
    var table: String

    /// The same names in lowercase, for servers that ignore the letter case of table names.
    var folded: TableName { TableName(database: database.lowercased(), table: table.lowercased()) }

    /// Whether the table's name has a capital letter of ASCII. Servers and Swift may disagree about the letter case of other characters.
    var hasCapital: Bool { table.utf8.contains { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) } }
}
