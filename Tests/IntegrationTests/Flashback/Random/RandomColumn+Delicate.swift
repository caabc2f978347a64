import TestSupport

extension RandomColumn {
    /// A column with values that a server may read differently in SQL text.
    static func delicate(_ name: String, on server: TestedServer, _ random: inout SeededGenerator) -> RandomColumn {
        var column: RandomColumn
        switch Int.random(in: 0..<8, using: &random) {
        case 0...2: column = withWideLabels(name, &random)
        case 3...5:
            let documents = (0..<6).map { _ in documentWithDoubles(on: server, &random) }
            column = RandomColumn(name: name, family: .json, type: "JSON", favourites: documents)
        case 6: column = RandomColumn(name: name, family: .bit(64), type: "BIT(64)", favourites: highBits)
        default:
            // An application has stored UTF-8 in it.
            let words = ["x'c3a9c3a8'", "x'53c3b872656e'", "x'e6bca2'", "'plain'"].map { "_latin1 \($0)" }
            column = RandomColumn(name: name, family: .text(characters: 20), type: "VARCHAR(20) CHARACTER SET latin1", favourites: words)
        }
        column.isNullable = random.chance(40)
        return column
    }

    /// A column of bytes or bits that can be a primary key.
    static func binaryKey(_ name: String, _ random: inout SeededGenerator) -> RandomColumn {
        let (family, type) = random.pick([
            (Family.bytes(count: 16), "BINARY(16)"), (.bytes(count: 20), "VARBINARY(20)"), (.bit(64), "BIT(64)"),
        ])
        return RandomColumn(name: name, family: family, type: type, isNullable: false)
    }

    /// Whether it is an ENUM or a SET with characters beyond U+FFFF, which information_schema shows as question marks.
    var hasWideLabels: Bool { type.unicodeScalars.contains { $0.value > 0xffff } }

    private static let highBits = ["0x8000000000000000", "0x8000000000000001", "0xfffffffffffffffe", "0xffffffffffffffff"]

    private static func withWideLabels(_ name: String, _ random: inout SeededGenerator) -> RandomColumn {
        let labels = random.pick([["sun 🌞", "rain 🌧", "fog"], ["🌑", "🌓", "🌕"], ["none", "𠮷 a", "? b", "c 𝄞"], ["x?", "x🎲"]])
        // Other collations take all these characters for the same.
        let list = "(\(labels.map { "'\($0)'" }.joined(separator: ","))) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"
        return random.chance(50)
            ? RandomColumn(name: name, family: .enumeration(count: labels.count), type: "ENUM\(list)")
            : RandomColumn(name: name, family: .set(count: labels.count), type: "SET\(list)")
    }

    /// A document with doubles that need all their digits, and that have not passed the server's parser of JSON.
    private static func documentWithDoubles(on server: TestedServer, _ random: inout SeededGenerator) -> String {
        func double() -> String {
            let text = "\(Double.random(in: -1...1, using: &random) * random.pick([1, 100, 1e-7, 1e22, 1e-200, 1e300]))"
            return text.contains("e") ? text : "\(text)e0"
        }
        let scalar = server.isMySQL ? ["CAST(\(double()) AS JSON)"] : []
        return random.pick(
            scalar + [
                "JSON_OBJECT('a', \(double()), 'b', \(double()))", "JSON_ARRAY(\(double()), 'é😀', \(double()), 1, NULL, TRUE)",
                "JSON_OBJECT('a', JSON_ARRAY(\(double()), JSON_OBJECT('it''s', \(double()))), 'm', JSON_ARRAY())",
            ])
    }
}
