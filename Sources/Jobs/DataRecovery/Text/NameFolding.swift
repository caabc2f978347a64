import Common

/// Compares the names of tables and databases as a server does.
protocol NameFolding {
    /// Whether `Orders` and `orders` are one table there.
    var ignoresLetterCase: Bool { get }
}

extension NameFolding {
    /// The spelling under which the server knows a name.
    func folded(_ name: String) -> String { ignoresLetterCase ? name.lowercased() : name }

    /// The spelling under which the server knows a table.
    func folded(_ name: TableName) -> TableName { ignoresLetterCase ? name.lowercased : name }
}
