import Common
import LogFormat
import LogStore
import NIOCore
import NodeConsensus
import Raft

/// The queue of everything that must be sent to one member.
///
///     outbox.put(message)
///     while channel.isWritable, case .bytes(let buffer) = try outbox.next(allocator) { channel.write(buffer) }
///
/// Control frames (messages other than appends, requests, reports) may be sent between any two frames of an append. Appends are sent one
/// after the other, and only the next frame is in memory. What exceeds the limits is dropped, because `Raft` repeats it.
struct PeerOutbox: ~Copyable {
    enum Next {
        case bytes(ByteBuffer)
        /// There is more to send. But an entry must still be found in the log, or the member has got as many old entries as ``CatchUpRateLimiter`` allows
        /// for now. Call this again after this time, so that other connections have their turn.
        case later(TimeAmount)
        case nothing
    }

    private enum Control {
        case message(Message)
        case frames(ByteBuffer)
    }

    private enum Source {
        case bytes([UInt8])
        case spool(Spool)
        case stored(StoredPayload)
    }

    /// A payload that is being sent.
    private struct Payload {
        var source: Source
        let header: EntryHeader
        /// Bytes that were sent.
        var offset: UInt64 = 0
        /// The CRC-32C of these bytes, if they come from a segment's file.
        var checksum: UInt32 = 0
    }

    /// An append that is being sent.
    private struct Expansion {
        var message: Message
        var append: Append
        var entries: [LogEntry?]
        var isBegun = false
        /// The number of the next entry, or of the one that is being sent.
        var number = 0
        var payload: Payload?

        var isSent: Bool { number == append.entries.count && payload == nil }
    }

    static let maxControls = 8192
    static let maxControlBytes = 4 << 20
    /// The difference is kept for messages, so that requests and reports cannot fill the queue.
    static let maxRequestAndReportBytes = 3 << 20
    static let maxAppends = 512
    /// Small frames share a buffer up to about this size.
    private static let bufferBytes = PeerFrame.byteCount(ofBody: PeerFrame.maxDataBytes)
    /// The longest time in which one turn searches the headers on disk for an entry. Heartbeats wait meanwhile.
    private static let searchTime = TimeAmount.milliseconds(2)
    /// The number of headers that are read between two checks of the time. After a large payload, each header takes a read of 256 KiB.
    private static let searchSteps = 16
    private static let messageBytes = 64
    /// The longest pause if the member has got as much as ``CatchUpRateLimiter`` allows for now. A connection schedules only one turn at a time. Messages
    /// that are added later wait for the same turn, so it must come soon.
    private static let longestWait = TimeAmount.milliseconds(5)

    private let catalog: SegmentCatalog
    private var stored: StoredEntries
    private var rateLimiter = CatchUpRateLimiter()
    private var controls: CircularBuffer<Control> = []
    /// The approximate size of the control frames that wait.
    private(set) var controlBytes = 0
    private var appends: CircularBuffer<OutgoingMessage> = []
    private var current: Expansion?
    private var scratch: [UInt8] = []

    init(catalog: SegmentCatalog) {
        self.catalog = catalog
        stored = StoredEntries(catalog: catalog)
    }

    // MARK: - Putting

    mutating func put(_ outgoing: OutgoingMessage) {
        // An append without entries asks whether the entries before it have arrived. If it overtook them, the answer would be no.
        if case .append(let append) = outgoing.message.body, !append.entries.isEmpty || current != nil || !appends.isEmpty {
            if appends.count < Self.maxAppends, !holds(append, term: outgoing.message.term) { appends.append(outgoing) }
        } else {
            put(.message(outgoing.message), byteCount: Self.messageBytes)
        }
    }

    /// Whether the whole append is in the queue already. While a large entry is sent, `Raft` asks for it again and again.
    private func holds(_ append: Append, term: Term) -> Bool {
        func covers(_ held: Append, _ heldTerm: Term) -> Bool {
            heldTerm == term && held.previous == append.previous && held.entries.count >= append.entries.count
        }
        if let current, covers(current.append, current.message.term) { return true }
        return appends.contains { held in
            guard case .append(let other) = held.message.body else { return false }
            return covers(other, held.message.term)
        }
    }

    /// - Parameter frames: complete frames, which are sent one after the other.
    /// - Returns: false if they were dropped.
    @discardableResult
    mutating func put(frames: ByteBuffer) -> Bool {
        guard controlBytes + frames.readableBytes <= Self.maxRequestAndReportBytes else { return false }
        return put(.frames(frames), byteCount: frames.readableBytes)
    }

    @discardableResult
    private mutating func put(_ control: Control, byteCount: Int) -> Bool {
        guard controls.count < Self.maxControls, controlBytes + byteCount <= Self.maxControlBytes else { return false }
        controls.append(control)
        controlBytes += byteCount
        return true
    }

    /// Call this from time to time. Otherwise, a member that was behind once would keep purged files forever.
    mutating func releasePurged() { stored.releasePurged() }

    var isEmpty: Bool { controls.isEmpty && appends.isEmpty && current == nil }

    // MARK: - Sending

    /// The next bytes for the socket, about 256 KiB at most.
    ///
    /// - Throws: if an entry cannot be read, or is not in the log any more. The frames that were begun cannot be completed then, so the
    ///   connection must be closed.
    mutating func next(_ allocator: ByteBufferAllocator) throws -> Next {
        if isEmpty { return .nothing }
        var buffer = allocator.buffer(capacity: roomWanted)
        while buffer.readableBytes < Self.bufferBytes / 2 {
            if takeControls(into: &buffer) { continue }
            guard try takePart(of: &buffer) else {
                if buffer.readableBytes > 0 { break }
                return isEmpty ? .nothing : .later(min(rateLimiter.wait(at: .now()), Self.longestWait))
            }
        }
        return .bytes(buffer)
    }

