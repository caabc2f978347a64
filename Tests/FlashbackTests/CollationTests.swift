import Common
import TestSupport
import Testing

@testable import BinlogInput
@testable import Undo

/// `--where` and `--became` select the rows that the column's collation does, or nothing is undone.
@Suite struct CollationTests {
    private static let cities: [String] = ["Zurich", "zurich", "Zürich", "Zurich ", "Bern", "Straße", "Москва"]
    private static let (accentInsensitive, general, padded): (UInt8, UInt8, UInt8) = (255, 45, 46)

    /// The places in ``cities`` of the rows that are selected.
    private static func selected(by condition: String, collation: UInt8?, isOutcome: Bool = false) throws -> [Int] {
        var script = BinlogScript()
        script.begin()
        script.table(1, "t", [.tiny("id"), .text("city", collation: collation)], isNullable: true)
        let rows = cities.enumerated().flatMap { [[UInt8($0), 1, UInt8(ascii: "0")], [UInt8($0), UInt8($1.utf8.count)] + $1.utf8] }
        script.rows(.updateRows, 1, columnCount: 2, isOutcome ? rows : rows.indices.map { rows[$0 | 1] })
        script.commit()
        var undo = UndoEngine(output: .binlog)
        var parsed = try RowCondition(parsing: condition)
        parsed.isOutcome = isOutcome
        undo.rows.conditions = [parsed]
        let folder = try TemporaryFolder()
        _ = try folder.undo(script, undo)
        return try RowChanges.read(folder.path("undo")).transactions.joined().joined().compactMap { Int($0.before?[0] ?? "") }.sorted()
    }

    @Test(
        "MySQL's default collation and binary ones are followed",
        arguments: [
            (accentInsensitive, "city='Zurich'", [0, 1, 2]), (accentInsensitive, "city<>'ZURICH'", [3, 4, 5, 6]),
            (accentInsensitive, "city IN ('strasse', 'МОСКВА', 'ｂｅｒｎ')", [4, 5, 6]), (accentInsensitive, "city LIKE 'zu%'", [0, 1, 2, 3]),
            (accentInsensitive, "city BETWEEN 'a' AND 't'", [4, 5]), (accentInsensitive, "city = BINARY 'Zurich'", [0]),
            (padded, "city='Zurich'", [0, 3]), (padded, "city LIKE 'Zurich'", [0]), (padded, "city>'a'", [1, 6]),
        ] as [(UInt8, String, [Int])])
    func followed(collation: UInt8, condition: String, expected: [Int]) throws {
        #expect(try Self.selected(by: condition, collation: collation) == expected)
    }

    @Test(
        "with another or an unknown collation, a near match is refused",
        arguments: [
            "city='Zurich'", "city<>'BERN'", "city IN ('x', 'Strase')", "city='Strasse'", "city='Zuerich'", "city='Bern '", "city='Ｂern'",
            "city LIKE 'b%'", "city NOT LIKE '%ква' AND city LIKE 'м%' OR city LIKE '%ÉRN'", "city>'m'",
        ], [general, nil])
    func refused(condition: String, collation: UInt8?) throws {
        for isOutcome in [false, true] {
            let error = #expect(throws: ToolError.self) { try Self.selected(by: condition, collation: collation, isOutcome: isOutcome) }
            #expect(error?.code == .usage && error?.reason.contains("BINARY 'a'") == true)
        }
    }

    @Test(
        "a condition is not refused if no near match decides about a row",
        arguments: [
            ("city='Bern'", [4]), ("city='Москва' OR city='Казань'", [6]), ("city='Zurich' AND id=0", [0]),
            ("city='Zurich' OR id<4", [0, 1, 2, 3]),
            ("city IN ('Zurich', 'zurich', 'Zürich', 'Zurich ')", [0, 1, 2, 3]), ("city IN (BINARY 'Zurich', BINARY 'Zürich')", [0, 2]),
            ("city LIKE 'Ber%'", [4]), ("city LIKE BINARY 'z%'", [1]), ("city<'D' AND id IN (4, 5)", [4]),
        ], [general, nil])
    func decided(test: (condition: String, expected: [Int]), collation: UInt8?) throws {
        #expect(try Self.selected(by: test.condition, collation: collation) == test.expected)
    }

    @Test("BINARY is not taken for a part of the value if a shell has removed the quotes")
    func unquoted() { #expect(throws: RowCondition.ParseError.self) { try RowCondition(parsing: "city = BINARY Zurich") } }
}
