import Common

/// An error in a segment file.
public struct SegmentFlaw: Error, Hashable, Sendable {
    public enum Kind: Hashable, Sendable, CaseIterable {
        /// Bytes are missing, or are not those that were written. A crash during a write does this, and so does a failing disk.
        case damage
        /// All checksums are right, but the entry does not follow from the ones before. No crash does this.
        case contradiction
        /// All checksums are right, but a newer version wrote something that this one does not know.
        case newerVersion
    }

    public var kind: Kind
    /// Where the entry begins, or the event before the first entry, in bytes from the beginning of the file.
    public var offset: UInt64
    /// The entry's index, if its header is intact.
    public var index: UInt64?
    /// As a phrase without a full stop.
    public var reason: String

    public init(_ kind: Kind, at offset: UInt64, index: UInt64? = nil, _ reason: String) {
        self.kind = kind
        self.offset = offset
        self.index = index
        self.reason = reason
    }
}

/// Checks the bytes of a segment file: every checksum, the chain, and that each entry follows from the ones before.
///
///     var verifier = SegmentVerifier()
///     while let piece = try file.next() {
///         var position = 0
///         while position < piece.byteCount { position += try verifier.take(piece.extracting(position..<piece.byteCount)) }
///     }
///     try verifier.end()
///
/// Nodes and tools check the log with it, so that they agree on whether a file is sound. It holds at most one payload in memory, and only
/// one that is inside its entry's event.
public struct SegmentVerifier: Sendable {
    /// The longest event whose body is needed.
    private static let maxEventBytes = 256 << 10

    /// The part of the file that the next bytes belong to.
    private enum Part { case magic, formatDescription, previousGTIDs, header, payload }

    /// The log's state after the last whole entry; nil before the first.
    public private(set) var state: LogState?
    /// The state that the file's segment entry carries: the log's before that entry. Nil until the entry was read.
    public private(set) var startState: LogState?
    /// The last entry with an intact header; nil before the first.
    public private(set) var entry: StoredHeader?
    /// Where that entry begins, in bytes.
    public private(set) var entryOffset: UInt64 = 0
    /// Whether the last entry was read to its end, and the next one has not begun.
    public var isAtEntryEnd: Bool { part == .header && partial.isEmpty && !isAtBeginning }

    private var part: Part
    /// Whether the segment entry is still to come, or is being read.
    private var isAtBeginning: Bool
    /// Where the next part begins, in bytes.
    private var offset: UInt64
    /// Bytes that are still to come of an event before the first entry, or of an entry after its header.
    private var left: UInt64 = 0
    /// The beginning of a header or event that is checked as a whole, if the last piece ended inside it.
    private var partial: [UInt8] = []
    /// How many bytes that header or event has.
    private var wanted = 0
    /// CRC-32C of the bytes before the first entry.
    private var headDigest: UInt32 = 0

    /// A payload inside the entry's event, with the event's checksum.
    private var payload: [UInt8] = []
    private var hasEventPayload = false
    /// CRC-32C of the payload's events so far, and their effects on the state.
    private var digest: UInt32 = 0
    private var effects = EventEffects(checksum: .none)
    /// Bytes that are still to come of an event of which only the header is needed.
    private var skipping: UInt64 = 0
    /// Which of the events that are still to come can change the state.
    private var reach = EventEffects.Reach.nothing
    /// The first error in the events. It counts only if the payload's checksum is right.
    private var eventError: CodecError?

    /// Begins with the first byte of a file.
    ///
    /// - Parameter previous: the state after the segment that was read before. If the file's first entry is the next one, the file must
    ///   also continue this state.
    public init(after previous: LogState? = nil) {
        state = previous
        part = .magic
        isAtBeginning = true
        offset = 0
    }

    /// Continues in a file after an entry that was checked before.
    public init(resumingAfter state: LogState) {
        self.state = state
        part = .header
        isAtBeginning = false
        offset = state.segment.byteCount
    }

    /// How many bytes of the file were taken.
    public var byteCount: UInt64 { offset + UInt64(partial.count) }

    /// Checks the next bytes.
    ///
    /// - Parameter bytes: begin where the last call ended, and may end anywhere.
    /// - Returns: how many bytes were taken: all of them, or those up to the end of an entry, so that the caller can look at it.
    public mutating func take(_ bytes: RawSpan) throws(SegmentFlaw) -> Int {
        var position = 0
        while position < bytes.byteCount {
            if partial.isEmpty {
                let rest = bytes.extracting(position..<bytes.byteCount)
                let count = try check(rest)
                offset += UInt64(count)
                position += count
                if count == 0 {
                    partial.append(rest)
                    return bytes.byteCount
                }
            } else {
                let count = min(wanted - partial.count, bytes.byteCount - position)
                partial.append(bytes.extracting(position..<position + count))
                position += count
                if partial.count == wanted { try checkPartial() }
            }
            if isAtEntryEnd { break }
        }
        return position
    }

