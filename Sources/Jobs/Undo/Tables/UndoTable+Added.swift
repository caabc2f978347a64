import Common

/// Columns that a table has today and that its row changes do not have.
extension UndoTable {
    /// Names and values of columns that rows do not have, and that an INSERT must not leave out. Each has a comma after it.
    static func filledColumns(_ map: TableMapEvent) -> (names: [UInt8], values: [UInt8]) {
        var (names, values): ([UInt8], [UInt8]) = ([], [])
        for column in map.columns {
            guard let name = column.name, let value = column.insertedExpression else { continue }
            names += ByteSink.identifier(name) + Array(", ".utf8)
            values += Array("\(value), ".utf8)
        }
        return (names, values)
    }

    /// Assignments of columns with ON UPDATE CURRENT_TIMESTAMP to themselves, for an UPDATE that would otherwise change these columns. They
    /// are needed if the last event does not have the former values of the columns. Each assignment has a comma after it.
    var unchangedAssignments: [UInt8] {
        let isSet = map.columns.indices.map { isNamed[$0] && changesByItself[$0] && beforeIndices[$0] >= 0 }
        let names = map.columns.indices.filter { isNamed[$0] && changesByItself[$0] && !isSet[$0] }.compactMap { map.columns[$0].name }
        return names.map { ByteSink.identifier($0) }.flatMap { $0 + [UInt8(ascii: "=")] + $0 + Array(", ".utf8) }
    }
}
