import Testing

@testable import NodeRows

@Suite struct VerdictTests {
    /// Each scenario has three reads, the log's evidence, and the expected verdict. The letters are the row's versions on the primary, on
    /// the replica, and on the primary again; `-` means that the row does not exist.
    static let scenarios: [(String, LogEvidence.Trace, Verdict)] = [
        ("aaa", .untouched, .equal),
        ("---", .untouched, .equal),
        // The replica is read before or after a change.
        ("aab", .touched, .equal),
        ("abb", .touched, .equal),
        ("a--", .untouched, .equal),
        ("aba", .untouched, .differs(.changed)),
        ("a-a", .untouched, .differs(.missing)),
        ("-a-", .untouched, .differs(.extra)),
        // A value changes and changes back, or a row is inserted and deleted.
        ("aba", .touched, .undecided),
        ("-a-", .touched, .undecided),
        ("aba", .rewritten, .equal),
        // A counter that changes all the time.
        ("abc", .rewritten, .equal),
        ("abc", .touched, .undecided),
        // Two cascades change the row, and cascades are not logged.
        ("ab-", .untouched, .undecided),
    ]

    private func verdict(_ reads: String, _ trace: LogEvidence.Trace, isStrict: Bool = true) -> Verdict {
        let rows = reads.map { $0 == "-" ? nil : RowVersion(hash: "\($0)", documents: []) }
        return Verdict(first: rows[0], replica: rows[1], second: rows[2], trace: trace, isStrict: isStrict)
    }

    @Test(arguments: scenarios) func `a row differs only if it has not changed during the round`(
        reads: String, trace: LogEvidence.Trace, expected: Verdict
    ) {
        #expect(verdict(reads, trace) == expected)
    }

    @Test func `a whole row in the log proves nothing about a replica that skips errors`() {
        #expect(verdict("a-b", .rewritten, isStrict: false) == .undecided)
    }

    @Test(arguments: ["float", "double"]) func `negative zero is hashed like zero, because a SQL dump loses its sign`(type: String) {
        let column = ComparedColumn(["x", type, type, "", "", "0", "YES", ""], place: 0)
        #expect(column.hashed == "IF(`x` = 0, '0', IFNULL(CONCAT(`x`), 'N'))")
    }

    private func match(_ one: String?, _ other: String?) -> Bool {
        let versions = [one, other].map { RowVersion(hash: "1", documents: [$0.map { Array($0.utf8) }]) }
        return RowVersion.match(versions[0], versions[1])
    }

    @Test func `the last digit of a fraction in JSON does not count`() {
        #expect(match(#"{"a": [2.50, -0.30000000000000004]}"#, #"{"a": [2.5, -0.3]}"#))
        #expect(match("[1.0000000000000049e-7]", "[1.0000000000000051e-7]"))
        #expect(match("[10000000000000000000000000]", "[1e25]"))
        let many = (1...500).map { Double($0) / 7 }
        #expect(match("\(many)", "\(many.map(\.nextUp))"))
        #expect(!match("\(many)", "\(many.dropLast() + [71.4285714286])"))
    }

    @Test(arguments: [
        ("[0.1]", "[0.1000000001]"), ("[0.5, 0.5]", "[-0.5, -0.5]"), ("[1.5, 2.5]", "[2.5, 1.5]"), ("[1]", "[1.0]"),
        ("[0.5]", "[0.5, 0.5]"),
        ("[18446744073709551615]", "[18446744073709551614]"), (#"["2.50"]"#, #"["2.5"]"#), (#"["\"", "1.50"]"#, #"["\"", "1.5"]"#),
        ("null", nil as String?),
    ]) func `any other difference in JSON counts`(one: String, other: String?) {
        #expect(match(one, one) && !match(one, other))
    }
}
