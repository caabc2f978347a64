import LogFormat
import LogStore

/// Reads an entry as a build of feature level 8 does. Other tags and kinds than those of release 0.8.0 are errors.
///
/// It shares no code with the product's decoder, which also reads the fields of newer levels.
enum OlderBuild {
    /// The last tag of a record's fields, and the records inside them.
    private struct Record {
        var lastTag: UInt16
        var inner: [UInt16: Record] = [:]
        /// The field that has the cluster's level.
        var levelTag: UInt16?
    }

    private static let membership = Record(lastTag: 1, inner: [1: Record(lastTag: 6)])
    private static let settings = Record(
        lastTag: 34,
        inner: [8: 6, 9: 4, 12: 2, 14: 5, 15: 13, 16: 8, 20: 7, 21: 6, 22: 3, 23: 2, 24: 19, 25: 9, 29: 5, 30: 8, 32: 3, 34: 3]
            .mapValues { Record(lastTag: $0) },
        levelTag: 11)
    private static let state = Record(lastTag: 22, inner: [7: membership, 8: settings, 22: Record(lastTag: 3)])

    /// - Throws: ``Violation`` if a build of this level cannot read the entry.
    static func read(_ entry: LogEntry, at level: FeatureLevel) throws {
        guard level < .supported, case .bytes(let payload) = entry.payload else { return }
        switch entry.header.kind.rawValue {
        case 1: try read(payload[...], as: state, "segment")
        case 3: try read(payload[...], as: membership, "membership")
        case 4: try read(payload[...], as: settings, "settings")
        case 2, 5, 6, 7: break
        case let kind: throw Violation("entry \(entry.header.index) is of the unknown kind \(kind)")
        }
    }

    private static func read(_ bytes: ArraySlice<UInt8>, as record: Record, _ name: String) throws {
        var rest = bytes
        while !rest.isEmpty {
            let head = Array(rest.prefix(6))
            let tag = UInt16(head[0]) | UInt16(head[1]) << 8
            let count = (2..<6).reversed().reduce(0) { $0 << 8 | Int(head[$1]) }
            let value = rest.dropFirst(6).prefix(count)
            guard (1...record.lastTag).contains(tag) else { throw Violation("field \(tag) of a \(name) record is unknown") }
            if tag == record.levelTag, let number = value.first, number > 8 { throw Violation("feature level \(number) is unknown") }
            if let record = record.inner[tag] { try read(value, as: record, "\(name) \(tag)") }
            rest = rest.dropFirst(6 + count)
        }
    }
}
