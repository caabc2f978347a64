import Common

/// How a column compares text, as far as that is known without the server.
///
/// Binary collations and MySQL's default one are followed. For the others, and if the collation is not known, a comparison has a result
/// only if all collations agree on it. ``ComparedText`` and ``TextPattern`` do the comparing, and ``BaseLetters`` has the data.
enum Collation: Sendable {
    /// Equal texts have the same characters.
    ///
    /// - `pads`: Spaces at the end do not count (PAD SPACE).
    /// - `orderedBelow`: Characters below this code point are in the order of their code points, and before all others.
    case binary(pads: Bool, orderedBelow: UInt32)
    /// utf8mb4_0900_ai_ci: equal texts have the same ``BaseLetters``.
    case baseLetters
    /// It may ignore letter case, accents, width and spaces at the end.
    ///
    /// - `ordersASCII`: ASCII letters and digits are in their usual order, apart from the rules of some languages.
    case other(Readings, ordersASCII: Bool)
    /// It treats different ASCII characters as equal, such as i and y in Lithuanian.
    case irregular

    /// For `BINARY`, and for values that are only shown as text.
    static let exact: Collation = .binary(pads: false, orderedBelow: .max)

    var isExact: Bool { if case .binary(pads: false, orderedBelow: .max) = self { true } else { false } }

    /// The collation of a text, ENUM or SET column.
    init(of column: TableMapEvent.Column) {
        // A schema gives only the charset. Its columns get an id of that charset which is neither binary nor MySQL's default.
        guard let id = column.collation else {
            self = .other(.common, ordersASCII: true)
            return
        }
        // The ids of MariaDB's collations without PAD SPACE are 1024 higher.
        let isMariaDBNoPad = 1025..<2048 ~= id
        var readings: Readings { [.latin2, .latin7, .cp1257].contains(column.charset) ? .eastern : .common }
        switch isMariaDBNoPad ? id - 1024 : id {
        case 63, 309: self = .exact
        case 46, 61, 65, 83, 90: self = .binary(pads: !isMariaDBNoPad, orderedBelow: .max)
        case 55, 62: self = .binary(pads: !isMariaDBNoPad, orderedBelow: 0xD800)
        // swe7 has letters in the place of ASCII's punctuation.
        case 82: self = .binary(pads: !isMariaDBNoPad, orderedBelow: 0x40)
        case 43, 47, 50, 53, 58, 64...75, 77...89, 91, 93, 96, 98, 249: self = .binary(pads: !isMariaDBNoPad, orderedBelow: 0x80)
        case 255: self = .baseLetters
        case 274, 297: self = .other(.hungarian, ordersASCII: true)
        // Czech collations that skip punctuation at first, and Swedish in seven bits.
        case 2, 34, 10: self = .other(readings, ordersASCII: false)
        // Thai, Ukrainian, Central European and Georgian in one byte; Lithuanian, Latin and Latvian in Unicode.
        case 18, 22, 23, 38, 92, 113, 140, 172, 204, 236, 268, 116, 143, 175, 207, 239, 271, 294, 258: self = .irregular
        // The same three languages among MariaDB's uca1400 collations, which have 8 ids for each language, and 256 for each charset.
        case 2048... where [12, 15, 2].contains(id % 256 / 8): self = .irregular
        default: self = .other(readings, ordersASCII: true)
        }
    }
}

/// What is known about the order of two values.
struct Order: OptionSet, Sendable {
    let rawValue: UInt8

    static let less: Order = Order(rawValue: 1)
    static let equal: Order = Order(rawValue: 2)
    static let greater: Order = Order(rawValue: 4)
    static let different: Order = [.less, .greater]
    static let unknown: Order = [.less, .equal, .greater]
}

extension Order {
    /// - Parameter sign: Negative if the first value is smaller, 0 if it is equal.
    init(sign: Int) { self = sign < 0 ? .less : sign == 0 ? .equal : .greater }
}
