import Common

/// Text about the columns of a table that is printed often. Tables with the same columns share it.
final class ColumnTexts {
    /// The names of the columns, for a line of text; `@1` if a name is not known.
    let names: [String]
    /// `name=`, or `@1=` if the name is not known.
    let textLabels: ColumnLabels
    /// `"name":`.
    let jsonLabels: ColumnLabels
    /// `"name",`.
    private(set) lazy var csvLabels: ColumnLabels = ColumnLabels(names.map { Printer.csvCells([$0]) }, separator: [])
    /// Made for the first table that is printed as SQL.
    private var sql: RedoTable.Columns?

    init(_ columns: [TableMapEvent.Column]) {
        let names = columns.enumerated().map { $1.name ?? "@\($0 + 1)" }
        let printedNames = names.map(\.onOneLine)
        self.names = printedNames
        textLabels = ColumnLabels(printedNames.map { Array("\($0)=".utf8) }, separator: Array(", ".utf8))
        var sink = ByteSink(capacity: 64)
        let quoted = names.map { name in
            sink.removeAll()
            sink.append(jsonString: name)
            sink.append(UInt8(ascii: ":"))
            return sink.bytes.array
        }
        jsonLabels = ColumnLabels(quoted, separator: [UInt8(ascii: ",")])
    }

    /// The SQL for a table with these columns.
    func redoTable(for map: TableMapEvent) -> RedoTable {
        let columns = sql ?? RedoTable.Columns(map)
        sql = columns
        return RedoTable(map, columns)
    }
}
