@testable import Common
import TestSupport
import Testing

@Suite struct JSONBTests {
    private func text(_ document: [UInt8]) throws -> String {
        var sink = ByteSink()
        try document.span.bytes.withUnsafeBytes { bytes throws(CodecError) in try JSONBWriter.write(text: bytes, into: &sink) }
        return sink.string
    }

    private func sql(_ document: [UInt8]) throws -> String {
        var sink = ByteSink()
        var scratch = ByteSink()
        try document.span.bytes.withUnsafeBytes { bytes throws(CodecError) in
            try JSONBWriter.write(sql: bytes, scratch: &scratch, into: &sink)
        }
        return sink.string
    }

    private func apply(_ changes: [UInt8], to document: [UInt8]) throws -> [UInt8] { try JSONScript.apply(changes, to: document) }

    private func diff(_ operation: JSONDiff.Operation, _ path: String, _ value: [UInt8] = []) -> [UInt8] {
        JSONScript.change(operation, path, value)
    }

    private let two: [UInt8] = [5, 2, 0]
    /// {"a": 1, "b": [true, null]}
    private let sample: [UInt8] = [
        0, 2, 0, 32, 0, 18, 0, 1, 0, 19, 0, 1, 0, 5, 1, 0, 2, 20, 0, 0x61, 0x62, 2, 0, 12, 0, 4, 1, 0, 4, 0, 0, 0, 0,
    ]

    @Test("scalars")
    func scalars() throws {
        #expect(try text([]) == "null")
        #expect(try text([4, 1]) == "true")
        #expect(try text([5, 0xff, 0xff]) == "-1")
        #expect(try text([6, 0xff, 0xff]) == "65535")
        #expect(try text([12, 3] + Array("a\"b".utf8)) == #""a\"b""#)
        #expect(try text([11] + [0, 0, 0, 0, 0, 0, 0xf0, 0x3f]) == "1.0")
        #expect(try text([15, 246, 4, 3, 2, 0x81, 0x05]) == "1.05")
        #expect(try text([15, 16, 2, 1, 5]) == #""base64:type16:AQU=""#)
        #expect(throws: CodecError.self) { try text([14]) }
        #expect(throws: CodecError.self) { try text([12, 9, 0x61]) }
    }

    @Test("SQL casts the text where that makes the same types, and builds the document where it does not")
    func expressions() throws {
        #expect(try sql([4, 0]) == "CAST(_utf8mb4'null' AS JSON)")
        #expect(try sql([6, 5, 0]) == "JSON_EXTRACT(JSON_ARRAY(CAST(5 AS UNSIGNED)),'$[0]')")
        #expect(try sql(sample) == #"CAST(_utf8mb4'{"a": 1, "b": [true, null]}' AS JSON)"#)
        #expect(try sql([12, 2, 0xc3, 0xa9]) == "CAST(_utf8mb4 x'22c3a922' AS JSON)")
    }

    @Test("a document of which each part is replaced by itself stays what it is, and as the server laid it out")
    func replacedByItself() throws {
        #expect(try apply(JSONScript.replacements(in: sample), to: sample) == sample)
        let recorded = try RecordedTables("rows-mysql-9.7.4-full.000001")
        for case let document? in recorded.tables.values.flatMap(\.values).joined().map(\.document) {
            #expect(try text(apply(JSONScript.replacements(in: document), to: document)) == text(document))
        }
        for row in recorded.tables["special"] ?? [:] {
            let document = row.value[1].document ?? []
            guard !document.isEmpty else { continue }
            #expect(try apply(JSONScript.replacements(in: document), to: document) == document, "\(row.key)")
        }
    }

    @Test("a large document is written as SQL in pieces, and is the same")
    func largeSQL() throws {
        for character in ["'", "é"] {
            let document = try JSONScript.array([two, JSONScript.string(String(repeating: character, count: 1 << 20)), two])
            let pieces = Pieces()
            var sink = ByteSink(capacity: 64)
            sink.drain = { pieces.append($0.array) }
            let isWritten = try document.span.bytes.withUnsafeBytes { bytes throws(CodecError) in
                try JSONBWriter.write(large: bytes, into: &sink)
            }
            pieces.append(sink.bytes.array)
            #expect(isWritten && pieces.largest < 1 << 19)
            // The text of a failure would be megabytes long.
            let isSame = try String(decoding: pieces.bytes, as: UTF8.self) == sql(document)
            #expect(isSame)
        }
        var sink = ByteSink()
        let unsigned: [UInt8] = [JSONB.uint16, 5, 0]
        #expect(try !unsigned.span.bytes.withUnsafeBytes { bytes throws(CodecError) in try JSONBWriter.write(large: bytes, into: &sink) })
        #expect(sink.count == 0)
    }

    private final class Pieces {
        private(set) var bytes: [UInt8] = []
        private(set) var largest = 0

        func append(_ piece: [UInt8]) {
            bytes += piece
            largest = max(largest, piece.count)
        }
    }

