import Common
import TestSupport
import Testing

@testable import binlog_inspect

@Suite struct TextWritingTests {
    private func text(_ body: (inout ByteSink) -> Void) -> String {
        var sink = ByteSink()
        body(&sink)
        return sink.string
    }

    private func excerpt(_ bytes: [UInt8], _ limit: Int = 80) -> String { text { $0.append(excerpt: bytes.span.bytes, limit: limit) } }

    @Test(
        "times are those of the Gregorian calendar in UTC",
        arguments: [
            (0, "1970-01-01T00:00:00Z"), (951_782_399, "2000-02-28T23:59:59Z"), (951_782_400, "2000-02-29T00:00:00Z"),
            (1_709_251_200, "2024-03-01T00:00:00Z"), (4_107_542_400, "2100-03-01T00:00:00Z"), (4_294_967_295, "2106-02-07T06:28:15Z"),
        ])
    func times(seconds: UInt64, expected: String) {
        #expect(text { $0.append(time: seconds) } == expected)
        #expect(text { $0.append(microsecondTime: seconds * 1_000_000 + 42) } == expected.dropLast() + ".000042Z")
    }

    @Test("numbers are padded, and the largest is complete")
    func numbers() {
        #expect(text { $0.append(spacePadded: 42, width: 5) } == "   42")
        #expect(text { $0.append(zeroPadded: 7, width: 2) } == "07")
        #expect(text { $0.append(decimal: UInt64.max) } == "18446744073709551615")
        #expect(text { $0.append(signed: Int64.min) } == "-9223372036854775808")
    }

    @Test(
        "characters that control a terminal are escaped in values, also between two parts of a long one",
        arguments: [0, 5, (16 << 10) - 2, (16 << 10) - 1], [PrintOptions.Format.text, .json])
    func controls(padding: Int, format: PrintOptions.Format) throws {
        let pad = String(repeating: "x", count: padding)
        var file = ScriptedFile()
        file.query("BEGIN")
        file.table(name: "t\u{202e}")
        file.insert([Array("\(pad)\u{202e}§\u{9b}‰\u{2069}".utf8)])
        file.commit()
        let folder = try TemporaryFolder()
        let output = try Inspected([folder.write(file.bytes)], InspectOptions(print: PrintOptions(format: format))).lines.joined()
        #expect(output.contains(pad + #"\u202e§\u009b‰\u2069"#))
        #expect(!output.unicodeScalars.contains("\u{202e}"))
    }

    @Test("a BEGIN that differs from the one before in any byte is printed as if it were the first")
    func begins() throws {
        // The thread, the time, the length of the database, the error, the length of the variables; the charsets and NOW(6); the texts.
        let begin: [UInt8] = [9, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 11, 0] + [4, 8, 0, 8, 0, 8, 0, 13, 1, 2, 3] + Array("d\0BEGIN".utf8)
        let folder = try TemporaryFolder()
        /// The details of the last statement.
        func details(_ bodies: [[UInt8]]) throws -> Substring? {
            var file = ScriptedFile()
            for body in bodies {
                file.add(.anonymousGTID, [UInt8](repeating: 0, count: 25))
                file.add(.query, body)
                file.commit()
            }
            let lines = try Inspected([folder.write(file.bytes)]).events.filter { $0.contains("Query") }
            return lines.count == bodies.count ? lines.last?.dropFirst(12) : nil
        }
        #expect(try details([begin, begin])?.hasSuffix("db=d thread=9 BEGIN") == true)
        for place in begin.indices {
            var other = begin
            // This also makes UCS-2 of latin1, which changes the text.
            other[place] ^= 0x2b
            #expect(try details([begin, other]) == details([other]), "byte \(place)")
        }
    }

    @Test("a statement is printed on one line, cut between characters, without control characters")
    func excerpts() {
        #expect(excerpt(Array("  SELECT\n\t 1 ".utf8)) == "SELECT 1")
        #expect(excerpt(Array("añb€c😀d".utf8), 4) == "añb€…")
        #expect((3...7).map { excerpt(Array("ab c  de ".utf8), $0) } == ["ab…", "ab c…", "ab c…", "ab c d…", "ab c de"])
        #expect(excerpt(Array("añb€".utf8), 4) == "añb€")
        #expect(excerpt([0x61, 0x1b, 0x5b, 0x62, 0x7f, 0xc2, 0x9b]) == "a?[b??")
        #expect(excerpt(Array("a\u{202e}b\u{2066}c§‰".utf8)) == "a?b?c§‰")
        #expect(excerpt([0xff, 0x61, 0xe2, 0x82, 0x62, 0xed, 0xa0, 0x80, 0xf0, 0x9f, 0x98]) == "?a??b??????")
    }
}
