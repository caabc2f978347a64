import Common
import TestSupport
import Testing

@testable import BinlogInput

/// Long lists of `IN (…)`, and series of OR, which are searched by keys.
@Suite struct ValueListTests {
    private static let texts: [String] = [
        "Zurich", "zurich", "Zürich", "Zuerich", "Zyrich", "Zurich ", "Zu rich", "Zurich\t", "Straße", "Strasse", "Strase", "Москва",
        "МОСКВА", "ｂｅｒｎ", "Bern", "Be\u{AD}rn", "ccs", "cscs", "한", "\u{1112}\u{1161}\u{11AB}", "😀", "😁", "", " ", "üüüüüü", "yyyyyy",
    ]

    /// The results of a condition for one value of the column `a`.
    private func truths(of conditions: [String], for column: RowScript.Column) throws -> [Truth] {
        var decoder = RowDecoder(format: RowScript.format)
        let map = try decoder.addTable(RowScript.tableMap([column]).span.bytes) { table in
            (table.columns[0].name, table.columns[0].collation, table.columns[0].isUnsigned) = ("a", column.collation, column.isUnsigned)
        }
        let event = RowScript.insert([column])
        let found = try decoder.plan(for: event.span.bytes)
        let plan = try #require(found)
        var rows = try decoder.rows(of: event.span.bytes, plan: plan)
        _ = try rows.next()
        var scratch = ComparisonScratch()
        var truths: [Truth] = []
        for text in conditions {
            let condition = try RowCondition(parsing: text)
            var compiler = ConditionCompiler(condition, map, indices: condition.columns.map { _ in 0 })
            var expression = try compiler.compile()
            if case .any(let parts) = expression, parts.count == 1 { expression = parts[0] }
            if case .test(let test) = expression { truths.append(test.truth(of: rows.after(0), &scratch)) }
        }
        try #require(truths.count == conditions.count)
        return truths
    }

    /// Checks that each value decides in a list as it does alone.
    ///
    /// - Parameter others: Values that differ from the column's, and make the list long.
    /// - Returns: The result for each value.
    @discardableResult
    private func compare(_ values: [String], with column: RowScript.Column, among others: [String]) throws -> [Truth] {
        let lists = values.map { others + [$0] }
        let alone = try truths(of: values.map { "a = \($0)" }, for: column)
        let rest = try truths(of: others.map { "a = \($0)" }, for: column).reduce(Truth.no) { $0.or($1) }
        let expected = alone.map { $0.or(rest) }
        #expect(try truths(of: lists.map { "a IN (\($0.joined(separator: ", ")))" }, for: column) == expected)
        #expect(try truths(of: lists.map { "a = " + $0.joined(separator: " OR a = ") }, for: column) == expected)
        return alone
    }

    @Test(
        "texts match in a list as they do alone, in each kind of collation", arguments: [255, 45, 46, 309, 274, 236, 63, nil] as [UInt64?])
    func texts(collation: UInt64?) throws {
        let values = Self.texts.map { "'\($0)'" }
        for (place, text) in Self.texts.enumerated() {
            let column = RowScript.Column(
                type: .varchar, metadata: [200, 0], value: [UInt8(text.utf8.count)] + text.utf8, collation: collation)
            #expect(try compare(values, with: column, among: ["'1'", "'2'", "'3'", "'4'"])[place] == .yes)
        }
    }

    @Test("one BINARY applies to a whole list, but only to its own comparison in a series of OR")
    func binary() throws {
        let column = RowScript.Column(type: .varchar, metadata: [200, 0], value: [4] + Array("Bern".utf8), collation: 255)
        let series = "a = BINARY 'x' OR a = '1' OR a = '2' OR a = '3' OR a = "
        let conditions = ["a IN (BINARY 'x', 'bern')", "a IN (BINARY 'x', 'Bern')", series + "'bern'", series + "BINARY 'bern'"]
        #expect(try truths(of: conditions, for: column) == [.no, .yes, .yes, .no])
    }

    @Test("a near match decides nothing in NOT IN with NULL, which is never true")
    func nearMatchWithNull() throws {
        let column = RowScript.Column(type: .varchar, metadata: [200, 0], value: [1] + Array("A".utf8), collation: 45)
        let found = try truths(of: ["a IN ('a', NULL)", "a IN ('a')"], for: column)
        #expect(found.map(\.isUndecided) == [true, true])
        #expect(found.map(\.not) == [[.no, .unknown], [.no, .yes]])
    }

