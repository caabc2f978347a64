import Common

/// A copy of a server's binlog without the transactions that do not matter. It stands for the only input.
struct CopiedLog {
    /// That input.
    let argument: String
    let files: [CopiedFile]
    /// Whether the server is the one on which the changes are undone. Then nothing is missing after the copy's end.
    let isOfTarget: Bool
    /// The tables of transactions that were left out after a selected one.
    let laterTables: Set<TableName>
}
