/// A table's name with its database's.
package struct TableName: Hashable, Comparable, Sendable {
    package var database: String
    package var table: String

    package init(database: String, table: String) {
        self.database = database
        self.table = table
    }

    /// For messages, and for SQL.
    package var quoted: String { "\(SQLText.identifier(database)).\(SQLText.identifier(table))" }

    /// `shop.coupons`, or `shop` for a database.
    package var plain: String { table.isEmpty ? database : "\(database).\(table)" }

    package static func < (left: TableName, right: TableName) -> Bool { (left.database, left.table) < (right.database, right.table) }

    /// The same names in lowercase, for servers that ignore the letter case of table names.
    var folded: TableName { TableName(database: database.inLowercase, table: table.inLowercase) }

    /// Whether the table's name has a capital letter of ASCII. Servers and Swift may disagree about the letter case of other characters.
    var hasCapital: Bool { table.utf8.contains { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) } }
}
