/// Makes the bytes of an object from its content, one frame at a time.
struct ObjectEncoder: ~Copyable {
    private(set) var table = SeekTable()
    private let compressor = FrameCompressor()
    private var encryptor: AgeEncryptor?
    /// Bytes of the object that are not taken yet.
    private var output: [UInt8] = []

    /// - Parameter keys: the first one encrypts, if there is one.
    init(keys: ArchiveKeys) {
        if let key = keys.keys.first { encryptor = AgeEncryptor(for: key, into: &output) }
    }

    /// - Parameter content: not empty, and at most ``SeekTable/maxContentBytes``.
    mutating func addFrame(_ content: UnsafeRawBufferPointer) {
        let frame = compressor.frame(of: content)
        table.addFrame(storedBytes: frame.count, contentBytes: content.count, checksum: frame.withUnsafeBytes(SeekTable.checksum(of:)))
        add(frame)
    }

    /// Adds the object's end.
    mutating func finish(trailer: SegmentTrailer?) {
        if let trailer = trailer?.encoded() {
            table.addTrailer(storedBytes: trailer.count)
            add(trailer)
        }
        add(table.encoded())
        encryptor?.finish(into: &output)
    }

    /// The object's bytes since the last call.
    mutating func takeOutput() -> [UInt8] {
        defer { output = [] }
        return output
    }

    private mutating func add(_ bytes: [UInt8]) {
        if encryptor == nil { output += bytes } else { bytes.withUnsafeBytes { encryptor?.append($0, into: &output) } }
    }
}
