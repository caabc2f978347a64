import Common
import TestSupport
import Testing

@Suite struct JSONLiteralTests {
    @Test("SQL has a double of JSON as a literal, unless every server parses its text exactly")
    func doublesInJSON() throws {
        for number in [0, 1, -2.5, 19.99, 0.000_012_5, 1_234_567.891] { #expect(try RowScript.write(.json(number))[1].hasPrefix("CAST(")) }
        for number in [0.1 + 0.2, 1.0 / 3, 1.5e-30, 1e23] { #expect(try RowScript.write(.json(number))[1].contains("JSON_ARRAY(")) }
    }

    @Test("SQL has a binary string of JSON in the form that keeps its type on MySQL 5.7")
    func binaryInJSON() throws {
        for (type, literal) in [(15, "(_binary x'ff')"), (253, "(CAST(x'ff' AS BINARY))"), (16, "(x'ff')")] as [(UInt8, String)] {
            #expect(
                try RowScript.write(RowScript.Column(type: .json, metadata: [4], value: [4, 0, 0, 0, 15, type, 1, 0xff]))[1].contains(
                    literal))
        }
    }
}
