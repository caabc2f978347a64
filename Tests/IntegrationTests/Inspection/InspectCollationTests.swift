import TestSupport
import Testing

/// Compares text in `--where` with the collations of the server that wrote the rows.
extension InspectWhereTests {
    private static let words: [String] = [
        "", " ", "a", "A", "a ", "a\t", "a b", "a-b", "a_b", "aa", "ab", "aB", "ae", "ä", "a\u{308}", "å", "æ", "[", "b", "c", "ch", "ci",
        "ccs", "cscs", "ddzs", "dzsdzs", "d", "é",
        "h", "i", "I", "ı", "j", "l", "ll", "lm", "ł", "o", "oe", "ö", "ø", "s", "ss", "ß", "t", "th", "þ", "u", "ue", "ü", "v", "w", "y",
        "z", "Z",
        "1", "10", "9", "²", "ａ", "a\u{AD}", "€", "е", "Ё", "и", "й", "σ", "ς", "あ", "ア", "ｱ", "漢", "字", "가", "😀", "😁",
    ]
    /// Their equality and LIKE are never refused.
    private static let followed: [String] = ["utf8mb4_0900_ai_ci", "utf8mb4_bin"]
    private static let common: [String] = ["utf8mb4_general_ci", "utf8mb4_uca1400_ai_ci", "latin1_swedish_ci", "utf8mb4_hu_0900_ai_ci"]

    /// `KINGBUS_LONG=1` tries each collation of utf8mb4 and of the charsets that are not Unicode.
    @Test("a row is selected as the collation does it, or it is a near match", arguments: ScriptedServer.Kind.allCases)
    func followsCollations(_ kind: ScriptedServer.Kind) async throws {
        let server = try await ScriptedServer.start(kind, options: ["--binlog-row-metadata=FULL", "--binlog-format=ROW"])
        let name = kind == .mariadb ? "full_collation_name" : "collation_name"
        let collations = try await server.query(
            "SELECT \(name) FROM information_schema.collation_character_set_applicability "
                + "WHERE character_set_name NOT RLIKE 'binary|ucs2|utf16|utf32|utf8mb3' AND \(name) NOT RLIKE 'uca1400_.+_(as_c.|ai_cs|nopad.*)$'"
        ).map { $0[0] }.filter { isLongRun || (Self.followed + Self.common).contains($0) }
        try #require(collations.count >= 4)
        try await server.run("CREATE DATABASE c")
        for collation in collations { try await compare(collation, on: server) }
    }

    private func compare(_ collation: String, on server: ScriptedServer) async throws {
        let values = Self.words.enumerated().map { "(\($0), '\($1)')" }.joined(separator: ",")
        try await server.run(
            "SET NAMES utf8mb4; FLUSH BINARY LOGS; DROP TABLE IF EXISTS c.t; CREATE TABLE c.t (id INT, v VARCHAR(9) COLLATE \(collation)); "
                + "INSERT IGNORE INTO c.t VALUES \(values); DELETE FROM c.t WHERE HEX(v) RLIKE '^(..)*3F'")
        var rows = try InsertedRows(of: try server.newestBinlog())
        let stored = Set(try await server.query("SELECT id FROM c.t").compactMap { Int($0[0]) })
        func ids(_ list: String) -> Set<Int> { stored.intersection(list.split(separator: ",").compactMap { Int($0) }) }
        for (test, suffix) in [("=", ""), ("<", ""), ("LIKE", "%")] {
            let results = try await server.query(
                "SELECT a.id, COALESCE(GROUP_CONCAT(b.id), '') FROM c.t a LEFT JOIN c.t b ON (b.v \(test) CONCAT(a.v, '\(suffix)')) + 0 GROUP BY a.id"
            )
            var undecidedCount = 0
            for result in results {
                let condition = "v \(test) '\(Self.words[try #require(Int(result[0]))])\(suffix)'"
                let (right, yes) = (ids(result[1]), ids(try rows.ids(in: "c.t", where: condition)))
                let no = ids(try rows.ids(in: "c.t", where: "NOT \(condition)"))
                let wrong = yes.subtracting(right).union(no.intersection(right)).map { Self.words[$0] }
                #expect(wrong.isEmpty, "\(collation): \(condition)")
                undecidedCount += stored.count - yes.count - no.count
            }
            if test != "<", Self.followed.contains(collation) { #expect(undecidedCount == 0, "\(collation): \(test)") }
            // The words were chosen to be alike, but most pairs are still told apart.
            if test == "=", Self.common.contains(collation) { #expect(undecidedCount < stored.count * stored.count / 10, "\(collation)") }
        }
    }
}
