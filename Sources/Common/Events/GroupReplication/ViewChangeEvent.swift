/// VIEW_CHANGE: a member has joined or left a replication group.
///
/// Source: `View_change_event` in MySQL's `control_events.h` and `.cpp`.
public struct ViewChangeEvent: ~Escapable {
    private static let viewIDByteCount = 40

    /// The id of the view, such as `17179869184:3`.
    public let viewID: RawSpan
    public let sequenceNumber: UInt64
    /// The number of entries in ``certification``.
    public let certificationCount: Int
    /// The state of the certification. Each entry is a key after its length in two bytes, and a value after its length in four bytes.
    public let certification: RawSpan
    /// Whether ``certification`` is all of it.
    public let isComplete: Bool

    /// Reads an event, or only its beginning.
    ///
    /// - Throws: `invalid` if the view has no id.
    @_lifetime(copy event)
    public init(decoding event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        let head = try EventHead(decoding: event, is: .viewChange, checksum: checksum)
        var reader = ByteReader(head.body)
        var name = ByteReader(try reader.bytes(Self.viewIDByteCount))
        viewID = try name.nullTerminated()
        guard viewID.byteCount > 0 else { throw CodecError(.invalid, at: EventHeader.byteCount, "a VIEW_CHANGE event has no view ID") }
        sequenceNumber = try reader.uint64()
        certificationCount = Int(try reader.uint32())
        certification = reader.rest()
        isComplete = head.isComplete
    }
}
