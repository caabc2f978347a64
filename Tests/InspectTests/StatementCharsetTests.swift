import Common
import Foundation
import TestSupport
import Testing

@testable import binlog_inspect

/// Statements of clients that do not use UTF-8.
@Suite struct StatementCharsetTests {
    private static let latin1: UInt16 = 8
    private static let statement = Array("INSERT INTO t VALUES ('M".utf8) + [0xfc] + Array("ller')".utf8)

    private func inspect(_ file: ScriptedFile, _ format: PrintOptions.Format, statementCharset: Charset = .unknown) throws -> Inspected {
        let folder = try TemporaryFolder()
        let options = PrintOptions(format: format, statementCharset: statementCharset)
        return try Inspected([try folder.write(file.bytes)], InspectOptions(print: options))
    }

    /// A statement alone, then a row with its statement, from a client with Latin-1.
    private func file() -> ScriptedFile {
        var file = ScriptedFile()
        file.query(Array("CREATE TABLE t".utf8) + [0xfc] + Array("r (a BLOB)".utf8), client: Self.latin1)
        file.query(Array("BEGIN".utf8), client: Self.latin1)
        file.add(.rowsQuery, [UInt8(Self.statement.count)] + Self.statement)
        file.table()
        file.insert([[1]])
        file.commit()
        return file
    }

    @Test(
        "text, json and the history of a row have the characters that the client wrote",
        arguments: [PrintOptions.Format.text, .json, .history])
    func shown(format: PrintOptions.Format) throws {
        let lines = try inspect(file(), format).lines
        #expect(lines.contains { $0.contains("INSERT INTO t VALUES ('Müller')") })
        #expect(format == .history || lines.contains { $0.contains("CREATE TABLE tür (a BLOB)") })
        #expect(!lines.contains { $0.contains("query_bytes") || $0.contains("\u{fffd}") })
    }

    @Test("sql has the original bytes of a statement")
    func sql() throws {
        let folder = try TemporaryFolder()
        var file = ScriptedFile()
        file.query(Self.statement, client: Self.latin1)
        let output = folder.path("out")
        #expect(FileManager.default.createFile(atPath: output, contents: nil))
        let handle = try #require(FileHandle(forWritingAtPath: output))
        var inspection = Inspection(
            of: [try folder.write(file.bytes)], InspectOptions(print: PrintOptions(format: .sql)),
            output: ResultFile(descriptor: handle.fileDescriptor))
        try inspection.run()
        try handle.close()
        #expect(try Data(folder.bytes("out")).range(of: Data(Self.statement)) != nil)
    }

    @Test("if the character set is not known, the text stays readable, and json also has the original bytes")
    func unknown() throws {
        var file = ScriptedFile(serverVersion: "10.11.19-MariaDB")
        file.group(1)
        file.add(.annotateRows, Self.statement)
        file.table()
        file.insert([[1]])
        file.commit()
        let base64 = Data(Self.statement).base64EncodedString()
        let line = try inspect(file, .json).lines[0]
        #expect(line.contains(#""query":"INSERT INTO t VALUES ('M\\xfcller')","query_bytes":{"base64":"\#(base64)"}"#))
        #expect(try inspect(file, .text).lines.contains { $0.hasSuffix(#"  INSERT INTO t VALUES ('M\xfcller')"#) })
        #expect(try inspect(file, .json, statementCharset: .latin1).lines[0].contains(#""query":"INSERT INTO t VALUES ('Müller')""#))
    }

    @Test("the character set is known in every part of a long transaction", .enabled(if: runsAllTests))
    func longTransaction() throws {
        var file = ScriptedFile()
        file.query(Array("BEGIN".utf8), client: Self.latin1)
        for _ in 0..<4 {
            file.add(.rowsQuery, [UInt8(Self.statement.count)] + Self.statement)
            file.table()
            file.insert([[UInt8](repeating: 1, count: EventBatch.maxBytes)])
        }
        file.commit()
        let lines = try inspect(file, .json).lines
        #expect(lines.count { $0.contains("('Müller')") } == 4)
    }

    @Test("a user variable is printed in its own character set")
    func variable() throws {
        var file = ScriptedFile()
        var body: [UInt8] = [1, 0, 0, 0, UInt8(ascii: "v"), 0, 0]
        body.append(littleEndian: UInt32(Self.latin1))
        file.add(.userVar, body + [1, 0, 0, 0, 0xfc, 0])
        file.query(Array("INSERT INTO t VALUES (@v)".utf8), client: Self.latin1)
        #expect(try inspect(file, .text).lines.contains { $0.contains("@`v`='ü' collation=8") })
    }
}

extension ScriptedFile {
    /// Adds a statement of a client whose character_set_client has this collation.
    fileprivate mutating func query(_ text: [UInt8], client: UInt16) {
        // After the thread, the time, the database's length and an error: Q_CHARSET_CODE with three collations.
        var body: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 7, 0, 4]
        for _ in 0..<3 { body.append(littleEndian: client) }
        add(.query, body + [UInt8(ascii: "d"), 0] + text)
    }
}
