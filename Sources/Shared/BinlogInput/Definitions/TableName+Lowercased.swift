import Common

extension TableName {
    /// The name in lower case, because some servers ignore letter case.
    package var lowercased: TableName { TableName(database: database.inLowercase, table: table.inLowercase) }
}
