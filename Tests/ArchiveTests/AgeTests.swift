import Common
import LogFormat
import TestSupport
import Testing

@testable import Archive

@Suite struct AgeTests {
    private static let sizes = [0, 1, 65535, 65536, 65537, 131_072, 131_073, 200_000]

    private func encrypted(_ text: [UInt8], for keys: ArchiveKeys) -> [UInt8] {
        var output: [UInt8] = []
        var encryptor = AgeEncryptor(for: keys.keys[0], into: &output)
        text.withUnsafeBytes { text in
            for part in [text.prefix(1000), text.dropFirst(1000)] {
                encryptor.append(UnsafeRawBufferPointer(rebasing: part), into: &output)
            }
        }
        encryptor.finish(into: &output)
        return output
    }

    /// Reads a file as an object is read.
    private func decrypted(_ file: [UInt8], with keys: ArchiveKeys, from offset: UInt64 = 0) throws -> [UInt8] {
        let name = PieceName(timeline: SampleArchive.id, firstIndex: 1, bytes: 0..<1, chain: ShortChain(.zero), isEncrypted: true)
        let store = try MemoryStore()
        store[name.key] = file
        let archive = ArchiveStore(store: store, keys: keys)
        let object = try ObjectBytes(name, opening: ObjectBytes.beginOpening(name, byteCount: 1, in: archive), in: archive)
        return Array(try object.read(offset..<object.byteCount))
    }

    @Test(.enabled(if: hasStockTools, "needs age"))
    func `age reads our files, and we read those of age for several keys`() throws {
        let folder = try TemporaryFolder()
        try shell("for name in a b c; do age-keygen -o $name.key; age-keygen -y $name.key >$name.public; done", in: folder)
        let (a, b, c) = try (
            ArchiveKeys(keyFile: folder.bytes("a.key")), ArchiveKeys(keyFile: folder.bytes("b.key")),
            ArchiveKeys(keyFile: folder.bytes("c.key"))
        )
        #expect(try Array("\(a.recipients[0])\n".utf8) == folder.bytes("a.public"))
        _ = try folder.write(c.keeping(a).keyFile.revealed, "ours.key")
        var random = SeededGenerator(seed: 1)
        let text = random.bytes(200_000)
        for size in Self.sizes {
            _ = try folder.write(Array(text[..<size]), "\(size).text")
            _ = try folder.write(encrypted(Array(text[..<size]), for: a), "\(size).text.ours")
        }
        try shell("for f in *.text; do age -d -i ours.key $f.ours | cmp - $f; age -R a.public -R b.public $f >$f.theirs; done", in: folder)
        for size in Self.sizes {
            let file = try folder.bytes("\(size).text.theirs")
            #expect(try decrypted(file, with: a) == Array(text[..<size]))
            #expect(try decrypted(file, with: c.keeping(b), from: UInt64(size / 2)) == Array(text[size / 2..<size]))
            #expect(failure { try decrypted(file, with: c) } == .noKey)
        }
    }

    @Test func `a file that is cut at the end of a chunk, or has one more, is refused`() throws {
        let keys = try ArchiveKeys.random()
        let file = encrypted([UInt8](repeating: 1, count: 2 * AgeCipher.chunkBytes), for: keys)
        let last = file.suffix(AgeCipher.sealedChunkBytes)
        for bytes in [file.dropLast(last.count), file.dropLast(2 * last.count), file + last, file + last.suffix(16)] as [ArraySlice<UInt8>]
        {
            #expect(failure { try decrypted(Array(bytes), with: keys) } == .damaged)
        }
    }

    @Test func `a header that was changed or is hostile is refused`() throws {
        let keys = try ArchiveKeys.random()
        let file = encrypted([1], for: keys)
        let firstLine = file.prefix(22)
        let zeros = String(repeating: "A", count: 43)
        let insertions = [
            "-> other kind\n\n": "was modified", "-> X25519 \(zeros)\n\(zeros)\n": "weak key",
            "-> X25519 \(zeros) more\n\(zeros)\n": "not valid",
            "-> X25519 \(zeros)=\n\(zeros)\n": "not valid", "->  a\n\n": "not valid", "-> a\n\(zeros)\(zeros)\n": "not valid",
            String(repeating: "-> a\n\n", count: 3000): "bytes long",
        ]
        for (text, reason) in insertions {
            let error = problem { try decrypted(Array(firstLine + text.utf8 + file.dropFirst(firstLine.count)), with: keys) }
            #expect(error?.code == .damaged && error?.reason.contains(reason) == true, "\(text.prefix(20))")
        }
    }

    @Test func `a key file is read as editors and terminals leave it`() throws {
        let keys = try ArchiveKeys.random()
        let line = String(decoding: keys.keyFile.revealed.dropLast(), as: UTF8.self)
        let file = "# created: 2026-12-25T21:30:00Z\n# public key: \(keys.recipients[0])\n\(line)\n"
        let texts = [
            file, line, file + file, file.replacing("\n", with: "\r\n"), file.replacing("\n", with: "\r"), "\u{feff}\(file)\u{feff}\(file)",
            "\n  \(line)\t\n\n", "\(line)\u{a0}", "\(line) # the shop\n", "Public key: \(keys.recipients[0])\n\(file)", "\(file)\u{1a}",
        ]
        for text in texts { #expect(try ArchiveKeys(keyFile: Array(text.utf8)) == keys) }
        #expect(try ArchiveKeys(keyFile: [0xff, 0xfe] + file.utf8.flatMap { [$0, 0] }) == keys)
    }

    @Test func `a wrong key file gets a message with the cause, and without the key`() throws {
        let keys = try ArchiveKeys.random()
        let line = String(decoding: keys.keyFile.revealed.dropLast(), as: UTF8.self)
        let many = try (0...ArchiveKeys.maxCount).map { _ in String(decoding: try ArchiveKeys.random().keyFile.revealed, as: UTF8.self) }
        let reasons = [
            "# empty\n": "no key", keys.recipients[0]: "line 1 is a public key",
            "\(line)\n\(line.dropLast())": "line 2 is a key with an invalid checksum",
            "age-encryption.org/v1\n": "encrypted", "AGE-PLUGIN-X-1QQ": "unsupported type of key", "KEY=\(line)": "not an age-keygen key",
            many.joined(): "at most 16",
        ]
        for (text, reason) in reasons {
            let error = #expect(throws: ArchiveKeys.Problem.self) { try ArchiveKeys(keyFile: Array(text.utf8)) }
            #expect(error?.description.contains(reason) == true && error?.description.contains(line.suffix(50).prefix(20)) == false)
        }
    }
}
