import Common
import TestSupport

/// A column of a table in a ``BinlogScript``, with its metadata.
struct ScriptColumn {
    private static let latin1: UInt8 = 8
    private static let utf8mb4: UInt8 = 45

    var name: String
    fileprivate var type: ColumnType
    fileprivate var metadata: [UInt8] = []
    fileprivate var collation: UInt8?
    /// The labels of an ENUM.
    fileprivate var labels: [String] = []

    /// One byte with a sign.
    static func tiny(_ name: String) -> ScriptColumn { ScriptColumn(name: name, type: .tiny) }

    /// Four bytes.
    static func float(_ name: String) -> ScriptColumn { ScriptColumn(name: name, type: .float, metadata: [4]) }
    static func double(_ name: String) -> ScriptColumn { ScriptColumn(name: name, type: .double, metadata: [8]) }

    /// Four bytes: seconds since 1970.
    static func timestamp(_ name: String) -> ScriptColumn { ScriptColumn(name: name, type: .timestamp2, metadata: [0]) }

    /// A length of four bytes, and binary JSON.
    static func json(_ name: String) -> ScriptColumn { ScriptColumn(name: name, type: .json, metadata: [4]) }

    /// Up to ten characters of one byte each, after a byte with their number.
    ///
    /// - Parameter collation: nil if the binlog does not have it.
    static func text(_ name: String, collation: UInt8?) -> ScriptColumn {
        ScriptColumn(name: name, type: .varchar, metadata: [10, 0], collation: collation)
    }

    static func latin1Text(_ name: String) -> ScriptColumn { text(name, collation: latin1) }

    static func utf8Text(_ name: String) -> ScriptColumn {
        ScriptColumn(name: name, type: .varchar, metadata: [40, 0], collation: utf8mb4)
    }

    /// One byte.
    static func enumeration(_ name: String, _ labels: [String]) -> ScriptColumn {
        ScriptColumn(name: name, type: .string, metadata: [ColumnType.enumeration.rawValue, 1], collation: utf8mb4, labels: labels)
    }
}

extension BinlogScript {
    private static func list(_ texts: [String]) -> [UInt8] { texts.flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) } }

    /// Maps a table whose primary key is its first column, if it has one.
    ///
    /// - Parameters:
    ///   - isFull: Whether there are names, labels and the key: binlog_row_metadata is FULL, and not MINIMAL.
    ///   - isNullable: Whether columns accept NULL.
    mutating func table(
        _ id: UInt8, _ name: String, _ columns: [ScriptColumn], isFull: Bool = true, isNullable: Bool = false, hasKey: Bool = true
    ) {
        func field(_ type: UInt8, _ body: [UInt8]) -> [UInt8] { body.isEmpty ? [] : [type, UInt8(body.count)] + body }
        // A length-encoded integer above 250 has three bytes.
        let texts = columns.filter { $0.type == .varchar }.compactMap(\.collation).flatMap { $0 > 250 ? [0xfc, $0, 0] : [$0] }
        let enumerations = columns.filter { !$0.labels.isEmpty }
        // No number is unsigned.
        var optional = field(1, columns.contains { $0.type == .tiny } ? [0] : []) + field(3, texts)
        if isFull {
            optional += field(4, Self.list(columns.map(\.name)))
            optional += field(6, enumerations.flatMap { [UInt8($0.labels.count)] + Self.list($0.labels) })
            optional += field(8, hasKey ? [0] : []) + field(11, enumerations.compactMap(\.collation))
        }
        bytes += envelope.table(
            UInt64(id), "shop", name, types: columns.map(\.type.rawValue), metadata: columns.flatMap(\.metadata),
            nullable: [isNullable ? 0xff : 0], optional: optional)
    }
}
