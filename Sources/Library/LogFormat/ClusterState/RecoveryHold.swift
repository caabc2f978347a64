import Common

/// A running `restore` or `pitr`, for which retention keeps the log. The command renews it, so it ends by itself after a crash.
package struct RecoveryHold: Hashable, Sendable {
    package static let maxCount: Int = 64
    /// How long a hold lasts after it was made or renewed.
    package static let lifeSeconds: UInt64 = 600

    package var name: String
    /// It needs the log from the segment with this entry on.
    package var neededIndex: UInt64
    /// When it ends: seconds since 1970.
    package var until: UInt64

    package init(name: String, neededIndex: UInt64, until: UInt64) {
        (self.name, self.neededIndex, self.until) = (name, neededIndex, until)
    }
}

// MARK: - Bytes

extension RecoveryHold {
    private enum Tag {
        static let name: UInt16 = 1, neededIndex: UInt16 = 2, until: UInt16 = 3
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.name, name)
        writer.field(Tag.neededIndex, neededIndex)
        writer.field(Tag.until, until)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(name: "", neededIndex: 0, until: 0)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.name: name = value.string
            case Tag.neededIndex: neededIndex = try fields.integer(value)
            case Tag.until: until = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
    }
}