    @Test("an operator has exactly the results that SQL gives for the possible values of its operands")
    func possibleResults() {
        // In this order, AND is the minimum, OR the maximum, and NOT the opposite.
        let values: [Truth] = [.no, .unknown, .yes]
        for first in (1...7).map(Truth.init(rawValue:)) {
            for second in (1...7).map(Truth.init(rawValue:)) {
                func results(_ operation: (Int, Int) -> Int) -> Truth {
                    var all: Truth = []
                    for one in 0..<3 where first.contains(values[one]) {
                        for other in 0..<3 where second.contains(values[other]) { all.formUnion(values[operation(one, other)]) }
                    }
                    return all
                }
                let expected: [Truth] = [
                    results { min($0, $1) }, results { max($0, $1) }, results { $0 == 1 || $1 == 1 ? 1 : $0 == $1 ? 0 : 2 },
                    results { one, _ in 2 - one }, results { one, _ in one == 1 ? 2 : 0 },
                ]
                #expect([first.and(second), first.or(second), first.xor(second), first.not, first.is(.unknown)] == expected)
            }
        }
    }

    @Test("numbers, dates and times match in a list as they do alone")
    func otherTypes() throws {
        let numbers = ["7", "8", "9", "11"]
        func check(_ column: RowScript.Column, _ equal: [String], _ different: [String], among others: [String]) throws {
            let expected: [Truth] = equal.map { _ in .yes } + different.map { _ in .no }
            #expect(try compare(equal + different, with: column, among: others) == expected)
        }
        // DECIMAL(4,2): 10.50 and 0.00.
        let decimal = RowScript.Column(type: .newDecimal, metadata: [4, 2], value: [0x8a, 50])
        try check(decimal, ["10.5", "'010.500'", "1.05e1"], ["-10.5", "1.5", "105"], among: numbers)
        try check(RowScript.Column(type: .newDecimal, metadata: [4, 2], value: [0x80, 0]), ["0", "-0.0"], ["0.01"], among: numbers)
        // -0 and 0.1.
        try check(RowScript.Column(type: .double, metadata: [8], value: [0, 0, 0, 0, 0, 0, 0, 0x80]), ["0"], ["1e-300"], among: numbers)
        try check(RowScript.Column(type: .float, metadata: [4], value: [0xcd, 0xcc, 0xcc, 0x3d]), ["0.1"], ["-0.1"], among: numbers)
        // 2026-11-21.
        let date = RowScript.Column(type: .date, value: [0x75, 0xd5, 0x0f])
        try check(date, ["'2026-11-21'", "'2026-11-21 00:00'"], ["'2026-11-21 00:01'"], among: (1...4).map { "'2026-01-0\($0)'" })
        // Its sign is not known.
        try check(RowScript.Column(type: .tiny, value: [0xff]), ["-1", "255"], ["1"], among: numbers)
        let unsigned = RowScript.Column(type: .tiny, value: [5], isUnsigned: true)
        #expect(try truths(of: ["a IN (1, 2, 3, 5.5, 5)", "a IN (1, 2, 3, 4, 5.5)"], for: unsigned) == [.yes, .no])
    }

    @Test("NULL and a damaged value are unknown in a series of OR, as they are in each comparison")
    func unknown() throws {
        let conditions = ["a=1", "a=1 OR a=2", "a=1 OR a=2 OR a=3 OR a=4 OR a=5"]
        for value in [nil, [UInt8](repeating: 0xff, count: 8)] {
            let column = RowScript.Column(type: .double, metadata: [8], value: value)
            #expect(try truths(of: conditions, for: column) == [.unknown, .unknown, .unknown])
        }
    }

    @Test("a long condition is prepared again for a column of another type")
    func otherColumn() throws {
        let condition = try RowCondition(parsing: "@1 IN (\((1...200).map(String.init).joined(separator: ", ")))")
        var isOfIntegers: [Bool] = []
        for column in [RowScript.Column(type: .long), RowScript.Column(type: .double, metadata: [8]), RowScript.Column(type: .long)] {
            let map = try TableMapEvent(decoding: RowScript.tableMap([column]).span.bytes, checksum: .crc32)
            var compiler = ConditionCompiler(condition, map, indices: [0])
            guard case .test(let test) = try compiler.compile() else { continue }
            if case .isAmong = test.test { isOfIntegers.append(true) } else { isOfIntegers.append(false) }
        }
        #expect(isOfIntegers == [true, false, true])
    }
}
