import BinlogInput
import Common
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// The syntax of `--where`, and what is refused.
extension ConditionTests {
    @Test(
        "comparisons are combined as in SQL, and a comparison with NULL is neither true nor false",
        arguments: [
            ("id=1 OR id=3", [1, 3]), ("id=2 or id=3", [2, 3]), ("i8=1 AND id>7", [8, 9]), ("i8=1&&id>7", [8, 9]),
            ("id=1 || id=2 && i8=0", [1]), ("(id=1 OR id=2) AND i8=127", [2]), ("NOT i8=1", [1, 2, 3, 5]), ("not not i8=127", [2]),
            ("NOT (i8=1 OR id=2)", [1, 3, 5]), ("!(i8=1)", [1, 2, 3, 5]), ("i8=1 XOR id=9", [6, 7, 8]),
            ("i8=1 OR id<5", [1, 2, 3, 4, 6, 7, 8, 9]),
            ("i8 <=> NULL", [4]), ("i8<=>0", [3]), ("NOT i8 <=> 0", [1, 2, 4, 5, 6, 7, 8, 9]), ("i8 = NULL", []), ("i8 != null", []),
            ("i8 IS NOT NULL AND id<6", [1, 2, 3, 5]), ("i8 IS TRUE AND id<6", [1, 2, 5]), ("i8 IS NOT TRUE", [3, 4]), ("i8 is false", [3]),
            ("(i8=1) IS UNKNOWN", [4]), ("(i8=1) IS NOT TRUE AND id<6", [1, 2, 3, 4, 5]), ("!(i8=1) IS TRUE", [1, 2, 3, 5]),
        ])
    func logic(condition: String, expected: [Int]) throws { #expect(try ids("r.numbers", [condition]) == expected) }

    @Test(
        "BETWEEN, IN and LIKE work as in SQL",
        arguments: [
            ("r.numbers", "i8 BETWEEN -1 AND 0", [3, 5]), ("r.numbers", "i8 NOT BETWEEN -1 AND 1 AND id!=1", [2]),
            ("r.numbers", "id IN (2, 4,9)", [2, 4, 9]), ("r.numbers", "i8 NOT IN (1, 0)", [1, 2, 5]),
            ("r.numbers", "i8 NOT IN(1,NULL)", []),
            ("r.numbers", "i8 IN (127, NULL)", [2]), ("r.numbers", "n2 IN (-0.010, 1234.5, '12345678.9')", [1, 2]),
            ("r.numbers", "i8 LIKE '12_'", [2]), ("r.numbers", "n2 like %.90", [1]), ("r.times", "dt0 LIKE '2026-11-21%'", [1]),
            ("r.strings", "c10 LIKE 't_n'", [1]), ("r.strings", "u3 LIKE 'na_ve'", [1]), ("r.strings", "gb LIKE '漢_'", [1]),
            ("r.strings", "c10 LIKE 'T%'", [1]), ("r.strings", "v10 LIKE v% AND v10 NOT LIKE '%e'", [4]),
            ("r.strings", "c255 LIKE '%|_%' ESCAPE '|'", []), ("r.strings", "c255 LIKE '%\\\\\\\\%'", [1]),
            ("r.strings", "c10 IN (ten, 'x')", [1]),
            ("r.strings", "e in ('it''s', nothing)", [2]),
        ])
    func tests(table: String, condition: String, expected: [Int]) throws { #expect(try ids(table, [condition]) == expected) }

    @Test(
        "WHERE, a semicolon, the order of the sides, letter case, backticks and qualifiers change nothing",
        arguments: [
            "WHERE id=2", "where id = 2;", " id=2 ; ", "2 = id", "ID=2", "`id`=2", "numbers.id=2", "r.numbers.id=2", "`r`.`numbers`.`Id`=2",
            "@1=2", "(id=2)", "3 > id AND 1 < id", "id='2'", "id=+2.0",
        ])
    func spellings(condition: String) throws { #expect(try ids("r.numbers", [condition]) == [2]) }

    @Test(
        "a value without quotes ends at the next AND or OR, whatever is in it",
        arguments: [
            ("c255=it's \"quoted\" \\ back AND id=1", [1]), ("id=1 AND c255=it's \"quoted\" \\ back", [1]), ("(c10=ten OR id=2)", [1, 2]),
            ("tx!=x (a AND b) AND id<3", [1, 2]), ("v10=", [2]), ("c10=t OR c10=ten", [1]), ("asc1!=rock and-roll AND id=1", [1]),
        ])
    func plainValues(condition: String, expected: [Int]) throws { #expect(try ids("r.strings", [condition]) == expected) }

    @Test(
        "strings and literals are parsed as in MySQL",
        arguments: [
            ("c10=\"ten\"", [1]), ("c10='t' 'en'", [1]), ("c10=N'ten'", [1]), ("c10=_utf8mb4'ten'", [1]), ("c10 = _latin1 'ten'", [1]),
            ("bin2=x'62696e'", [1]), ("bin2='\\bin'", []), ("c255='it\\'s \\\"quoted\\\" \\\\ back'", [1]),
            ("tx='line\\nline\\ttab\\rcr\\0nul\\Zsub'", [1]),
        ])
    func literals(condition: String, expected: [Int]) throws { #expect(try ids("r.strings", [condition]) == expected) }

    @Test(
        "dates are accepted if the year is first, and time zones if the column has one",
        arguments: [
            ("d=2026/11/21", [1]), ("d=2026.11.21", [1]), ("d=20261121", [1]), ("d=DATE '2026-11-21'", [1]), ("d='2026-11-21'", [1]),
            ("dt0=20261121123456", [1]), ("dt0 BETWEEN 2026-11-21 AND 2026-11-22 00:00", [1]), ("dt0>=2026-11 AND dt0<2027", [1]),
            ("ts0=2026-11-21T12:34:56Z", [1]), ("ts0='2026-11-21 14:34:56+02:00'", [1]), ("ts0=2026-11-20T23:00:00-01:00", [5]),
            ("ts0=2026-11-21T00:30:00+0030", [5]), ("ts0 = TIMESTAMP '2026-11-21 12:34:56'", [1]),
        ])
    func dates(condition: String, expected: [Int]) throws { #expect(try ids("r.times", [condition]) == expected) }

    @Test("TRUE is 1 for a column of numbers")
    func truth() throws {
        #expect(try ids("r.numbers", ["b1=true", "id<4"]) == [1, 3])
        #expect(try ids("r.numbers", ["u8=FALSE"]) == [2])
    }

    @Test(
        "a value that does not fit the type of the column is refused, with its place",
        arguments: [
            ("r.numbers", "b1=yes", 4, "not a number"), ("r.numbers", "id=1 AND u8 < x", 15, "not a number"),
            ("r.numbers", "n2=1234,50", 4, "12.50"), ("r.numbers", "id=2,3", 4, "IN (2, 3)"), ("r.numbers", "y=26", 3, "four digits"),
            ("r.numbers", "d=1e999", 3, "not a number"), ("r.numbers", "f LIKE '1%'", 8, "LIKE"),
            ("r.times", "d>12/31/2026", 3, "2026-12-31"), ("r.times", "d<1.6.2026", 3, "2026-12-31"),
            ("r.times", "d=2026-02-30", 3, "not a date"),
            ("r.times", "d=2026-11", 3, "not a date"), ("r.times", "dt0>2026-11", 5, "not a date"),
            ("r.times", "t0=999999-12-31", 4, "not a time"),
            ("r.times", "dt0=2026-11-21T12:34:56Z", 5, "no time zone"), ("r.strings", "c10 IS TRUE", 1, "require a number"),
        ])
    func refusedValues(table: String, condition: String, character: Int, reason: String) throws {
        var options = PrintOptions(format: .json, rows: RowFilter(tables: [TablePattern(table)]))
        options.rows.conditions = [try RowCondition(parsing: condition)]
        let shown = try Inspected([Corpus.path("rows-mysql-9.7.4-full.000001")], InspectOptions(print: options))
        #expect(shown.lines.isEmpty && shown.error?.code == .usage)
        let text = shown.error.map { "\($0)" } ?? ""
        #expect(text.contains("character \(character):") && text.contains(reason), "\(text)")
    }

    @Test(
        "a text that cannot be parsed is refused, with its place",
        arguments: [
            ("id=2 AND", 9), ("id=2 OR ", 8), ("status!='done AND id=2", 9), ("name='O'Brien'", 9), ("name=salt and pepper", 15),
            ("id == 2", 4),
            ("(id=2", 1), ("id IN (1, 2", 7), ("id IN ()", 8), ("!id=2", 1), ("name=LOWER('X')", 6), ("a=`b`", 3), ("1=1", 3), ("'a'", 1),
            ("id=5 AND v=", 12), ("name REGEXP 'x'", 6), ("name='x' COLLATE utf8mb4_bin", 10), ("id BETWEEN 1", 4),
            ("id BETWEEN 1 AND", 17),
            ("`id=2", 1), ("id IS 2", 1), ("(id=2) id=3", 8), ("name LIKE 'a' ESCAPE 'bc'", 21), ("id", 1), ("WHERE", 1),
        ])
    func refusedText(text: String, character: Int) {
        #expect {
            try RowCondition(parsing: text)
        } throws: { error in
            "\(error)".contains("character \(character):")
        }
    }

    @Test("there is a limit for nested parentheses, but not for long lists and chains")
    func limits() throws {
        func nested(_ count: Int, _ end: String) -> String {
            String(repeating: "(", count: count) + "id=1" + String(repeating: end, count: count)
        }
        for text in [nested(100_000, ")"), "(id=1)" + String(repeating: " IS TRUE", count: 100_000), nested(33, ") IS TRUE")] {
            #expect {
                try RowCondition(parsing: text)
            } throws: { error in
                "\(error)".contains("is nested more than 64 levels deep")
            }
        }
        #expect(try ids("r.numbers", [nested(32, ") IS TRUE")]) == [1])
        #expect(try ids("r.numbers", ["id IN (" + (4...5_000).map { "\($0)" }.joined(separator: ",") + ")"]) == [4, 5, 6, 7, 8, 9])
        #expect(try ids("r.numbers", [(5...2_000).map { "id=\($0)" }.joined(separator: " OR ")]) == [5, 6, 7, 8, 9])
    }
}
