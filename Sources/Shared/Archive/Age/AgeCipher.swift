import Common

/// Encrypts and decrypts what follows an ``AgeHeader``: chunks of 64 KiB, each with a tag.
///
/// A chunk's nonce has its number, and whether it is the last one. So each chunk can be read alone, and none can be moved or cut off.
struct AgeCipher: Sendable {
    /// Bytes of text in each chunk but the last.
    static let chunkBytes = 64 << 10
    static let sealedChunkBytes = chunkBytes + ChaChaPoly.tagBytes

    private let cipher: ChaChaPoly

    init(fileKey: SecretBytes, nonce: [UInt8]) { cipher = ChaChaPoly(key: fileKey.derivedKey(salt: nonce, info: "payload")) }

    /// How many bytes of text there are in `count` bytes of chunks; nil if no text gives so many.
    static func textByteCount(ofSealed count: UInt64) -> UInt64? {
        let (whole, rest) = count.quotientAndRemainder(dividingBy: UInt64(sealedChunkBytes))
        let tag = UInt64(ChaChaPoly.tagBytes)
        // Only an empty text ends with an empty chunk.
        guard count == tag || rest > tag || (rest == 0 && whole > 0) else { return nil }
        return whole * UInt64(chunkBytes) + (rest == 0 ? 0 : rest - tag)
    }

    /// Replaces the text of a chunk with the encrypted chunk.
    func seal(_ chunk: inout [UInt8], number: UInt64, isLast: Bool) {
        chunk.append(contentsOf: repeatElement(0, count: ChaChaPoly.tagBytes))
        chunk.withUnsafeMutableBytes { cipher.seal($0, nonce: Self.nonce(number, isLast: isLast)) }
    }

    /// Replaces whole chunks with their text.
    ///
    /// - Parameters:
    ///   - first: the number of the first of these chunks, from 0.
    ///   - last: the number of the file's last chunk.
    /// - Returns: whether all were authentic. If not, the bytes must not be used.
    func open(_ chunks: inout [UInt8], first: UInt64, last: UInt64) -> Bool {
        var textCount = 0
        let isAuthentic = chunks.withUnsafeMutableBytes { bytes in
            for (number, start) in zip(first..., stride(from: 0, to: bytes.count, by: Self.sealedChunkBytes)) {
                let chunk = UnsafeMutableRawBufferPointer(rebasing: bytes[start...].prefix(Self.sealedChunkBytes))
                guard cipher.open(chunk, nonce: Self.nonce(number, isLast: number == last)) else { return false }
                let text = UnsafeRawBufferPointer(rebasing: chunk.dropLast(ChaChaPoly.tagBytes))
                UnsafeMutableRawBufferPointer(rebasing: bytes[textCount...]).copyMemory(from: text)
                textCount += text.count
            }
            return true
        }
        chunks.removeLast(chunks.count - textCount)
        return isAuthentic
    }

    private static func nonce(_ number: UInt64, isLast: Bool) -> [UInt8] {
        var nonce: [UInt8] = [0, 0, 0]
        nonce.append(littleEndian: number.byteSwapped)
        return nonce + [isLast ? 1 : 0]
    }
}

/// Encrypts a stream of bytes as a file of age.
struct AgeEncryptor {
    private let cipher: AgeCipher
    private var chunk: [UInt8] = []
    private var number: UInt64 = 0

    /// Appends the file's header to `output`.
    init(for key: ArchiveKeys.Key, into output: inout [UInt8]) {
        let header = AgeHeader(for: key)
        cipher = header.cipher
        output += header.bytes
    }

    mutating func append(_ text: UnsafeRawBufferPointer, into output: inout [UInt8]) {
        var rest = text[...]
        while !rest.isEmpty {
            // A full chunk waits until it is known that it is not the last one.
            if chunk.count == AgeCipher.chunkBytes { flush(isLast: false, into: &output) }
            let part = rest.prefix(AgeCipher.chunkBytes - chunk.count)
            chunk.append(contentsOf: UnsafeRawBufferPointer(rebasing: part))
            rest = rest.dropFirst(part.count)
        }
    }

    mutating func finish(into output: inout [UInt8]) { flush(isLast: true, into: &output) }

    private mutating func flush(isLast: Bool, into output: inout [UInt8]) {
        cipher.seal(&chunk, number: number, isLast: isLast)
        output += chunk
        chunk.removeAll(keepingCapacity: true)
        number += 1
    }
}
