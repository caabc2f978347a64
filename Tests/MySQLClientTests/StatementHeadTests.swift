import Testing

@testable import MySQLClient

@Suite struct StatementHeadTests {
    private static let words: [(String, [String])] = [
        ("analyze table t", ["ANALYZE", "TABLE"]),
        ("/* \(String(repeating: "DROP ", count: 900)) */ ANALYZE TABLE t", ["ANALYZE", "TABLE"]),
        ("-- FLUSH\n# FLUSH\nDROP /* why */ TABLE t", ["DROP", "TABLE"]),
        ("/*!40000 ALTER TABLE t */ ANALYZE PARTITION p", ["ALTER", "TABLE"]),
        ("XA 'secret'", ["XA"]), ("`FLUSH`", []), ("/* FLUSH", []), ("", []),
    ]

    @Test(arguments: words) func `comments do not hide the first words of a statement`(text: String, words: [String]) {
        #expect(StatementHead.words(2, of: Array(text.utf8)) == words)
    }
}
