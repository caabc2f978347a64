import Common
import TestSupport
import Testing

@Suite struct SavedTextTests {
    private static let text = "password\r\nMüller €😀"

    private static func utf16(_ isBigEndian: Bool, hasMark: Bool) -> [UInt8] {
        ((hasMark ? "\u{feff}" : "") + text).utf16.flatMap { unit in
            isBigEndian ? [UInt8(unit >> 8), UInt8(unit & 255)] : [UInt8(unit & 255), UInt8(unit >> 8)]
        }
    }

    @Test("the text is the same in every encoding")
    func encodings() {
        let expected = Array(Self.text.utf8)
        #expect(SavedText.utf8(expected) == expected)
        #expect(SavedText.utf8([0xef, 0xbb, 0xbf] + expected) == expected)
        for isBigEndian in [false, true] {
            #expect(SavedText.utf8(Self.utf16(isBigEndian, hasMark: true)) == expected)
        }
    }

    @Test(arguments: [false, true]) func `UTF-16 without a byte-order mark is refused with the cause`(isBigEndian: Bool) {
        let bytes = Self.utf16(isBigEndian, hasMark: false)
        #expect(SavedText.utf8(bytes) == bytes)
        let failure = #expect(throws: ShortFile.Failure.self) { try ShortFile.text(of: bytes) }
        #expect(failure?.reason.hasPrefix("line 1 has a zero byte, as in UTF-16") == true)
    }

    @Test(arguments: [("", [""]), ("a\nb\r\nc\rd", ["a", "b", "c", "d"]), ("\r\r\n\n\r", ["", "", "", "", ""]), ("a\u{c}b", ["a\u{c}b"])])
    func `a line ends with LF, CR LF or CR`(text: String, lines: [String]) {
        #expect(SavedText.lines(Array(text.utf8)).map { String(decoding: $0, as: UTF8.self) } == lines)
    }

    @Test func `a letter of Windows-1252 is refused with its line`() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(Array("a: b\r\n\r\n# Z".utf8) + [0xfc] + Array("rich\r\n".utf8))
        let failure = #expect(throws: ShortFile.Failure.self) { try ShortFile.readString(path) }
        #expect(failure?.reason == "line 3 has a character that is not UTF-8; save the file as UTF-8")
    }

    @Test(
        "bytes that are not UTF-16 do not change",
        arguments: [[], [0], [0x61, 0], [0xfc, 0x61], [0, 0, 0, 0], [0x61, 0, 0, 0x62]] as [[UInt8]])
    func others(bytes: [UInt8]) { #expect(SavedText.utf8(bytes) == bytes) }
}
