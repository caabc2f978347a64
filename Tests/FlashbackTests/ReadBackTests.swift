import Common
import TestSupport
import Testing

@testable import Undo

@Suite struct ReadBackTests {
    private typealias Column = RowScript.Column

    /// Whether a server's answer is the value of a row image.
    private func isSame(_ column: Column, _ answer: String, keeping details: ReadBack.Details = []) throws -> Bool {
        var decoder = RowDecoder(format: RowScript.format)
        let map = try decoder.addTable(RowScript.tableMap([column]).span.bytes) { $0.columns[0].collation = column.collation }
        let event = RowScript.insert([column])
        let plan = try #require(try decoder.plan(for: event.span.bytes))
        var rows = try decoder.rows(of: event.span.bytes, plan: plan)
        _ = try rows.next()
        let readBack = ReadBack(map.columns[0], name: [])
        var writer = ValueWriter()
        var logged = ByteSink()
        var read = ByteSink()
        readBack.append(logged: rows.after(0), keeping: details, &writer, into: &logged)
        readBack.append(read: Array(answer.utf8), keeping: details, into: &read)
        return logged.bytes.array == read.bytes.array
    }

    @Test("another spelling of a value is the same value, and the nearest other value is not")
    func spellings() throws {
        let cases: [(column: Column, same: [String], other: [String])] = [
            (Column(type: .tiny, value: [10]), ["10", "0010"], ["1", "100", "-10"]),
            (Column(type: .newDecimal, metadata: [3, 2], value: [0x81, 50]), ["1.50", "0001.50"], ["1.51", "15"]),
            (Column(type: .float, metadata: [4], value: [0xcd, 0xcc, 0xcc, 0x3d]), ["0.10000000149011612"], ["0.1"]),
            (Column(type: .timestamp2, metadata: [2], value: [0, 0, 3, 0xe8, 50]), ["1000.50"], ["1000", "4600.50"]),
            (Column(type: .timestamp2, metadata: [0], value: [0, 0, 0, 0]), ["0"], ["1"]),
            (Column(type: .string, metadata: [0xfe, 3], value: [1, 0x61], collation: 63), ["a\0\0"], ["a", "a  "]),
            (Column(type: .varchar, metadata: [9, 0], value: [1, 0x61], collation: 8), ["a"], ["A", "a "]),
            (Column.json(1), ["1", "1.0"], ["1.0000000000000002", #""1.0""#]),
            (Column.json(0.1 + 0.2), ["0.30000000000000004"], ["0.3", "0.3000000000000001"]),
        ]
        for (column, same, other) in cases {
            for answer in same + other { #expect(try isSame(column, answer) == same.contains(answer), "\(column.type), \(answer)") }
        }
    }

    @Test("numbers that SQL takes for equal differ if the server shows that")
    func details() throws {
        let negativeZero = Column(type: .float, metadata: [4], value: [0, 0, 0, 0x80])
        #expect(try isSame(negativeZero, "0") && isSame(negativeZero, "-0", keeping: .signOfZero))
        #expect(try !isSame(negativeZero, "0", keeping: .signOfZero))
        #expect(try isSame(Column.json(1), "1.0", keeping: .zerosInJSON) && !isSame(Column.json(1), "1", keeping: .zerosInJSON))
        #expect(try isSame(Column.json(1e20), "1.0e20", keeping: .zerosInJSON))
    }

    @Test("of long values, a message shows the part that differs")
    func longValues() throws {
        let text = Column(type: .varchar, metadata: [9, 0], value: [0])
        let map = try TableMapEvent(decoding: RowScript.tableMap([text]).span.bytes, checksum: .crc32)
        let (start, end) = (String(repeating: "a", count: 500), String(repeating: "z", count: 500))
        let shown = ReadBack(map.columns[0], name: []).shown(Array("\(start)1\(end)".utf8), Array("\(start)2\(end)".utf8))
        #expect(shown.0.contains("a1z") && shown.1.contains("a2z") && shown.0.count < 100)
    }
}
