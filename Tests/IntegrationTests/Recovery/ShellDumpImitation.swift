import Foundation
import TestSupport

/// Writes a database in the format of MySQL Shell's dumps, because no package has that program. Nothing may write to the server meanwhile.
struct ShellDumpImitation {
    private static let rowsPerChunk = 200

    let server: MySQLServer
    let database: String
    let folder: String

    func write() async throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        func names(_ question: String) async throws -> [String] { try await server.query(question).map { $0[0] } }
        let schema = "'\(database)'"
        let tables = try await names(
            "SELECT table_name FROM information_schema.tables WHERE table_schema = \(schema) AND table_type = 'BASE TABLE'")
        let views = try await names("SELECT table_name FROM information_schema.views WHERE table_schema = \(schema)")
        let procedures = try await names("SELECT routine_name FROM information_schema.routines WHERE routine_schema = \(schema)")
        let events = try await names("SELECT event_name FROM information_schema.events WHERE event_schema = \(schema)")
        var script = "CREATE DATABASE /*!32312 IF NOT EXISTS*/ `\(database)`;\nUSE `\(database)`;\nDELIMITER ;;\n"
        for name in procedures { script += try await definition("PROCEDURE", name, column: 2) + " ;;\n" }
        for name in events { script += try await definition("EVENT", name, column: 3) + " ;;\n" }
        try write(script + "DELIMITER ;\n", to: "\(database).sql")
        for view in views { try write(try await definition("VIEW", view, column: 1) + ";\n", to: "\(database)@\(view).sql") }
        var counts: [String: Int] = [:]
        for table in tables { counts[table] = try await write(table: table) }
        let basenames = Dictionary(uniqueKeysWithValues: (tables + views).map { ($0, "\(database)@\($0)") })
        try write(
            json: ["tables": tables, "views": views, "events": events, "procedures": procedures, "basenames": basenames],
            to: "\(database).json")
        let gtids = try await server.executedGTIDSet()
        try write(
            json: ["schemas": [database], "basenames": [database: database], "gtidExecuted": gtids, "consistent": true, "tzUtc": true],
            to: "@.json")
        try write(json: ["tableRows": [database: counts]], to: "@.done.json")
    }

    /// - Returns: the number of rows.
    private func write(table: String) async throws -> Int {
        let base = "\(database)@\(table)"
        try write(try await definition("TABLE", table, column: 1) + ";\n", to: "\(base).sql")
        let triggers = try await server.query("SHOW TRIGGERS FROM `\(database)` LIKE '\(table)'").map { $0[0] }
        var script = "DELIMITER ;;\n"
        for trigger in triggers { script += try await definition("TRIGGER", trigger, column: 2) + " ;;\n" }
        if !triggers.isEmpty { try write(script + "DELIMITER ;\n", to: "\(base).triggers.sql") }
        let columns = try await server.query("SHOW COLUMNS FROM `\(database)`.`\(table)`").filter { !$0[5].contains(" GENERATED") }
        // The last column stands for the binary ones, which have Base64 with line ends.
        let encoded = columns.suffix(1).map { $0[0] }.filter { _ in columns.last?[1].hasPrefix("varchar") == true }
        let values = columns.map { "IFNULL(HEX(CAST(\(encoded.contains($0[0]) ? "TO_BASE64" : "")(`\($0[0])`) AS BINARY)), '-')" }
        let rows = try await server.query(
            "SET time_zone = '+00:00'; SELECT 0, \(values.joined(separator: ", ")), 0 FROM `\(database)`.`\(table)`")
        let lines = rows.map { row in
            row.dropFirst().dropLast().map { value in
                value == "-"
                    ? "\\N" : Self.text(hex: value).replacing("\\", with: "\\\\").replacing("\t", with: "\\t").replacing("\n", with: "\\n")
            }.joined(separator: "\t") + "\n"
        }
        let last = lines.count / Self.rowsPerChunk
        for chunk in 0...last {
            let name = "\(base)@\(chunk == last ? "@" : "")\(chunk).tsv"
            try write(lines.dropFirst(chunk * Self.rowsPerChunk).prefix(Self.rowsPerChunk).joined(), to: name)
            try await Command.succeed("/usr/bin/env", ["zstd", "-q", "--rm", "\(folder)/\(name)"])
        }
        let options: [String: Any] = [
            "columns": columns.map { $0[0] }, "decodeColumns": Dictionary(uniqueKeysWithValues: encoded.map { ($0, "FROM_BASE64") }),
            "defaultCharacterSet": "utf8mb4", "fieldsTerminatedBy": "\t", "fieldsEnclosedBy": "", "fieldsOptionallyEnclosed": false,
            "fieldsEscapedBy": "\\", "linesTerminatedBy": "\n",
        ]
        try write(json: ["options": options, "triggers": triggers, "includesData": true, "extension": "tsv.zst"], to: "\(base).json")
        return rows.count
    }

    private func definition(_ kind: String, _ name: String, column: Int) async throws -> String {
        try await server.query("SHOW CREATE \(kind) `\(database)`.`\(name)`")[0][column]
    }

    private static func text(hex: String) -> String {
        let digits = Array(hex)
        return String(
            decoding: stride(from: 0, to: digits.count, by: 2).compactMap { UInt8(String(digits[$0...$0 + 1]), radix: 16) }, as: UTF8.self)
    }

    private func write(_ text: String, to name: String) throws { try Data(text.utf8).write(to: URL(filePath: "\(folder)/\(name)")) }

    private func write(json: [String: Any], to name: String) throws {
        try JSONSerialization.data(withJSONObject: json).write(to: URL(filePath: "\(folder)/\(name)"))
    }
}