    @Test("for readers whose numbers are doubles, integers of 64 bits are strings")
    func quoted() throws {
        let long: [UInt8] = [9, 1, 0, 0, 0, 0, 0, 0, 0x80]
        let document = try JSONScript.array([long, two])
        #expect(try text(document) == "[-9223372036854775807, 2]")
        var sink = ByteSink(capacity: 64)
        try document.span.bytes.withUnsafeBytes { bytes throws(CodecError) in
            try JSONBWriter.write(text: bytes, quotesInt64: true, into: &sink)
        }
        #expect(sink.string == "[\"-9223372036854775807\", 2]")
    }

    /// Too long for the small format.
    private let long = JSONScript.string(String(repeating: "z", count: 70_000))

    @Test("what does not fit the small format is written in the large one")
    func largeFormat() throws {
        let inner = try JSONScript.array([two, [7, 1, 0, 1, 0]])
        let document = try apply(diff(.insert, "$.l", inner) + diff(.insert, "$.k", long), to: JSONScript.emptyObject)
        #expect(document[0] == JSONB.largeObject)
        #expect(try text(document).hasSuffix("zz\", \"l\": [2, 65537]}"))
        #expect(try apply(diff(.remove, "$.k"), to: document) == apply(diff(.insert, "$.l", inner), to: JSONScript.emptyObject))
    }

    @Test(
        "what is deep inside, and needs the large format, is not written again for each container around it",
        .timeLimit(.minutes(computingMinutes)))
    func deepLargeFormat() throws {
        var nested = JSONScript.emptyArray
        for _ in 0..<90 { nested = try JSONScript.array([nested, two]) }
        let path = "$" + String(repeating: "[0]", count: 91)
        let changed = try apply(diff(.insert, path, long), to: nested)
        #expect(changed[0] == JSONB.largeArray)
        #expect(try apply(diff(.remove, path), to: changed) == nested)
    }

    @Test("changes replace, insert and remove, the order of members kept")
    func diffs() throws {
        #expect(try text(apply(diff(.replace, "$.a", two), to: sample)) == #"{"a": 2, "b": [true, null]}"#)
        #expect(
            try text(apply(diff(.insert, "$.aa", two) + diff(.insert, "$.\"0 \"", two), to: sample))
                == #"{"a": 1, "b": [true, null], "0 ": 2, "aa": 2}"#)
        #expect(try text(apply(diff(.insert, "$.b[1]", two), to: sample)) == #"{"a": 1, "b": [true, 2, null]}"#)
        #expect(try text(apply(diff(.insert, "$.b[7]", two), to: sample)) == #"{"a": 1, "b": [true, null, 2]}"#)
        #expect(try text(apply(diff(.remove, "$.b[0]") + diff(.remove, "$.a"), to: sample)) == #"{"b": [null]}"#)
        #expect(try text(apply(diff(.replace, "$", two), to: sample)) == "2")
        #expect(throws: CodecError.self) { try apply(diff(.replace, "$.c", two), to: sample) }
        #expect(throws: CodecError.self) { try apply(diff(.remove, "$.a[0]"), to: sample) }
        #expect(throws: CodecError.self) { try apply(diff(.remove, "$.*"), to: sample) }
        #expect(throws: CodecError.self) { try apply([7, 1, 0x24], to: sample) }
    }

    @Test("a document that contains itself or is too deep is an error")
    func hostile() throws {
        // An array whose two elements both are at offset 4 of the rest, that is, share their bytes at every level.
        var bomb: [UInt8] = []
        for _ in 0..<60 { bomb += [2, 0, 0xff, 0xff, 2, 10, 0, 2, 10, 0] }
        for start in stride(from: 0, to: bomb.count, by: 10) {
            let size = bomb.count - start
            bomb[start + 2] = UInt8(size & 255)
            bomb[start + 3] = UInt8(size >> 8)
        }
        #expect(throws: CodecError.self) { try text([2] + bomb) }
        // A thousand elements that are all the same string.
        let string = [UInt8](JSONScript.string(String(repeating: "x", count: 20_000)).dropFirst())
        let count = 1000
        let head = 4 + 3 * count
        var shared: [UInt8] = [JSONB.smallArray]
        for number in [count, head + string.count] { shared.append(littleEndian: UInt16(number)) }
        for _ in 0..<count {
            shared.append(JSONB.string)
            shared.append(littleEndian: UInt16(head))
        }
        #expect(throws: CodecError.self) { try apply(diff(.insert, "$[0]", two), to: shared + string) }
        var deep = JSONScript.emptyArray
        for _ in 0..<99 { deep = try JSONScript.array([deep]) }
        #expect(try text(deep).hasPrefix("[[["))
        deep = try JSONScript.array([deep])
        #expect(throws: CodecError.self) { try text(deep) }
        // An element that points back at its own array.
        #expect(throws: CodecError.self) { try text([2, 1, 0, 7, 0, 2, 0, 0]) }
    }
}
