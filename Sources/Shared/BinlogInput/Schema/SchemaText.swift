import Common

/// Reads the definitions of tables from a file. The file may also have a title, or be the output of `mysql -e 'SHOW CREATE TABLE …'`.
enum SchemaText {
    /// - Throws: the errors of ``TableSchema/tables(parsing:)``. If a name is not UTF-8, `unsupported` with the offset of the wrong byte.
    static func tables(parsing text: [UInt8]) throws(CodecError) -> [TableSchema] {
        let text = withDatabasesOfHeaders(withoutDownMigrations(withLineFeeds(text)))
        let tables: [TableSchema]
        do { tables = try TableSchema.tables(parsing: text) } catch {
            guard let found = tablesAfterTitle(text) ?? tablesOfBatch(text) else { throw error }
            tables = found
        }
        if let name = tables.lazy.flatMap(names).first(where: { $0.unicodeScalars.contains(replacement) }) {
            throw misencoded(name, in: text)
        }
        return tables
    }

    /// In SQL, only LF ends a comment, so the first comment would hide all tables of a file with CR line ends. A file that has LF between
    /// its lines stays as it is, because a CR may be a part of a name or a label there.
    private static func withLineFeeds(_ text: [UInt8]) -> [UInt8] {
        text.dropLast().contains(UInt8(ascii: "\n")) ? text : text.map { $0 == UInt8(ascii: "\r") ? UInt8(ascii: "\n") : $0 }
    }

    // MARK: - Several dumps in one file

    /// A dump of one database has no USE, and names the database only in its header: `-- Host: db1    Database: shop`. If the file has
    /// dumps of several databases with tables of the same name, this replaces each header with a USE of the same length. Other dumps fit
    /// a database of any name.
    private static func withDatabasesOfHeaders(_ text: [UInt8]) -> [UInt8] {
        let headers = text.split(separator: UInt8(ascii: "\n")).compactMap { line -> (line: Range<Int>, database: String)? in
            guard line.starts(with: "-- Host: ".utf8), let label = line.firstRange(of: " Database: ".utf8) else { return nil }
            return (line.indices, String(decoding: line[label.upperBound...], as: UTF8.self).asTyped)
        }
        guard Set(headers.map(\.database)).count > 1 else { return text }
        var result = text
        for (line, database) in headers where !database.isEmpty {
            let use = Array("USE \(SQLText.identifier(database));".utf8)
            guard use.count <= line.count else { continue }
            result.replaceSubrange(line, with: use + repeatElement(UInt8(ascii: " "), count: line.count - use.count))
        }
        let names = (try? TableSchema.tables(parsing: result))?.map { $0.name.lowercased() } ?? []
        return Set(names).count < names.count ? result : text
    }

    // MARK: - Migrations

    /// The comments with which goose, sql-migrate and dbmate begin the two parts of a migration, up to `up` or `down`.
    private static let migrationMarks = ["-- +goose ", "-- +migrate ", "-- migrate:"].map { Array($0.utf8) }

    /// Replaces the statements that take a migration back with spaces, so that offsets and lines stay the same.
    private static func withoutDownMigrations(_ text: [UInt8]) -> [UInt8] {
        var result = text
        var isDown = false
        for line in text.lazy.split(separator: UInt8(ascii: "\n")) {
            if let mark = migrationMarks.first(where: { line.starts(with: $0) }) {
                let word = String(decoding: line.dropFirst(mark.count).prefix(4), as: UTF8.self).lowercased()
                isDown = word == "down" || isDown && !word.hasPrefix("up")
            }
            if isDown { for index in line.indices { result[index] = UInt8(ascii: " ") } }
        }
        return result
    }

    // MARK: - Titles and batch output

    /// The possible beginnings of the first line of SQL.
    private static let beginnings = ["create ", "use ", "set ", "drop ", "alter ", "--", "/*", "#"].map { Array($0.utf8) }

    /// Skips the lines above the first line of SQL. An apostrophe in a title would otherwise begin a string.
    private static func tablesAfterTitle(_ text: [UInt8]) -> [TableSchema]? {
        var line = 0
        while line < text.count {
            let content = text[line...].drop { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
            let head = content.prefix(8).map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 }
            if beginnings.contains(where: { head.starts(with: $0) }) {
                return line > 0 ? try? TableSchema.tables(parsing: Array(text[line...])) : nil
            }
            line = (text[line...].firstIndex(of: UInt8(ascii: "\n")) ?? text.count) + 1
        }
        return nil
    }

    /// Reverts the escapes of `mysql -e`: it prints a line end as `\n`, a tab as `\t` and a backslash as `\\`.
    private static func tablesOfBatch(_ text: [UInt8]) -> [TableSchema]? {
        var plain: [UInt8] = []
        plain.reserveCapacity(text.count)
        var bytes = text.makeIterator()
        while let byte = bytes.next() {
            guard byte == UInt8(ascii: "\\"), let escaped = bytes.next() else {
                plain.append(byte)
                continue
            }
            switch escaped {
            case UInt8(ascii: "n"): plain.append(UInt8(ascii: "\n"))
            case UInt8(ascii: "t"): plain.append(UInt8(ascii: "\t"))
            case UInt8(ascii: "0"): plain.append(0)
            default: plain.append(escaped)
            }
        }
        return plain.count < text.count ? try? TableSchema.tables(parsing: plain) : nil
    }

    // MARK: - Other encodings

    private static let replacement: Unicode.Scalar = "\u{fffd}"

    /// The names and labels that are printed or compared.
    private static func names(_ table: TableSchema) -> [String] {
        [table.database, table.name] + table.columns.flatMap { [$0.name] + $0.labels }
    }

    /// - Parameter name: has the replacement character for each wrong byte.
    private static func misencoded(_ name: String, in text: [UInt8]) -> CodecError {
        let intact = Array(String(name.unicodeScalars.prefix { $0 != replacement }).utf8)
        var found: Int?
        var start = 0
        while found == nil, start < text.count {
            // ASCII is skipped quickly; only other characters are checked.
            let end = text[start...].firstIndex { $0 >= 0x80 } ?? text.count
            guard end < text.count else { break }
            let length = text.withUnsafeBytes { utf8SequenceLength($0, at: end) }
            if length == 0, text[..<end].suffix(intact.count).elementsEqual(intact) { found = end }
            start = end + max(1, length)
        }
        let byte = found.map { "0x" + String(text[$0], radix: 16) } ?? "a byte"
        let place = intact.isEmpty ? "at the beginning of a name" : "after '\(String(decoding: intact, as: UTF8.self))' in a name"
        return CodecError(.unsupported, at: found ?? 0, "the file is not UTF-8: it has \(byte) \(place)")
    }
}
