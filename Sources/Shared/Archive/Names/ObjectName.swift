import Common
import LogFormat

/// The name of an object with bytes of a segment file: a ``SegmentName`` or a ``PieceName``.
///
/// A name contains the chain at the object's end. So objects with the same name have the same entries, and two histories cannot overwrite
/// each other. Names sort in the order of the log.
package protocol ObjectName: Hashable, Sendable {
    /// Nil unless ``key`` is exactly this text.
    init?(key: String)

    /// What the keys of such objects begin with.
    static func prefix(in timeline: TimelineID) -> String

    /// The object's key in the store.
    var key: String { get }
    var timeline: TimelineID { get }
    /// Index of the segment entry that the segment begins with.
    var firstIndex: UInt64 { get }
    /// The chain of the object's last entry.
    var chain: ShortChain { get }
    var isEncrypted: Bool { get }
}

extension ObjectName {
    /// A text that sorts before the keys of segment `firstIndex`, and after those of earlier segments.
    package static func key(before firstIndex: UInt64, in timeline: TimelineID) -> String {
        prefix(in: timeline) + padded(firstIndex, to: NameFields.digits)
    }
}

/// The first 8 bytes of a ``Chain``.
package struct ShortChain: Hashable, Sendable, CustomStringConvertible {
    private let bigEndian: UInt64

    package init(_ chain: Chain) { bigEndian = chain.low.byteSwapped }

    fileprivate init?(_ text: Substring) {
        guard let number = UInt64(text, radix: 16) else { return nil }
        bigEndian = number
    }

    package var description: String { padded(bigEndian, to: 16, radix: 16) }
}

/// The name of a closed segment: `TIMELINE/segments/N-EARLIEST-LATEST-CHAIN.binlog.zst`, and `.age` if it is encrypted.
package struct SegmentName: ObjectName {
    private static let noTime = "00000000T000000Z"

    package let timeline: TimelineID
    package let firstIndex: UInt64
    /// The lowest and the highest commit time, rounded outward: seconds since 1970. Nil if the segment has no transaction.
    package let seconds: ClosedRange<UInt64>?
    package let chain: ShortChain
    package let isEncrypted: Bool

    package init(timeline: TimelineID, firstIndex: UInt64, seconds: ClosedRange<UInt64>?, chain: ShortChain, isEncrypted: Bool) {
        self.timeline = timeline
        self.firstIndex = firstIndex
        self.seconds = seconds?.clamped(to: 0...CompactTime.latest)
        self.chain = chain
        self.isEncrypted = isEncrypted
    }

    package init?(key: String) {
        guard let fields = NameFields(key) else { return nil }
        var seconds: ClosedRange<UInt64>?
        if let earliest = CompactTime.seconds(fields.lower), let latest = CompactTime.seconds(fields.upper), earliest <= latest {
            seconds = earliest...latest
        }
        self.init(
            timeline: fields.timeline, firstIndex: fields.firstIndex, seconds: seconds, chain: fields.chain, isEncrypted: fields.isEncrypted
        )
        guard self.key == key else { return nil }
    }

    package static func prefix(in timeline: TimelineID) -> String { timeline.segmentsPrefix }

    package var key: String {
        let times = [seconds?.lowerBound, seconds?.upperBound].map { $0.map(CompactTime.text) ?? Self.noTime }
        return NameFields.key(of: self, times, ending: ".binlog.zst")
    }
}

/// The name of a piece of an open segment: `TIMELINE/tail/N-FROM-TO-CHAIN.zst`, and `.age` if it is encrypted.
package struct PieceName: ObjectName {
    package let timeline: TimelineID
    package let firstIndex: UInt64
    /// The piece's bytes in the segment's file. They are not empty, and begin and end at borders of entries, or begin at 0.
    package let bytes: Range<UInt64>
    package let chain: ShortChain
    package let isEncrypted: Bool

    package init(timeline: TimelineID, firstIndex: UInt64, bytes: Range<UInt64>, chain: ShortChain, isEncrypted: Bool) {
        self.timeline = timeline
        self.firstIndex = firstIndex
        self.bytes = bytes
        self.chain = chain
        self.isEncrypted = isEncrypted
    }

    package init?(key: String) {
        guard let fields = NameFields(key), let from = UInt64(fields.lower), let to = UInt64(fields.upper), from < to else { return nil }
        self.init(
            timeline: fields.timeline, firstIndex: fields.firstIndex, bytes: from..<to, chain: fields.chain, isEncrypted: fields.isEncrypted
        )
        guard self.key == key else { return nil }
    }

    package static func prefix(in timeline: TimelineID) -> String { timeline.piecesPrefix }

    package var key: String {
        NameFields.key(of: self, [bytes.lowerBound, bytes.upperBound].map { padded($0, to: NameFields.digits) }, ending: ".zst")
    }
}

/// What both kinds of names have. This parser is lenient: the names compare their own text with the key afterwards.
private struct NameFields {
    static let digits = 20
    private static let encryptedEnding = ".age"

    let timeline: TimelineID
    let firstIndex: UInt64
    let lower: Substring
    let upper: Substring
    let chain: ShortChain
    let isEncrypted: Bool

    init?(_ key: String) {
        let path = key.split(separator: "/")
        guard path.count == 3, let timeline = TimelineID(String(path[0])) else { return nil }
        let fields = path[2].prefix { $0 != "." }.split(separator: "-")
        // No entry has the index 0 or the highest one.
        guard fields.count == 4, let firstIndex = UInt64(fields[0]), firstIndex > 0, firstIndex < .max, let chain = ShortChain(fields[3])
        else { return nil }
        self.timeline = timeline
        self.firstIndex = firstIndex
        (lower, upper) = (fields[1], fields[2])
        self.chain = chain
        isEncrypted = key.hasSuffix(Self.encryptedEnding)
    }

    static func key<Name: ObjectName>(of name: Name, _ bounds: [String], ending: String) -> String {
        ([Name.key(before: name.firstIndex, in: name.timeline)] + bounds + [name.chain.description]).joined(separator: "-") + ending
            + (name.isEncrypted ? encryptedEnding : "")
    }
}

/// The number with leading zeros. Hexadecimal digits are in lower case.
func padded(_ number: UInt64, to digits: Int, radix: Int = 10) -> String {
    let text = String(number, radix: radix)
    return String(repeating: "0", count: max(0, digits - text.utf8.count)) + text
}
