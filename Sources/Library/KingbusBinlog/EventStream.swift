import BinlogReader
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
        var piece: [UInt8]
        var usedCount = 0

        init(_ reader: consuming TransactionPayloadReader, piece: [UInt8], rest: Range<UInt64>) {
            self.reader = reader
            self.piece = piece
            self.rest = rest
        }

        func appendEvent(to bytes: inout ByteSink) { Self.appendEvent(of: reader, to: &bytes) }

        private static func appendEvent(of reader: borrowing TransactionPayloadReader, to bytes: inout ByteSink) {
            bytes.append(reader.event)
        }

        /// Gives the rest of the piece to the reader.
        func step() throws(CodecError) -> TransactionPayloadReader.Step {
            let piece = piece
            var input = ByteReader(piece.span.bytes.extracting(usedCount..<piece.count))
            let step = try reader.next(&input)
            usedCount += input.offset
            return step
        }
    }

    /// The file that is being read, or a copy of a part of it.
    private final class Source {
        private let makeInput: () -> ByteInput
        /// Nil for a compressed file.
        let size: UInt64?
        var reader: EventReader
        /// Follows ``reader`` for large compressed transactions, which are decoded only after their checksum was checked.
        private var follower: ByteInput?

        /// - Parameter input: one that `makeInput` has returned.
        init(_ input: consuming ByteInput, size: UInt64?, makeInput: @escaping () -> ByteInput) {
            self.makeInput = makeInput
            self.size = size
            reader = EventReader(events: input)
        }

        var head: [UInt8] { Self.head(of: reader) }

        private static func head(of reader: borrowing EventReader) -> [UInt8] { reader.head.array }

        /// The first bytes of a range that ``reader`` has passed; none if the file has become shorter.
        func piece(of range: Range<UInt64>) throws(ToolError) -> [UInt8] {
            if follower == nil { follower = makeInput() }
            guard var input = follower.take() else { return [] }
            try input.move(to: range.lowerBound)
            let count = min(try input.fill(atLeast: 1), range.count)
            let piece = input.bytes(count).array
            follower = consume input
            return piece
        }
    }

    private let paths: [String]
    /// Read instead of the files, by their indexes.
    private let copies: [Int: FileCopier.Copy]
    private var source: Source?
    private var payload: Payload?
    private var expander = CompressedEventReader()
    /// The place of the current event, or of the compressed transaction that holds it.
    private(set) var position = Position()
    /// The place after that event.
    private(set) var nextPosition = Position()
    /// The current event; only the beginning of a compressed transaction.
    private var event = ByteSink(capacity: BinlogFile.bufferBytes)
    /// The header of the current event if the next call returns it again.
    private var repeated: EventHeader?
    /// Whether a file so far was compressed.
    private(set) var hasCompressedFile = false
    /// The checksum at the end of the current event.
    private(set) var checksum = ChecksumAlgorithm.none

    /// - Parameter paths: at least one before an event is read.
    init(paths: [String], copies: [Int: FileCopier.Copy] = [:]) {
        self.paths = paths
        self.copies = copies
    }

    var path: String { paths[position.file] }
    var hasNextFile: Bool { position.file + 1 < paths.count }

    /// Makes the event at a place the next one. In a compressed file, it must not be before ``nextPosition``.
    func move(to place: Position) {
        if place.file != position.file { source = nil }
        (position, nextPosition, payload) = (place, place, nil)
    }

    func moveToNextFile() { move(to: Position(file: position.file + 1)) }

    /// Makes the current event the next one. It must be as ``next()`` has left it.
    func repeatEvent(_ header: EventHeader) { repeated = header }

    /// Moves to the next event of the file; nil at its end.
    ///
    /// - Throws: `incomplete` if the file ends inside the event. The stream is then at the end of the file.
    func next() throws(RowChangeError) -> EventHeader? {
        if let header = repeated.take() { return header }
        (position, payload) = (nextPosition, nil)
        let source: Source
        if let open = self.source { source = open } else { source = try open() }
        self.source = source
        guard let header = try nextHeader(of: source) else { return nil }
        nextPosition.offset = position.offset + UInt64(header.eventLength)
        checksum = position.format?.checksum ?? .none
        let isFormat = header.type == .formatDescription || header.type == .startV3
        guard isFormat || position.format != nil else { throw error(.damaged, "the file does not begin with a FORMAT_DESCRIPTION event") }
        if let format = position.format { source.reader.adopt(format) }
        event.removeAll(keeping: BinlogFile.bufferBytes)
        guard header.type != .transactionPayload else {
            try beginPayload(in: source)
            return header
        }
        try read(source) { () throws(ToolError) in try source.reader.finish(verifying: !isFormat, into: &event) }
        try decode { (event) throws(CodecError) in
            if header.type == .formatDescription { try FormatDescriptionEvent.verify(event) }
            if isFormat { nextPosition.format = try FormatDescriptionEvent(decoding: event) }
            if header.type == .startEncryption { try StartEncryptionEvent(decoding: event, checksum: checksum).checkReadable() }
        }
        return header
    }

    private func nextHeader(of source: Source) throws(RowChangeError) -> EventHeader? {
        let size = source.size ?? .max
        guard position.offset < size else { return nil }
        guard size - position.offset >= EventHeader.byteCount else { throw truncation(source) }
        let header = try read(source) { () throws(ToolError) -> EventHeader? in
            try source.reader.move(to: position.offset)
            return try source.reader.next()
        }
        guard header != nil || source.size == nil else { throw shortened }
        guard size - position.offset >= header?.eventLength ?? 0 else { throw truncation(source) }
        return header
    }

    /// Opens the current file, and checks its magic number.
    private func open() throws(RowChangeError) -> Source {
        let path = path
        if let copy = copies[position.file] {
            let size = copy.range.upperBound
            let makeInput = { ByteInput(path: path, source: copy, size: size, readBytes: BinlogFile.bufferBytes) }
            return Source(makeInput(), size: size, makeInput: makeInput)
        }
        let (source, magic): (Source, [UInt8])
        do { (source, magic) = try Self.open(path) } catch { throw RowChangeError(error, path: path, offset: 0) }
        if let format = CompressionFormat(magic: magic) {
            let reason = "the file is compressed with \(format); decompress it first"
            throw RowChangeError(code: .unsupported, path: path, offset: 0, reason: reason)
        }
        do { try BinlogMagic.check(magic.span.bytes) } catch {
            throw RowChangeError(code: error.code == .unsupported ? .unsupported : .damaged, path: path, offset: 0, reason: error.reason)
        }
        if source.size == nil { hasCompressedFile = true }
        return source
    }

    private static func open(_ path: String) throws(ToolError) -> (Source, magic: [UInt8]) {
        let file = try BinlogFile.open(path)
        var input = file.input()
        let count = min(try input.fill(atLeast: BinlogMagic.byteCount), BinlogMagic.byteCount)
        let magic = input.bytes(count).array
        return (Source(input, size: file.size) { file.input() }, magic)
    }

    /// Decompresses the current event if it is one of MariaDB's compressed events.
    func expand(_ header: EventHeader) throws(RowChangeError) {
        guard CompressedEventReader.ordinaryType(of: header.type) != nil else { return }
        try decode { (event) throws(CodecError) in try expander.decompress(event, checksum: checksum) }
        event.removeAll()
        expander.withEvent { event.append($0) }
        checksum = .none
    }

    // MARK: - Compressed transactions

    private func beginPayload(in source: Source) throws(RowChangeError) {
        try read(source) { () throws(ToolError) in try source.reader.loadHead(upTo: BinlogFile.bufferBytes) }
        let bytes = source.head
        event.append(bytes.span.bytes)
        payload = try decode { (event) throws(CodecError) in
            let head = try TransactionPayloadEvent(decoding: event, checksum: checksum)
            let (start, piece) = (position.offset + UInt64(head.payloadOffset), head.payload.array)
            return Payload(try TransactionPayloadReader(head), piece: piece, rest: start + UInt64(piece.count)..<start + head.payloadSize)
        }
        try read(source) { () throws(ToolError) in try source.reader.finish(verifying: checksum == .crc32) }
    }

    /// Moves to the next event inside the compressed transaction that ``next()`` has returned; nil after the last one, and for other events.
    func nextInPayload() throws(RowChangeError) -> EventHeader? {
        guard let payload, let source else { return nil }
        while true {
            switch try decode({ (_) throws(CodecError) in try payload.step() }) {
            case .event(let header):
                event.removeAll(keeping: BinlogFile.bufferBytes)
                payload.appendEvent(to: &event)
                checksum = .none
                return header
            case .end:
                self.payload = nil
                return nil
            case .needsInput:
                guard !payload.rest.isEmpty else { throw error(.damaged, "the transaction payload is truncated") }
                payload.piece = try read(source) { () throws(ToolError) in try source.piece(of: payload.rest) }
                guard !payload.piece.isEmpty else { throw shortened }
                payload.usedCount = 0
                payload.rest = payload.rest.dropFirst(payload.piece.count)
            }
        }
    }

    // MARK: - Errors

    /// Calls `body` with the current event, and adds its place to an error.
    func decode<Result>(_ body: (RawSpan) throws(CodecError) -> Result) throws(RowChangeError) -> Result {
        do throws(CodecError) { return try Self.call(body, with: event) } catch {
            throw self.error(error.code == .unsupported ? .unsupported : .damaged, error.reason)
        }
    }

    private static func call<Result>(_ body: (RawSpan) throws(CodecError) -> Result, with event: borrowing ByteSink) throws(CodecError)
        -> Result
    {
        try body(event.bytes)
    }

    /// Calls `body`, and adds the place of the current event to an error.
    private func read<Result>(_ source: Source, _ body: () throws(ToolError) -> Result) throws(RowChangeError) -> Result {
        do throws(ToolError) { return try body() } catch {
            guard source.reader.isTruncated else { throw RowChangeError(error, path: path, offset: position.offset) }
            let end = position.offset + UInt64(source.reader.header?.eventLength ?? 0)
            throw end <= source.size ?? 0 ? shortened : truncation(source)
        }
    }

    /// Moves to the end of a file that ends inside the current event.
    private func truncation(_ source: Source) -> RowChangeError {
        nextPosition.offset = source.size ?? .max
        return error(.incomplete, "the file ends in the middle of an event")
    }

    private var shortened: RowChangeError { error(.unreadable, "the file was truncated while it was being read") }

    /// An error at the current event.
    func error(_ code: RowChangeError.Code, _ reason: String) -> RowChangeError {
        RowChangeError(code: code, path: path, offset: position.offset, reason: reason)
    }
}