    /// Checks a part that came in two pieces or more.
    private mutating func checkPartial() throws(SegmentFlaw) {
        var bytes: [UInt8] = []
        swap(&bytes, &partial)
        let count = try check(bytes.span.bytes)
        assert(count == 0 || count == bytes.count)
        offset += UInt64(count)
        if count > 0 { bytes.removeAll(keepingCapacity: true) }
        swap(&bytes, &partial)
    }

    /// Checks that the file may end here.
    public func end() throws(SegmentFlaw) {
        guard !isAtEntryEnd else { return }
        throw flaw(
            .damage, isAtBeginning ? "the file ends before its segment entry is complete" : "the file ends in the middle of an entry")
    }

    /// Checks the part that the bytes begin with.
    ///
    /// - Returns: how many bytes were checked; 0 if there are fewer than the ``wanted`` ones.
    private mutating func check(_ bytes: RawSpan) throws(SegmentFlaw) -> Int {
        switch part {
        case .magic:
            guard has(BinlogMagic.byteCount, bytes) else { return 0 }
            do throws(CodecError) { try BinlogMagic.check(bytes) } catch { throw flaw(.damage, error.reason) }
            headDigest = CRC32C.checksum(of: bytes.extracting(0..<BinlogMagic.byteCount))
            part = .formatDescription
            return BinlogMagic.byteCount
        case .formatDescription: return try checkHead(.formatDescription, bytes, next: .previousGTIDs)
        case .previousGTIDs: return try checkHead(.previousGTIDs, bytes, next: .header)
        case .header: return try checkHeader(bytes)
        case .payload:
            let piece = bytes.extracting(0..<Int(min(left, UInt64(bytes.byteCount))))
            let count: Int
            if hasEventPayload {
                count = takeEvents(piece)
                digest = CRC32C.checksum(of: piece.extracting(0..<count), continuing: digest)
            } else {
                count = piece.byteCount
                payload.append(piece)
            }
            left -= UInt64(count)
            if left == 0 { try endEntry() }
            return count
        }
    }

    private mutating func has(_ count: Int, _ bytes: RawSpan) -> Bool {
        wanted = count
        return bytes.byteCount >= count
    }

    /// Takes an event before the first entry. Only its type and length are read here: ``checkStart(_:_:)`` compares its bytes.
    private mutating func checkHead(_ type: EventType, _ bytes: RawSpan, next: Part) throws(SegmentFlaw) -> Int {
        if left == 0 {
            guard has(EventHeader.byteCount, bytes) else { return 0 }
            guard let event = try? EventHeader(decoding: bytes), event.type == type else {
                throw flaw(.damage, "the binlog header is missing its \(type) event")
            }
            left = UInt64(event.eventLength)
        }
        let count = Int(min(left, UInt64(bytes.byteCount)))
        headDigest = CRC32C.checksum(of: bytes.extracting(0..<count), continuing: headDigest)
        left -= UInt64(count)
        if left == 0 { part = next }
        return count
    }

    // MARK: - Entries

    private mutating func checkHeader(_ bytes: RawSpan) throws(SegmentFlaw) -> Int {
        // The segment entry defines the checksum algorithm and the server id of all events in its file.
        let checksum = isAtBeginning ? nil : state?.checksum
        let serverID = isAtBeginning ? nil : state?.serverID
        guard has(StoredHeader.byteCount(beginningWith: bytes, checksum: checksum ?? .crc32), bytes) else { return 0 }
        let stored: StoredHeader
        do throws(CodecError) {
            stored = try StoredHeader(decoding: bytes, serverID: serverID, checksum: checksum, sharing: entry?.header)
        } catch {
            throw flaw(error, otherwise: .damage)
        }
        let header = stored.header
        entry = stored
        entryOffset = offset
        part = .payload
        guard stored.durableMark != nil else { throw flaw(.damage, "the entry's durable mark is corrupt") }
        guard (header.kind == .segment) == isAtBeginning else {
            throw flaw(.contradiction, "a file must start with a segment entry and contain no other segment entry")
        }
        left = header.payloadLength + UInt64(stored.trailerByteCount)
        hasEventPayload = header.kind.hasEventPayload
        payload.removeAll(keepingCapacity: true)
        digest = 0
        effects = EventEffects(checksum: stored.checksum)
        reach = EventEffects.Reach(header)
        skipping = 0
        eventError = nil
        if left == 0 { try endEntry() }
        return stored.byteCount
    }

