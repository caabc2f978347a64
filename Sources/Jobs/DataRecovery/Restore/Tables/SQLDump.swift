import Common
import MySQLClient
import Terminal

/// The file of `--dump`: the statements that `--into` would run. It has no DROP, so it cannot replace a table.
enum SQLDump {
    /// Writes a file that gets its name when it is complete.
    ///
    /// - Parameter moment: when the tables were as they are, for the first line.
    static func write(_ shapes: [TableShape], from source: MySQLSession, to path: String, moment: String) throws(ToolError) -> [TableCopy] {
        var file = try OutputFile(path: path, mode: 0o600)
        func write(_ statement: RawSpan) throws(ToolError) {
            let end = Array(";\n".utf8)
            try file.write(statement)
            try file.write(end.span.bytes)
        }
        func write(text: String) throws(ToolError) {
            let bytes = Array(text.utf8)
            try write(bytes.span.bytes)
        }
        try write(text: "-- Tables as they were \(moment).\n\(SessionProfile.valueSettings)")
        var copies: [TableCopy] = []
        for shape in shapes {
            let copy = TableName(database: CopyTarget.database(for: shape.name.database), table: shape.name.table)
            if copies.last?.name.database != copy.database {
                try write(text: "CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(copy.database))")
            }
            let creating = shape.creating(copy)
            try write(creating.span.bytes)
            copies.append(TableCopy(shape, as: copy, rows: try shape.copyRows(from: source, as: copy, take: write)))
            for statement in shape.recomputing(copy) { try write(text: statement) }
        }
        try file.finish()
        return copies
    }
}
