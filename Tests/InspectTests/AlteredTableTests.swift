import BinlogInput
import BinlogReader
import Common
import Foundation
import Glibc
import Synchronization
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// `--schema` with statements in the binlog that alter its tables.
@Suite struct AlteredTableTests {
    /// An inspection, and its messages on stderr.
    private static func inspect(
        _ paths: [String], schema text: String, readAt time: UInt32? = nil, format: PrintOptions.Format = .json
    ) throws -> (shown: Inspected, told: [String]) {
        let told = Mutex<[String]>([])
        let logLine = { (line: String) in told.withLock { $0.append(line) } }
        let schema = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(text.utf8)), knowsForeignKeys: true)
        var options = InspectOptions(print: PrintOptions(format: format))
        options.print.schema = SchemaStore(schema, of: "today", isLive: false, time: time, logLine: logLine)
        options.logLine = logLine
        return (try Inspected(paths, options), told.withLock { $0 })
    }

    /// How each inserted row is printed.
    private static func rows(_ shown: Inspected) -> [String] {
        shown.lines.compactMap { line in
            guard let start = line.firstRange(of: #""after":"#)?.upperBound, let end = line[start...].firstIndex(of: "}") else {
                return nil
            }
            return String(line[start...end])
        }
    }

    /// Inserts (1, 2) into `t`, whose columns have no names in the binlog.
    private static func insert(into file: inout ScriptedFile, table id: UInt64) {
        file.query("BEGIN")
        file.table(id, types: [.tiny, .tiny])
        file.row([1, 2], table: id, columnCount: 2)
        file.commit()
    }

    /// An INSERT before a statement, and one after it.
    private static func inserts(around statement: String) -> ScriptedFile {
        var file = ScriptedFile()
        insert(into: &file, table: 7)
        file.time = 3
        file.query(statement)
        insert(into: &file, table: 8)
        return file
    }

    private static let renaming = "ALTER TABLE t RENAME COLUMN v TO w"
    private static let today = "CREATE TABLE d.t (id tinyint, w tinyint)"

    @Test("columns are printed with their former names")
    func names() throws {
        let folder = try TemporaryFolder()
        let file = try folder.write(Self.inserts(around: Self.renaming).bytes)
        let (shown, told) = try Self.inspect([file], schema: Self.today)
        #expect(Self.rows(shown) == [#"{"id":1,"v":2}"#, #"{"id":1,"w":2}"#])
        #expect(shown.error == nil && told == [])
    }

    @Test("statements in the files after the last input count, and also inputs in another order")
    func otherFiles() throws {
        let folder = try TemporaryFolder()
        var first = ScriptedFile()
        Self.insert(into: &first, table: 7)
        var second = ScriptedFile()
        second.query(Self.renaming)
        Self.insert(into: &second, table: 7)
        let files = [try folder.write(first.bytes, "binlog.000009"), try folder.write(second.bytes, "binlog.000010")]
        let (then, now) = (#"{"id":1,"v":2}"#, #"{"id":1,"w":2}"#)
        #expect(Self.rows(try Self.inspect([files[0]], schema: Self.today).shown) == [then])
        #expect(Self.rows(try Self.inspect(files, schema: Self.today).shown) == [then, now])
        #expect(Self.rows(try Self.inspect(files.reversed(), schema: Self.today).shown) == [now, then])
    }

    @Test("a file that is named twice, by another path, a link or its compressed copy, counts once")
    func samePlace() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Self.inserts(around: Self.renaming).bytes, "binlog.000009")
        let link = folder.path("link")
        #expect(symlink("binlog.000009", link) == 0)
        let archive = try folder.write(CompressedBytes.gzip(try folder.bytes("binlog.000009")), "binlog.000009.gz")
        let (shown, told) = try Self.inspect([path, folder.path("./binlog.000009"), link, archive], schema: Self.today)
        let rows = [#"{"id":1,"v":2}"#, #"{"id":1,"w":2}"#]
        #expect(Self.rows(shown) == rows + rows + rows + rows && told.allSatisfy { $0.hasSuffix("may appear twice") }, "\(told)")
    }

    @Test("a compressed file of the same name is another file if the server was reset in between")
    func archiveFromBefore() throws {
        let folder = try TemporaryFolder()
        var old = ScriptedFile()
        old.query(Self.renaming)
        var new = ScriptedFile(begun: 9)
        Self.insert(into: &new, table: 7)
        let archive = try folder.write(CompressedBytes.gzip(old.bytes), "binlog.000009.gz")
        let path = try folder.write(new.bytes, "binlog.000009")
        let shown = try Self.inspect([archive, path], schema: Self.today).shown
        #expect(Self.rows(shown) == [#"{"id":1,"w":2}"#])
    }

    @Test("compressed files after the last input, and between two, are searched")
    func compressedFiles() throws {
        let folder = try TemporaryFolder()
        var rows = ScriptedFile()
        Self.insert(into: &rows, table: 7)
        var change = ScriptedFile()
        change.query(Self.renaming)
        let first = try folder.write(CompressedBytes.gzip(rows.bytes), "binlog.000009.gz")
        _ = try folder.write(CompressedBytes.gzip(change.bytes), "binlog.000010.gz")
        #expect(Self.rows(try Self.inspect([first], schema: Self.today).shown) == [#"{"id":1,"v":2}"#])
        let last = try folder.write(CompressedBytes.gzip(rows.bytes), "binlog.000011.gz")
        #expect(Self.rows(try Self.inspect([first, last], schema: Self.today).shown) == [#"{"id":1,"v":2}"#, #"{"id":1,"w":2}"#])
    }

    @Test("a later file that is damaged, or too large to search, is reported once")
    func unreadLaterFiles() throws {
        let folder = try TemporaryFolder()
        var first = ScriptedFile()
        Self.insert(into: &first, table: 7)
        let input = try folder.write(first.bytes, "binlog.000009")
        let later = try folder.write(Array("not a binlog".utf8), "binlog.000010")
        for (maxLaterBytes, reason) in [(UInt64.max, ""), (11, " and later files are not searched for table changes: ")] {
            var told: [String] = []
            let schema = SchemaStore(DatabaseSchema(tables: [], knowsForeignKeys: false), of: "today", isLive: false) { _ in }
            schema.follow([.file(input)], maxLaterBytes: maxLaterBytes, meter: nil) { told.append($0) }
            #expect(told.count == 1 && told[0].contains(later + reason) && told[0].contains("altered there"), "\(told)")
        }
    }

    @Test("columns with unknown names are printed by their numbers, and the statement that hides them is reported once")
    func unknown() throws {
        let folder = try TemporaryFolder()
        var file = ScriptedFile()
        for id in 1...3 as ClosedRange<UInt64> { Self.insert(into: &file, table: id) }
        file.query("ALTER TABLE t DROP COLUMN x")
        let (shown, told) = try Self.inspect([try folder.write(file.bytes)], schema: "CREATE TABLE d.t (id tinyint)")
        #expect(Self.rows(shown) == [String](repeating: #"{"@1":1,"@2":2}"#, count: 3))
        #expect(shown.error == nil && told.count == 1)
        #expect(told.allSatisfy { $0.contains("`d`.`t`") && $0.contains("ALTER TABLE t DROP COLUMN x (") }, "\(told)")
    }

    /// Inspects the content of a pipe.
    private static func inspect(
        piped file: ScriptedFile, schema: String, readAt time: UInt32? = nil, format: PrintOptions.Format = .json
    ) throws -> (shown: Inspected, told: [String]) {
        var ends: [Int32] = [0, 0]
        // Processes that other tests start must not inherit it: they would keep it open, and the end would never come.
        try #require(pipe(&ends) == 0 && ends.allSatisfy { fcntl($0, F_SETFD, FD_CLOEXEC) == 0 })
        defer { close(ends[0]) }
        let (end, bytes) = (ends[1], file.bytes)
        // An inspection that fails does not read the rest.
        signal(SIGPIPE, SIG_IGN)
        Thread.detachNewThread {
            _ = bytes.withUnsafeBytes { write(end, $0.baseAddress, $0.count) }
            close(end)
        }
        return try inspect(["/dev/fd/\(ends[0])"], schema: schema, readAt: time, format: format)
    }

    @Test("a statement that is too long to be read does not end the reading", .enabled(if: runsAllTests))
    func longStatement() throws {
        var file = ScriptedFile()
        Self.insert(into: &file, table: 7)
        let text = Array(Self.renaming.utf8) + [UInt8](repeating: UInt8(ascii: " "), count: ByteInput.maxPieceBytes)
        file.add(.query, [0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0] + Array("d".utf8) + [0] + text)
        Self.insert(into: &file, table: 8)
        #expect(try Self.inspect(piped: file, schema: Self.today, format: .text).shown.rows.count == 2)
    }

    /// A schema that takes the statements of a log while the log is read.
    private static func watching(_ text: String, maxBytes: Int = SchemaStore.maxWatchedBytes) throws -> SchemaStore {
        let schema = DatabaseSchema(tables: try TableSchema.tables(parsing: Array(text.utf8)), knowsForeignKeys: true)
        let store = SchemaStore(schema, of: "today", isLive: false, time: 5, logLine: { _ in })
        store.watch(maxBytes: maxBytes)
        return store
    }

    /// The columns with which `t` is printed.
    private static func names(_ schema: SchemaStore, at offset: UInt64) throws -> [String?] {
        let event = try inserts(around: renaming).events()[2]
        var map = try TableMapEvent(decoding: event.span.bytes, checksum: .none)
        schema.complete(&map, at: schema.begin("binlog.000001").order(at: offset))
        return map.columns.map(\.name)
    }

    private static func take(_ statement: String, _ schema: SchemaStore, at offset: UInt64, time: UInt32) throws -> [String] {
        let event = try inserts(around: statement).events()[5]
        let query = try QueryEvent(decoding: event.span.bytes, checksum: .none)
        return schema.take(query, isMariaDB: false, at: offset, time: time, gtid: nil)
    }

    @Test("if a table was printed with wrong columns, this is reported as soon as a statement shows it")
    func watched() throws {
        let schema = try Self.watching(Self.today)
        #expect(try Self.names(schema, at: 100) == ["id", "w"])
        #expect(
            try Self.take(Self.renaming, schema, at: 200, time: 1) == [
                "`d`.`t` was printed using the schema today, but had different columns then: \(Self.renaming) (binlog.000001 at byte 200)"
            ])
        #expect(try Self.names(schema, at: 100) == ["id", "v"])
        #expect(try Self.names(schema, at: 300) == ["id", "w"])
    }

    @Test(
        "ten times the statements of a log that is read once need at most fifteen times the work, and the last one is still checked",
        arguments: ["TRUNCATE TABLE t", "ALTER TABLE t ALTER w SET DEFAULT 1", "ALTER TABLE t MODIFY w TINYINT"], [1, .max])
    func watchedGrowth(statement: String, printedCount: UInt64) throws {
        func work(_ count: UInt64) throws -> Int {
            let schema = try Self.watching(Self.today)
            for number in 0..<count {
                if number < printedCount { #expect(try Self.names(schema, at: 100 + 2 * number) == ["id", "w"]) }
                _ = try Self.take(statement, schema, at: 101 + 2 * number, time: 1)
            }
            let work = schema.history?.workCount ?? 0
            // The MODIFY hides whether the column was unsigned, which was reported before.
            if !statement.contains("MODIFY") { #expect(try Self.take(Self.renaming, schema, at: 100 + 2 * count, time: 1).count == 1) }
            return work
        }
        #expect(try work(200) <= 15 * work(20))
    }

    @Test("if more tables were printed or altered than are kept, this is reported, and columns are printed by their numbers")
    func forgotten() throws {
        let schema = try Self.watching("\(Self.today); CREATE TABLE d.u (id tinyint)", maxBytes: 0)
        #expect(try Self.names(schema, at: 100) == ["id", "w"])
        let told = try Self.take(Self.renaming, schema, at: 200, time: 1)
        #expect(told.count == 1 && told[0].hasPrefix("`d`.`t` may have been printed with the wrong columns"), "\(told)")
        // A table that is not in the schema takes no memory.
        #expect(try Self.take("CREATE TABLE x (id tinyint)", schema, at: 300, time: 9) == [])
        #expect(try Self.names(schema, at: 400) == ["id", "w"])
        #expect(try Self.take("ALTER TABLE u ADD v INT", schema, at: 500, time: 9) == [])
        #expect(try Self.names(schema, at: 600) == [nil, nil])
    }

    @Test("an input that can be read only once is printed correctly, or there is a note and an exit code")
    func readOnce() throws {
        let (shown, told) = try Self.inspect(piped: Self.inserts(around: Self.renaming), schema: Self.today)
        let rows = Self.rows(shown)
        let notes = shown.lines.filter { $0.contains(#""misread""#) }
        try #require(rows.count == 2 && rows[1] == #"{"id":1,"w":2}"#, "\(shown.lines)")
        // Whether the first row is printed before the statement is read depends on threads.
        if rows[0] == #"{"id":1,"v":2}"# {
            #expect(shown.error == nil && notes == [] && told == [])
        } else {
            #expect(rows[0] == rows[1] && shown.error?.code == .failure && notes.count == 1 && told.count == 1, "\(told)")
        }
        // Tables that the statement does not alter were printed correctly.
        let other = try Self.inspect(piped: Self.inserts(around: "ALTER TABLE u RENAME COLUMN v TO w"), schema: Self.today)
        #expect(other.shown.error == nil && other.told == [])
    }

    @Test("after a statement that is newer than the schema, columns are printed by their numbers")
    func laterStatement() throws {
        let file = Self.inserts(around: "ALTER TABLE t RENAME COLUMN w TO x")
        let (shown, told) = try Self.inspect(piped: file, schema: Self.today, readAt: 2)
        #expect(Self.rows(shown) == [#"{"id":1,"w":2}"#, #"{"@1":1,"@2":2}"#])
        #expect(shown.error == nil && told.count == 1 && told[0].contains("altered after the schema was read"), "\(told)")
    }

    @Test("sql does not set generated columns")
    func generated() throws {
        var file = ScriptedFile()
        Self.insert(into: &file, table: 7)
        let folder = try TemporaryFolder()
        let path = try folder.write(file.bytes)
        for (definition, statement) in [
            ("id tinyint, v tinyint AS (id + 1) STORED", "INSERT INTO `d`.`t` (`id`) VALUES (1);"),
            ("id tinyint, v tinyint", "INSERT INTO `d`.`t` (`id`, `v`) VALUES (1, 2);"),
        ] {
            let shown = try Self.inspect([path], schema: "CREATE TABLE d.t (\(definition))", format: .sql).shown
            #expect(shown.lines.filter { $0.hasPrefix("INSERT") } == [statement])
        }
    }
}
