import ObjectStore

/// Reads ranges of one version of an object, and decrypts them. Offsets are those of the bytes before encryption.
struct ObjectBytes: Sendable {
    /// A range that is being read.
    struct Request: Sendable {
        fileprivate let range: Range<UInt64>
        /// The bytes in the store that contain it.
        fileprivate let stored: Range<UInt64>
        fileprivate var pending: Pending<ObjectPart>?
    }

    let location: String
    let byteCount: UInt64
    private let archive: ArchiveStore
    private let key: String
    /// The answer to the first request. A small object needs no other one.
    private let first: ObjectPart
    private let encryption: (cipher: AgeCipher, headerBytes: UInt64)?

    /// Sends the first request: for age's header if there is one, else for the object's end.
    ///
    /// - Parameter byteCount: how much to ask for.
    static func beginOpening(_ name: some ObjectName, byteCount: Int, in archive: ArchiveStore) -> Pending<ObjectPart> {
        archive.store.beginRead(
            name.key, name.isEncrypted ? .bytes(from: 0, count: max(byteCount, AgeHeader.maxBytes)) : .suffix(byteCount))
    }

    /// - Parameter opening: from ``beginOpening(_:byteCount:in:)``.
    init(_ name: some ObjectName, opening: Pending<ObjectPart>, in archive: ArchiveStore) throws(ArchiveError) {
        self.archive = archive
        key = name.key
        location = archive.location(of: key)
        first = try archive.request(key, opening.wait)
        guard first.objectBytes <= Int64.max else { throw ArchiveError(.damaged, location, "the store reports an invalid object size") }
        guard name.isEncrypted else {
            (byteCount, encryption) = (first.objectBytes, nil)
            return
        }
        let header: AgeHeader
        do {
            header = try AgeHeader(opening: first.bytes, with: archive.keys)
        } catch {
            if case .invalid(let reason) = error { throw ArchiveError(.damaged, location, reason) }
            let why = archive.keys.isEmpty ? "no key was specified" : "not for \(archive.keys.recipients.joined(separator: " or "))"
            throw ArchiveError(.noKey, location, "the object is encrypted, but \(why); specify its key with --key-file")
        }
        let headerBytes = UInt64(header.bytes.count)
        guard first.objectBytes >= headerBytes, let count = AgeCipher.textByteCount(ofSealed: first.objectBytes - headerBytes) else {
            throw ArchiveError(.damaged, location, "the object ends inside an encrypted chunk; it may be truncated")
        }
        (byteCount, encryption) = (count, (header.cipher, headerBytes))
    }

    /// The object's size in the store.
    var storedByteCount: UInt64 { first.objectBytes }

    /// - Parameter range: within ``byteCount``. It is only empty if the object is.
    func begin(_ range: Range<UInt64>) -> Request {
        var stored = range
        if let start = encryption?.headerBytes {
            let (chunks, size) = (chunks(of: range), UInt64(AgeCipher.sealedChunkBytes))
            stored = start + chunks.lowerBound * size..<min(start + (chunks.upperBound + 1) * size, storedByteCount)
        }
        let isKnown = stored.lowerBound >= first.offset && stored.upperBound - first.offset <= first.bytes.count
        let pending = isKnown || stored.isEmpty ? nil : archive.store.beginRead(key, .bytes(from: stored.lowerBound, count: stored.count))
        return Request(range: range, stored: stored, pending: pending)
    }

    /// Waits for the bytes. Call this once for a request.
    func finish(_ request: inout Request) throws(ArchiveError) -> ArraySlice<UInt8> {
        var bytes = try storedBytes(of: &request)
        guard let cipher = encryption?.cipher else { return bytes[...] }
        let first = chunks(of: request.range).lowerBound
        guard cipher.open(&bytes, first: first, last: chunks(of: 0..<byteCount).upperBound) else {
            throw ArchiveError(.damaged, location, "the encrypted data after byte \(request.stored.lowerBound) was modified or truncated")
        }
        return bytes.dropFirst(Int(request.range.lowerBound - first * UInt64(AgeCipher.chunkBytes))).prefix(request.range.count)
    }

    func read(_ range: Range<UInt64>) throws(ArchiveError) -> ArraySlice<UInt8> {
        var request = begin(range)
        return try finish(&request)
    }

    /// Releases the request, so that nothing else refers to its bytes, and they can be decrypted without a copy.
    private func storedBytes(of request: inout Request) throws(ArchiveError) -> [UInt8] {
        guard let pending = request.pending.take() else {
            return request.stored.isEmpty
                ? [] : Array(first.bytes.dropFirst(Int(request.stored.lowerBound - first.offset)).prefix(request.stored.count))
        }
        let part = try archive.request(key, pending.wait)
        // Copies of different nodes have other durable marks, and so other frames.
        guard part.version == first.version, part.objectBytes == first.objectBytes, part.bytes.count == request.stored.count else {
            throw ArchiveError(.changed, location, "the object was overwritten while it was being read")
        }
        return part.bytes
    }

    private func chunks(of range: Range<UInt64>) -> ClosedRange<UInt64> {
        let size = UInt64(AgeCipher.chunkBytes)
        return range.lowerBound / size...(max(range.upperBound, range.lowerBound + 1) - 1) / size
    }
}
