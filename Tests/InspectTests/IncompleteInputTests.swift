import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// A replay, an audit file and a history stop at a gap. A listing reports it.
@Suite struct IncompleteInputTests {
    private static let formats: [PrintOptions.Format] = [.sql, .csv, .history, .text, .json]
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// The file `number` is begun at 00:N0, and inserts the value `rowN` into `d.t` five minutes later.
    private func file(_ number: UInt64, named name: String? = nil) throws -> String {
        var file = ScriptedFile(begun: UInt32(number * 600))
        file.time = UInt32(number * 600 + 300)
        var previous = GTIDSet()
        if number > 1 { previous.insert(source: .sample, range: 1...number - 1) }
        file.add(.previousGTIDs, previous.encoded())
        var gtid = [0] + SourceID.sample.bytes
        gtid.append(littleEndian: number)
        file.add(.gtid, gtid)
        file.query("BEGIN")
        file.table()
        file.insert([Array("row\(number)".utf8)])
        file.commit()
        return try folder.write(file.bytes, name ?? "binlog.00000\(number)")
    }

    /// - Returns: also the error and the lines on stderr as one text.
    private func inspect(_ format: PrintOptions.Format, _ arguments: [String], _ inputs: [String]) throws -> (Inspected, String) {
        let filters = try FilterOptions.parse(arguments)
        var told: [String] = []
        var options = InspectOptions()
        options.filter = try filters.transactions()
        options.print = PrintOptions(format: format, rows: try filters.rows())
        options.logLine = { told.append($0) }
        let result = try Inspected(inputs, options)
        return (result, (told + [result.error.map { "\($0)" } ?? ""]).joined(separator: "\n"))
    }

    private func expectRefusal(_ format: PrintOptions.Format, _ arguments: [String], _ inputs: [String], _ reason: String) throws {
        let (result, messages) = try inspect(format, arguments, inputs)
        #expect(result.error?.code == ([.text, .json].contains(format) ? nil : .usage) && messages.contains(reason), "\(messages)")
    }

    @Test(arguments: formats)
    func `a missing file ends all but a listing`(format: PrintOptions.Format) throws {
        try expectRefusal(format, [], [file(1), file(3)], "a file is missing between")
        try expectRefusal(format, [], [file(1, named: "a"), file(3, named: "b")], "transactions are missing between")
        let (result, messages) = try inspect(format, ["--since", "1970-01-01T00:31Z"], [file(1), file(3)])
        #expect(result.error == nil && !messages.contains("missing"), "\(messages)")
    }

    @Test func `files in the wrong order are refused before a replay begins`() throws {
        for inputs in [try [file(2), file(1)], try [file(3, named: "a"), file(2, named: "b")]] {
            let (result, messages) = try inspect(.sql, [], inputs)
            #expect(result.error?.code == .usage && messages.contains("chronological order") && result.lines.allSatisfy(\.isEmpty))
            #expect(try inspect(.text, [], inputs).0.error == nil)
            #expect(try inspect(.sql, ["--gtid", "\(SourceID.sample):2"], inputs).0.error == nil)
            #expect(try inspect(.sql, [], inputs.reversed()).0.error == nil)
        }
    }

    @Test func `a replay has nothing from after the gap`() throws {
        func statements(_ inputs: [String]) throws -> [String] { try inspect(.sql, [], inputs).0.lines.filter { $0.hasPrefix("INSERT") } }
        #expect(try statements([file(1)]).count == 1)
        #expect(try statements([file(1), file(3)]) == statements([file(1)]))
    }

    @Test(arguments: formats)
    func `an input must reach back to the start of the range`(format: PrintOptions.Format) throws {
        let since = ["--since", "1970-01-01T00:01Z"]
        try expectRefusal(format, since, [file(2)], "the log starts with")
        #expect(try inspect(format, since, [file(1), file(2)]).0.error == nil)
    }

    @Test(arguments: ["CREATE TABLE d.u (a INT)", "RENAME TABLE d.t TO d.u", "TRUNCATE d.u", "DROP TABLE d.u"])
    func `a name in a statement is right without row changes`(statement: String) throws {
        var later = ScriptedFile(begun: 1200)
        later.query(statement)
        let inputs = [try file(1), try folder.write(later.bytes, "binlog.000002")]
        let (result, messages) = try inspect(.sql, ["--table", "d.t,d.u", "--type", "insert"], inputs)
        #expect(result.error == nil, "\(messages)")
        try expectRefusal(.sql, ["--table", "d.t,d.v", "--type", "insert"], inputs, "'d.v' matches no table")
    }

    @Test(arguments: [PrintOptions.Format.text, .json, .summary, .csv])
    func `a condition on a column that a row image lacks fails in each format`(format: PrintOptions.Format) throws {
        var file = ScriptedFile()
        file.query("BEGIN")
        file.table(columns: ["a", "b"])
        file.insert([[1]], columnCount: 2)
        file.commit()
        let (result, messages) = try inspect(format, ["--where", "b=1"], [try folder.write(file.bytes)])
        #expect(result.error?.code == .failure && messages.contains("could not be evaluated"), "\(messages)")
    }

    @Test(arguments: formats)
    func `absent GTIDs and misspelt names fail all but a listing`(format: PrintOptions.Format) throws {
        for numbers in ["1-2", "2-3"] {
            try expectRefusal(format, ["--gtid", "\(SourceID.sample):\(numbers)"], [file(2)], "was not found in any input")
        }
        try expectRefusal(format, ["--table", "d.tt"], [file(1)], "matches no table")
    }
}
