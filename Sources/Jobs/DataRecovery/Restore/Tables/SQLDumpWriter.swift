import Common
import MySQLClient
import Terminal

/// The file of `--dump`: the statements that `--into` would run. It has no DROP, so it cannot replace a table. The recovery script is at
/// its end, as comments.
enum SQLDumpWriter {
    /// The command that prints the recovery script of a file, without the file's name.
    static let scriptCommand: String = "sed -n 's/^--   //p'"

    /// The name of a table's copy.
    static func copy(of table: TableName) -> TableName { TableName(database: CopyTarget.database(for: table.database), table: table.table) }

    /// Writes a file that gets its name when it is complete.
    ///
    /// - Parameters:
    ///   - moment: when the tables were as they are, for the first line.
    ///   - script: the recovery script, with delimiters.
    static func write(_ shapes: [TableShape], from source: MySQLSession, to path: String, moment: String, script: [String])
        throws(ToolError) -> [TableCopy]
    {
        var file = try OutputFile(path: path, mode: 0o600)
        StopCleanup.catchSignals()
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
            let copy = copy(of: shape.name)
            if copies.last?.name.database != copy.database {
                try write(text: "CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(copy.database))")
            }
            let creating = shape.creating(copy)
            try write(creating.span.bytes)
            copies.append(TableCopy(shape, as: copy, rows: try shape.copyRows(from: source, as: copy, take: write)))
            for statement in shape.recomputing(copy) { try write(text: statement) }
        }
        if !script.isEmpty {
            let lines = script.joined(separator: "\n").replacingBytes(of: "\n", with: "\n--   ")
            let text = Array(
                "-- This recovery script then restores the tables to production. To print it: \(scriptCommand) FILE\n--   \(lines)\n".utf8)
            try file.write(text.span.bytes)
        }
        try file.finish()
        return copies
    }
}
