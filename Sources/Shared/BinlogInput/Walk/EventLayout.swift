import Common

/// The length of table ids in a file's events. It is read from the FORMAT_DESCRIPTION once, and needed for every event.
package struct EventLayout: Hashable, Sendable {
    /// The length of the post-header of events whose table ids have four bytes instead of six.
    private static let shortPostHeaderByteCount: UInt8 = 6

    /// One bit for each event type below 64. It is set if the table ids of the type have four bytes, as on servers before 5.1. MariaDB's
    /// own types have higher numbers. They are newer, and always have ids of six bytes.
    @usableFromInline let shortTypes: UInt64

    package init(_ format: FormatDescriptionEvent) {
        shortTypes = (0..<64).reduce(into: 0) { types, number in
            let length = format.postHeaderLength(of: EventType(rawValue: UInt8(number)))
            if length == Self.shortPostHeaderByteCount { types |= 1 << UInt64(number) }
        }
    }

    /// The length of the id at the beginning of an event of a type.
    @inlinable
    package func tableIDByteCount(_ type: EventType) -> Int {
        type.rawValue < 64 && shortTypes >> UInt64(type.rawValue) & 1 == 1 ? 4 : 6
    }

    /// The table id of a TABLE_MAP or a row event; nil if the event is too short for it.
    @inlinable
    package func tableID(of event: RawSpan, _ type: EventType) -> UInt64? {
        let (start, count) = (EventHeader.byteCount, tableIDByteCount(type))
        guard event.byteCount >= start + count else { return nil }
        let low = UInt64(UInt32(littleEndian: event.unsafeLoadUnaligned(fromByteOffset: start, as: UInt32.self)))
        guard count > 4 else { return low }
        return low | UInt64(UInt16(littleEndian: event.unsafeLoadUnaligned(fromByteOffset: start + 4, as: UInt16.self))) << 32
    }

    /// The offset of the two bytes with the flags of a row event, after the table id.
    @inlinable package func rowFlagsOffset(_ type: EventType) -> Int { EventHeader.byteCount + tableIDByteCount(type) }
}