    /// The approximate size of the next buffer, so that it does not grow while it is filled.
    private var roomWanted: Int {
        if current == nil, appends.isEmpty { return min(Self.bufferBytes, controlBytes + 2 * Self.messageBytes) }
        if let payload = current?.payload { return min(Self.bufferBytes, Int(payload.header.payloadLength - payload.offset) + 1024) }
        guard case .append(let append) = appends.first?.message.body else { return Self.bufferBytes / 4 }
        return min(
            Self.bufferBytes / 4, append.entries.reduce(controlBytes + 2 * Self.messageBytes) { $0 + $1.byteCount + Self.messageBytes })
    }

    private mutating func takeControls(into buffer: inout ByteBuffer) -> Bool {
        guard let control = controls.popFirst() else { return false }
        switch control {
        case .message(let message):
            controlBytes -= Self.messageBytes
            buffer.writeFrame(.message, body: PeerMessageCodec.encode(message))
        case .frames(let frames):
            controlBytes -= frames.readableBytes
            buffer.writeImmutableBuffer(frames)
        }
        return true
    }

    /// Writes the next frame of the current append. Returns whether there was one, and room for it.
    private mutating func takePart(of buffer: inout ByteBuffer) throws -> Bool {
        if current == nil {
            guard let next = appends.popFirst(), case .append(let append) = next.message.body else { return false }
            guard next.entries.count == append.entries.count, append.entries.count <= PeerFrame.maxAppendEntries else {
                preconditionFailure("an append of \(append.entries.count) entries came with \(next.entries.count)")
            }
            guard !append.entries.isEmpty else {
                buffer.writeFrame(.message, body: PeerMessageCodec.encode(next.message))
                return true
            }
            current = Expansion(message: next.message, append: append, entries: next.entries)
        }
        guard var expansion = current else { return false }
        // Take the value out while it is changed, so that it is not copied.
        current = nil
        defer { current = expansion.isSent ? nil : expansion }
        if !expansion.isBegun {
            buffer.writeFrame(.append, body: PeerMessageCodec.encodeAppend(expansion.message, expansion.append))
            expansion.isBegun = true
            return true
        }
        if var payload = expansion.payload {
            let count = Int(min(UInt64(PeerFrame.maxDataBytes), payload.header.payloadLength - payload.offset))
            if buffer.readableBytes > 0, buffer.readableBytes + PeerFrame.byteCount(ofBody: count) > Self.bufferBytes { return false }
            try buffer.writeFrame(.data, count: count) { try Self.read(&payload, into: $0) }
            expansion.payload = payload.offset == payload.header.payloadLength ? nil : payload
            return true
        }
        return try beginEntry(&expansion, &buffer)
    }

    private mutating func beginEntry(_ expansion: inout Expansion, _ buffer: inout ByteBuffer) throws -> Bool {
        let number = expansion.number
        let index = expansion.append.previous.index + UInt64(number) + 1
        let term = expansion.append.entries[number].term
        let header: EntryHeader
        let source: Source
        if let entry = expansion.entries[number] {
            precondition(entry.header.index == index && entry.header.term == term, "an append came with another entry than it names")
            header = entry.header
            source =
                switch entry.payload {
                case .none: .bytes([])
                case .bytes(let bytes): .bytes(bytes)
                case .spool(let spool): .spool(spool)
                }
            expansion.entries[number] = nil
        } else {
            let now = NIODeadline.now()
            guard rateLimiter.wait(at: now) <= .zero else { return false }
            let deadline = now + Self.searchTime
            while try !stored.approach(index, steps: Self.searchSteps) {
                if NIODeadline.now() >= deadline { return false }
            }
            let entry = try stored.entry(at: index, term: term)
            header = entry.header
            source = .stored(entry.payload)
            rateLimiter.note(sent: header.payloadLength + UInt64(EntryHeader.fixedByteCount), at: now, catalog)
        }
        scratch.removeAll(keepingCapacity: true)
        header.encode(into: &scratch)
        buffer.writeFrame(.entry, body: scratch)
        expansion.number += 1
        if header.payloadLength > 0 { expansion.payload = Payload(source: source, header: header) }
        return true
    }

    /// Reads the payload's next bytes.
    private static func read(_ payload: inout Payload, into target: UnsafeMutableRawBufferPointer) throws {
        switch payload.source {
        case .bytes(let bytes):
            let start = Int(payload.offset)
            bytes.withUnsafeBytes { target.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[start..<start + target.count])) }
        case .spool(let spool): try spool.read(at: payload.offset, into: target)
        case .stored(let stored):
            try stored.read(at: payload.offset, into: target)
            payload.checksum = CRC32C.checksum(of: RawSpan(_unsafeBytes: UnsafeRawBufferPointer(target)), continuing: payload.checksum)
            // If the entry were sent, the member would refuse it again and again. It could not report to this node that the file is damaged.
            if payload.offset + UInt64(target.count) == stored.byteCount, payload.checksum != payload.header.payloadChecksum {
                throw LogError(
                    .corruption, file: stored.segment.path, offset: stored.offset, index: payload.header.index,
                    "the payload's CRC-32C is wrong")
            }
        }
        payload.offset += UInt64(target.count)
    }
}
