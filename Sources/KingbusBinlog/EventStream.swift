import Common

/// Reads the events of files, checks their checksums, and decompresses them. It holds one event at a time.
final class EventStream {
    /// The place of an event, and the format of the events there.
    struct Position {
        /// An index of the paths.
        var file = 0
        var offset = UInt64(BinlogMagic.byteCount)
        /// Nil before the first FORMAT_DESCRIPTION of the file.
        var format: FormatDescriptionEvent?

        func isSame(as other: Position) -> Bool { file == other.file && offset == other.offset }
    }

    /// A compressed transaction, which is read piece by piece.
    private final class Payload {
        var reader: TransactionPayloadReader
        /// The bytes of the file that were not given to the reader yet.
        var rest: Range<UInt64>
        var piece: [UInt8] = []
        var usedCount = 0

        init(_ reader: consuming TransactionPayloadReader, rest: Range<UInt64>) {
            self.reader = reader
            self.rest = rest
        }

        var event: [UInt8] { Self.event(of: reader) }

        private static func event(of reader: borrowing TransactionPayloadReader) -> [UInt8] { reader.event.array }

        /// Gives the rest of the piece to the reader.
        func step() throws(CodecError) -> TransactionPayloadReader.Step {
            let piece = piece
            var input = ByteReader(piece.span.bytes.extracting(usedCount..<piece.count))
            let step = try reader.next(&input)
            usedCount += input.offset
            return step
        }
    }

    private let paths: [String]
    private var file: BinlogFile?
    private var payload: Payload?
    private var expander = CompressedEventReader()
    /// The place of the current event, or of the compressed transaction that holds it.
    private(set) var position = Position()
    /// The place after that event.
    private(set) var nextPosition = Position()
    /// The current event; only the beginning of a compressed transaction.
    private(set) var event: [UInt8] = []
    /// The checksum at the end of ``event``.
    private(set) var checksum = ChecksumAlgorithm.none

    /// - Parameter paths: at least one before an event is read.
    init(paths: [String]) { self.paths = paths }

    var path: String { paths[position.file] }
    var hasNextFile: Bool { position.file + 1 < paths.count }

    /// Makes the event at a place the next one.
    func move(to place: Position) {
        if place.file != position.file { file = nil }
        (position, nextPosition, payload) = (place, place, nil)
    }

    func moveToNextFile() { move(to: Position(file: position.file + 1)) }

    /// Moves to the next event of the file; nil at its end.
    ///
    /// - Throws: `incomplete` if the file ends inside the event. The stream is then at the end of the file.
    func next() throws(RowChangeError) -> EventHeader? {
        (position, payload) = (nextPosition, nil)
        let file: BinlogFile
        if let open = self.file { file = open } else { file = try BinlogFile.open(path) }
        self.file = file
        guard position.offset < file.size else { return nil }
        let left = file.size - position.offset
        nextPosition.offset = file.size
        guard left >= EventHeader.byteCount else { throw error(.incomplete, "the file ends inside an event") }
        event = try file.read(EventHeader.byteCount, at: position.offset)
        let header = try decode { (event) throws(CodecError) in try EventHeader(decoding: event) }
        guard left >= header.eventLength else { throw error(.incomplete, "the file ends inside an event") }
        nextPosition.offset = position.offset + UInt64(header.eventLength)
        checksum = position.format?.checksum ?? .none
        let isFormat = header.type == .formatDescription || header.type == .startV3
        guard isFormat || position.format != nil else { throw error(.damaged, "the file does not begin with a FORMAT_DESCRIPTION event") }
        guard header.type != .transactionPayload else {
            try beginPayload(header, in: file)
            return header
        }
        event = try file.read(Int(header.eventLength), at: position.offset)
        try decode { (event) throws(CodecError) in
            if isFormat {
                if header.type == .formatDescription { try FormatDescriptionEvent.verify(event) }
                nextPosition.format = try FormatDescriptionEvent(decoding: event)
            } else if checksum == .crc32 {
                try verifyChecksum(event: event)
            }
            if header.type == .startEncryption { try StartEncryptionEvent(decoding: event, checksum: checksum).checkReadable() }
        }
        return header
    }

    /// Decompresses the current event if it is one of MariaDB's compressed events.
    func expand(_ header: EventHeader) throws(RowChangeError) {
        guard CompressedEventReader.ordinaryType(of: header.type) != nil else { return }
        try decode { (event) throws(CodecError) in try expander.decompress(event, checksum: checksum) }
        event = expander.withEvent { $0.array }
        checksum = .none
    }

    // MARK: - Compressed transactions

    private func beginPayload(_ header: EventHeader, in file: BinlogFile) throws(RowChangeError) {
        event = try file.read(min(Int(header.eventLength), BinlogFile.bufferBytes), at: position.offset)
        payload = try decode { (event) throws(CodecError) in
            let head = try TransactionPayloadEvent(decoding: event, checksum: checksum)
            let start = position.offset + UInt64(head.payloadOffset)
            return Payload(try TransactionPayloadReader(head), rest: start..<start + head.payloadSize)
        }
        guard checksum == .crc32 else { return }
        let end = nextPosition.offset - UInt64(checksum.byteCount)
        var crc: UInt32 = 0
        for offset in stride(from: position.offset, to: end, by: BinlogFile.bufferBytes) {
            let piece = try file.read(Int(min(UInt64(BinlogFile.bufferBytes), end - offset)), at: offset)
            crc = CRC32.checksum(of: piece.span.bytes, continuing: crc)
        }
        let stored = try file.read(checksum.byteCount, at: end).reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        guard stored == crc else { throw error(.damaged, "the checksum of a compressed transaction is wrong") }
    }

    /// Moves to the next event inside the compressed transaction that ``next()`` has returned; nil after the last one, and for other events.
    func nextInPayload() throws(RowChangeError) -> EventHeader? {
        guard let payload, let file else { return nil }
        while true {
            switch try decode({ (_) throws(CodecError) in try payload.step() }) {
            case .event(let header):
                event = payload.event
                checksum = .none
                return header
            case .end:
                self.payload = nil
                return nil
            case .needsInput:
                guard !payload.rest.isEmpty else { throw error(.damaged, "the payload ends before its events do") }
                let count = min(BinlogFile.bufferBytes, payload.rest.count)
                payload.piece = try file.read(count, at: payload.rest.lowerBound)
                payload.usedCount = 0
                payload.rest = payload.rest.dropFirst(count)
            }
        }
    }

    // MARK: - Errors

    /// Calls `body` with the current event, and adds its place to an error.
    func decode<Result>(_ body: (RawSpan) throws(CodecError) -> Result) throws(RowChangeError) -> Result {
        let event = event
        do throws(CodecError) { return try body(event.span.bytes) } catch {
            throw self.error(error.code == .unsupported ? .unsupported : .damaged, error.reason)
        }
    }

    /// An error at the current event.
    func error(_ code: RowChangeError.Code, _ reason: String) -> RowChangeError {
        RowChangeError(code: code, path: path, offset: position.offset, reason: reason)
    }
}
