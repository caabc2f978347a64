import Common

/// The name of a timeline's folder: its start time and 8 random hexadecimal digits, such as `20261225T213000Z-3fa9c1d2`.
///
/// Only one cluster writes into a timeline. Ids sort by their start times.
package struct TimelineID: Hashable, Sendable, Comparable, LosslessStringConvertible {
    /// When the timeline began, by its leader's clock: seconds since 1970.
    package let beganAt: UInt64
    private let random: UInt32

    /// - Parameter beganAt: seconds since 1970.
    package init(beganAt: UInt64, random: UInt32) {
        self.beganAt = min(beganAt, CompactTime.latest)
        self.random = random
    }

    /// Nil unless ``description`` is exactly this text.
    package init?(_ text: String) {
        guard let seconds = CompactTime.seconds(text.prefix(CompactTime.characterCount)), let random = UInt32(text.suffix(8), radix: 16)
        else { return nil }
        self.init(beganAt: seconds, random: random)
        guard description == text else { return nil }
    }

    package var description: String { "\(CompactTime.text(beganAt))-\(padded(UInt64(random), to: 8, radix: 16))" }

    /// The key of the timeline's ``Timeline``.
    package var fileKey: String { "\(self)/timeline.json" }
    /// What the keys of its closed segments begin with.
    package var segmentsPrefix: String { "\(self)/segments/" }
    /// What the keys of its pieces begin with.
    package var piecesPrefix: String { "\(self)/tail/" }

    package static func < (left: TimelineID, right: TimelineID) -> Bool { (left.beganAt, left.random) < (right.beganAt, right.random) }
}
