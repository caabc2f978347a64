import BinlogInput
import Common
import Glibc
import TestSupport
import Testing

@testable import Undo

/// Inputs and their order.
@Suite struct InputTests {
    /// A file without GTIDs, as servers without them write it.
    ///
    /// - Parameter previous: GTIDs that the server had executed before it stopped using them.
    private static func anonymous(time: UInt32 = 100, previous: String? = nil) throws -> [UInt8] {
        var script = BinlogScript(time: time)
        script.time = time
        if let previous { script.add(.previousGTIDs, try GTIDSet(parsing: previous).encoded()) }
        script.query("BEGIN")
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        return script.bytes
    }

    private static func examine(_ paths: [String], _ undo: UndoEngine = UndoEngine(output: .binlog)) throws -> Verdict {
        try undo.examine(paths).verdict
    }

    /// Examines the content of a pipe.
    private static func examine(piped bytes: [UInt8], at path: String, _ undo: UndoEngine) throws -> Verdict {
        #expect(mkfifo(path, 0o600) == 0)
        var thread = pthread_t()
        let writer = Unmanaged.passRetained(PipeWriter(path, bytes))
        pthread_create(
            &thread, nil,
            { argument in
                guard let argument else { return nil }
                Unmanaged<PipeWriter>.fromOpaque(argument).takeRetainedValue().run()
                return nil
            }, writer.toOpaque())
        defer { pthread_join(thread, nil) }
        return try examine([path], undo)
    }

    @Test("a pipe is copied, because it can be read only once, and the size is reported")
    func pipe() throws {
        let folder = try TemporaryFolder()
        let bytes = try Self.anonymous()
        var told: [String] = []
        var undo = UndoEngine(output: .binlog)
        undo.temporaryFolder = folder.path("")
        undo.logLine = { told.append($0) }
        let verdict = try Self.examine(piped: bytes, at: folder.path("pipe"), undo)
        #expect(verdict.outcome == .reversible && verdict.transactionCount == 1)
        #expect(told.count == 1 && told[0].hasPrefix("copied \(bytes.count) bytes of the input to temporary files in "))
        #expect(try folder.names == ["pipe"])
    }

    @Test("with a schema, a pipe is read for definitions first, and then for rows")
    func pipeWithSchema() throws {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a", [.tiny("id"), .tiny("v")])
        script.rows(.deleteRows, 1, columnCount: 2, [[1, 2]])
        script.commit()
        script.gtid()
        script.query("ALTER TABLE a DROP COLUMN v")
        let folder = try TemporaryFolder()
        var undo = UndoEngine.rowsOnly
        undo.temporaryFolder = folder.path("")
        let tables = try TableSchema.tables(parsing: Array("CREATE TABLE shop.a (id tinyint, PRIMARY KEY (id))".utf8))
        undo.schema = SchemaStore(DatabaseSchema(tables: tables, knowsForeignKeys: true), of: "today", isLive: true, logLine: { _ in })
        let path = folder.path("pipe")
        let reasons = try Self.examine(piped: script.bytes, at: path, undo).warnings
        let reason = "`v` of `shop`.`a` was dropped, so its old values are not restored: ALTER TABLE a DROP COLUMN v (\(path) at byte "
        #expect(reasons.map { $0.hasPrefix(reason) } == [true], "\(reasons)")
    }

    private final class PipeWriter {
        let path: String
        let bytes: [UInt8]

        init(_ path: String, _ bytes: [UInt8]) {
            self.path = path
            self.bytes = bytes
        }

        func run() {
            let descriptor = open(path, O_WRONLY)
            _ = bytes.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
            close(descriptor)
        }
    }

    @Test("a file without GTIDs that is named twice, by whatever name, is refused")
    func twice() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Self.anonymous(), "binlog.000001")
        let other = folder.path("other")
        #expect(link(path, other) == 0)
        #expect { try Self.examine([path, other]) } throws: { "\($0)".contains("this input was specified twice") }
    }

    @Test("a copy of a file without GTIDs is refused, compressed or cut short")
    func copies() throws {
        let folder = try TemporaryFolder()
        let bytes = try Self.anonymous()
        let path = try folder.write(bytes, "binlog.000001")
        let later = try folder.write(Self.anonymous(time: 200), "binlog.000002")
        let archive = try folder.write(CompressedBytes.gzip(bytes), "binlog.000001.gz")
        var longer = bytes
        longer += bytes[BinlogMagic.plain.count...]
        for copy in [archive, try folder.write(longer, "copy")] {
            #expect { try Self.examine([path, copy]) } throws: { "\($0)".contains("duplicate input: \(path) contains the same changes") }
            #expect(throws: ToolError.self) { try Self.examine([path, later, copy]) }
        }
        #expect(throws: ToolError.self) { try Self.examine([later, archive]) }
    }

    @Test(
        "files without GTIDs in the wrong order are refused, and so are missing files",
        arguments: [nil, "00000000-0000-0001-0000-000000000002:1-9"])
    func order(previous: String?) throws {
        let folder = try TemporaryFolder()
        let files = try (1...3).map { number in
            try folder.write(Self.anonymous(time: UInt32(100 * number), previous: previous), "binlog.00000\(number)")
        }
        #expect(try Self.examine(files).warnings == [])
        #expect { try Self.examine([files[1], files[0]]) } throws: { "\($0)".contains("this file was written before \(files[1])") }
        #expect { try Self.examine([files[0], files[2]]) } throws: { "\($0)".contains("a file is missing between") }
        let late = try folder.write(Self.anonymous(time: 50, previous: previous), "late")
        #expect { try Self.examine([files[0], late]) } throws: { "\($0)".contains("this file was written before \(files[0])") }
        // The file's own name counts, and not that of a link.
        let link = folder.path("link")
        #expect(symlink("binlog.000001", link) == 0)
        #expect { try Self.examine([files[1], link]) } throws: { "\($0)".contains("this file was written before \(files[1])") }
    }

    @Test("a file without GTIDs that is missing between others with some is found by the names")
    func missingAnonymous() throws {
        let folder = try TemporaryFolder()
        let source = "00000000-0000-0001-0000-000000000002:"
        var first = BinlogScript(time: 100)
        first.add(.previousGTIDs, GTIDSet().encoded())
        first.begin()
        first.commit()
        let files = [
            try folder.write(first.bytes, "binlog.000001"),
            try folder.write(Self.anonymous(time: 300, previous: source + "1"), "binlog.000003"),
        ]
        #expect { try Self.examine(files) } throws: { "\($0)".contains("a file is missing between") }
        #expect { try Self.examine(files.reversed()) } throws: { "\($0)".contains("in chronological order") }
    }

    @Test("for an input of MariaDB, a GTID with a UUID is refused")
    func mariaDB() throws {
        var undo = UndoEngine.rowsOnly
        undo.transactions.included = try GTIDSet(parsing: "00000000-0000-0001-0000-000000000002:1")
        #expect { try Self.examine([Corpus.path("rows-mariadb-10.11.000002")], undo) } throws: { "\($0)".contains("was not found") }
    }
}
