import LogFormat
import LogStore

/// Reads an entry as a build of feature level 1 or 4 does. Other tags and kinds than these are errors.
///
/// It shares no code with the product's decoder, which also reads the fields of newer levels.
struct OlderBuild {
    /// The tags of a record's fields, and the records inside them.
    private struct Record {
        var tags: ClosedRange<UInt16>
        var inner: [UInt16: Record] = [:]
    }

    /// The field of the settings that has the cluster's level.
    private static let levelTag: UInt16 = 11

    private let level: FeatureLevel
    private let membership = Record(tags: 1...1, inner: [1: Record(tags: 1...6)])
    private let settings: Record
    private let state: Record

    /// Nil for the level of this build.
    init?(level: FeatureLevel) {
        guard level < .supported else { return nil }
        precondition(level == .one || level == .four)
        let (lastOfUser, lastOfSettings, lastOfState): (UInt16, UInt16, UInt16) = level == .one ? (2, 10, 19) : (4, 19, 21)
        self.level = level
        settings = Record(tags: 1...lastOfSettings, inner: [8: Record(tags: 1...lastOfUser), 9: Record(tags: 1...4)])
        state = Record(tags: 1...lastOfState, inner: [7: membership, 8: settings])
    }

    /// - Throws: ``Violation`` for an unknown field or kind.
    func read(_ entry: LogEntry) throws {
        guard case .bytes(let payload) = entry.payload else { return }
        switch entry.header.kind.rawValue {
        case 1: try read(payload[...], as: state, "segment")
        case 3: try read(payload[...], as: membership, "membership")
        case 4: try read(payload[...], as: settings, "settings")
        case 2, 5, 6, 7: break
        case let kind: throw Violation("entry \(entry.header.index) is of the unknown kind \(kind)")
        }
    }

    private func read(_ bytes: ArraySlice<UInt8>, as record: Record, _ name: String) throws {
        var rest = bytes
        while !rest.isEmpty {
            let head = Array(rest.prefix(6))
            let tag = UInt16(head[0]) | UInt16(head[1]) << 8
            let count = (2..<6).reversed().reduce(0) { $0 << 8 | Int(head[$1]) }
            let value = rest.dropFirst(6).prefix(count)
            guard record.tags.contains(tag) else { throw Violation("field \(tag) of a \(name) record is unknown") }
            if record.tags == settings.tags, tag == Self.levelTag, let number = value.first, number > level.rawValue {
                throw Violation("feature level \(number) is unknown")
            }
            if let record = record.inner[tag] { try read(value, as: record, "\(name) \(tag)") }
            rest = rest.dropFirst(6 + count)
        }
    }
}
