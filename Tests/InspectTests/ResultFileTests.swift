import ArgumentParser
import Common
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// `--result-file`.
@Suite struct ResultFileTests {
    private static func inspect(_ input: String, into path: String) throws {
        let output = ResultFile(try OutputFile(path: path, mode: OutputFile.mode(replacing: path, inputs: [input])))
        var inspection = Inspection(of: [input], InspectOptions(), output: output)
        try inspection.run()
        try output.finish()
    }

    @Test("the file has the output of stdout, and appears when everything is written")
    func whole() throws {
        let folder = try TemporaryFolder()
        let input = Corpus.path("mysql-9.7.4-anonymous.000001")
        _ = try folder.write([1, 2, 3], "out")
        try Self.inspect(input, into: folder.path("out"))
        let lines = String(decoding: try folder.bytes("out"), as: UTF8.self).split(separator: "\n").map(String.init)
        #expect(try lines == Inspected([input]).lines)
        #expect(try folder.names == ["out"])
    }

    @Test("after an error, the old file is unchanged, and there is no incomplete one")
    func damaged() throws {
        let folder = try TemporaryFolder()
        let input = try folder.write(Array(try Corpus.bytes("mysql-9.7.4-anonymous.000001").dropLast(5)))
        _ = try folder.write([1, 2, 3], "out")
        #expect(throws: ToolError.self) { try Self.inspect(input, into: folder.path("out")) }
        #expect(try folder.bytes("out") == [1, 2, 3])
        #expect(try folder.names == ["binlog.000001", "out"])
    }

    @Test("an input is never replaced, and output without an end is not written to a file")
    func refused() throws {
        let folder = try TemporaryFolder()
        let input = try folder.write(try Corpus.bytes("mysql-9.7.4-anonymous.000001"))
        #expect(throws: ToolError.self) { try Self.inspect(input, into: input) }
        #expect((try? BinlogInspect.parse(["-r", "out", "--follow", "binlog.000012"])) == nil)
        #expect(throws: Never.self) { try BinlogInspect.parse(["-r", "out", "binlog.000012"]) }
    }
}