    /// Takes a piece of a payload that is events, and gathers their effects on the state.
    ///
    /// - Returns: as ``check(_:)``.
    private mutating func takeEvents(_ piece: RawSpan) -> Int {
        let end = piece.byteCount
        var position = Int(min(skipping, UInt64(end)))
        skipping -= UInt64(position)
        while position < end, reach != .nothing {
            let rest = piece.extracting(position..<end)
            let room = left - UInt64(position)
            guard has(Int(min(room, UInt64(EventHeader.byteCount))), rest) else { return position }
            do throws(CodecError) {
                let event = try EventHeader(decoding: rest)
                let length = Int(event.eventLength)
                guard UInt64(length) <= room else { throw CodecError(.truncated, at: 0, "the payload ends in the middle of an event") }
                if EventEffects.needsBody(of: event.type) {
                    guard length <= Self.maxEventBytes else {
                        throw CodecError(.invalid, at: 0, "a \(event.type) event of \(length) bytes is too large")
                    }
                    guard has(length, rest) else { return position }
                    try effects.take(event, event: rest.extracting(0..<length))
                } else {
                    try effects.take(event, event: rest)
                }
                position += min(length, end - position)
                skipping = UInt64(length - min(length, rest.byteCount))
                if reach == .firstEvent { passOver() }
            } catch {
                eventError = error
                passOver()
            }
        }
        return end
    }

    /// Skips the other events of the payload.
    private mutating func passOver() {
        reach = .nothing
        skipping = 0
    }

    /// Checks the payload, and takes the entry into the state.
    private mutating func endEntry() throws(SegmentFlaw) {
        // No input leads here without an entry: only the part after an entry's header calls this.
        guard let entry else { preconditionFailure("no entry has begun") }
        let header = entry.header
        var payload: [UInt8] = []
        swap(&payload, &self.payload)
        defer { swap(&payload, &self.payload) }
        let content = payload.span.bytes.extracting(0..<payload.count - (hasEventPayload ? 0 : entry.trailerByteCount))
        guard header.payloadChecksum == (hasEventPayload ? digest : CRC32C.checksum(of: content)) else {
            throw flaw(.damage, "payload checksum mismatch (CRC-32C)")
        }
        if content.byteCount < payload.count {
            let stored = UInt32(littleEndian: payload.span.bytes.unsafeLoadUnaligned(fromByteOffset: content.byteCount, as: UInt32.self))
            guard stored == CRC32.checksum(of: content, continuing: entry.eventChecksum) else {
                throw flaw(.damage, "event checksum mismatch (CRC-32)")
            }
        }
        if let eventError { throw flaw(eventError, otherwise: .contradiction) }
        if isAtBeginning { try checkStart(entry, content) }
        do throws(CodecError) {
            if isAtBeginning, state.map({ $0.index &+ 1 }) != header.index {
                state = try LogState(beginningWith: header, payload: content)
            } else {
                try state?.fold(header, payload: content, effects: effects)
            }
        } catch {
            throw flaw(error, otherwise: .contradiction)
        }
        part = .header
        isAtBeginning = false
    }

    /// Checks the bytes before the segment entry. They depend only on the state in that entry.
    private mutating func checkStart(_ entry: StoredHeader, _ payload: RawSpan) throws(SegmentFlaw) {
        let start: LogState
        let head: [UInt8]
        do throws(CodecError) {
            start = try LogState(decoding: payload)
            head = try start.fileHeader()
        } catch {
            throw flaw(error, otherwise: .contradiction)
        }
        guard UInt64(head.count) == entryOffset, CRC32C.checksum(of: head.span.bytes) == headDigest, start.checksum == entry.checksum,
            start.serverID == entry.serverID
        else { throw flaw(.damage, "the binlog header does not match the segment entry") }
        startState = start
    }

    // MARK: - Flaws

    private func flaw(_ kind: SegmentFlaw.Kind, _ reason: String) -> SegmentFlaw {
        guard part == .payload else { return SegmentFlaw(kind, at: offset, reason) }
        return SegmentFlaw(kind, at: entryOffset, index: entry?.header.index, reason)
    }

    private func flaw(_ error: CodecError, otherwise kind: SegmentFlaw.Kind) -> SegmentFlaw {
        flaw(error.code == .unsupported ? .newerVersion : kind, error.reason)
    }
}
