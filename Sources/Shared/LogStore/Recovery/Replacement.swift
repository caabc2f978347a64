import Common
import LogFormat

/// The file `replaced` of a data directory: the higher generation that its node has met, and how far the node's return has come.
///
/// The new cluster's log has other entries at the same indexes, so the node cannot continue its own. It returns with an empty log and a new
/// identity. The segments that may have something of their own move to `abandoned/GENERATION/`, and are never deleted.
package struct Replacement: Hashable, Sendable {
    package enum Stage: Hashable, Sendable {
        /// The node keeps its log, and does not take part in its cluster.
        case replaced
        /// The new cluster has admitted the node. The next opening of the directory moves the segments from this index on, and deletes
        /// the earlier ones.
        case admitted(abandonsFrom: UInt64)
        /// The old log is gone. The node waits for the new one, and must not create a cluster.
        case returning
    }

    package var generation: Generation
    /// Where the node has found the generation.
    package var source: String
    /// That of the replaced member.
    package var incarnation: UInt64
    package var stage: Stage

    package init(generation: Generation, source: String, incarnation: UInt64, stage: Stage = .replaced) {
        (self.generation, self.source, self.incarnation, self.stage) = (generation, source, incarnation, stage)
    }

    /// A return and a `recover` both give the directory another incarnation. That ends the replacement, without a second write.
    package func applies(to identity: MemberIdentity) -> Bool { identity.incarnation == incarnation }

    /// What a data directory has saved, even if its log cannot be opened; nil if its node has never met a higher generation.
    package static func saved(in directory: String) throws(LogError) -> Replacement? {
        try Replacement(opening: DataDirectory(path: directory).replacement, RealFileSystem())
    }
}

extension DataDirectory {
    var replacement: String { "\(path)/replaced" }
    var abandoned: String { "\(path)/abandoned" }

    func abandoned(for generation: Generation) -> String { "\(abandoned)/\(generation)" }

    /// Reads the ``Replacement``, and clears the directory if its node was admitted. After a crash, each step can be repeated.
    func resumeReturn(_ fileSystem: any FileSystem) throws(LogError) -> Replacement? {
        guard var saved = try Replacement(opening: replacement, fileSystem) else { return nil }
        guard case .admitted(let firstAbandoned) = saved.stage else { return saved }
        // A killed process may have left the admission in memory only.
        try fileSystem.syncDirectory(path)
        let target = abandoned(for: saved.generation)
        for directory in [abandoned, target] { try fileSystem.createDirectory(directory) }
        for directory in [path, abandoned] { try fileSystem.syncDirectory(directory) }
        for index in try fileSystem.list(segments).compactMap(Self.segmentIndex(fileName:)).sorted() {
            if index < firstAbandoned {
                try fileSystem.unlink(segment(index))
            } else {
                try fileSystem.rename(segment(index), to: "\(target)/\(Self.digits(index))\(Self.segmentSuffix)")
            }
        }
        for directory in [target, segments] { try fileSystem.syncDirectory(directory) }
        try SegmentIndexFiles(self, fileSystem).removeAll(except: [])
        for file in [identity, hardState, formerMembers] where try fileSystem.exists(file) { try fileSystem.unlink(file) }
        try fileSystem.syncDirectory(path)
        saved.stage = .returning
        try saved.write(in: self, fileSystem)
        return saved
    }
}

// MARK: - Bytes

extension Replacement {
    /// `KBR1`, the incarnation, the stage (1), its index (8), then the generation, a space and the source as text, and a CRC-32C.
    private static let magic: UInt32 = 0x3152_424B
    private static let maxFileBytes: Int = 4096
    private static let maxSourceBytes: Int = 1024

    func write(in place: DataDirectory, _ fileSystem: any FileSystem) throws(LogError) {
        let (number, index): (UInt8, UInt64) =
            switch stage {
            case .replaced: (0, 0)
            case .admitted(let index): (1, index)
            case .returning: (2, 0)
            }
        var bytes: [UInt8] = []
        bytes.append(littleEndian: Self.magic)
        bytes.append(littleEndian: incarnation)
        bytes.append(number)
        bytes.append(littleEndian: index)
        bytes += Array("\(generation) ".utf8) + source.utf8.prefix(Self.maxSourceBytes)
        try SmallFile.create(place.replacement, SmallFile.sealed(bytes), in: place.path, fileSystem)
    }

    /// Nil if there is no such file.
    fileprivate init?(opening path: String, _ fileSystem: any FileSystem) throws(LogError) {
        guard try fileSystem.exists(path) else { return nil }
        let bytes = try fileSystem.open(path, .read).bytes(at: 0, count: Self.maxFileBytes)
        guard let content = SmallFile.unsealed(bytes.span.bytes) else { throw .corruption(file: path, "checksum mismatch") }
        var reader = ByteReader(content)
        let invalid = LogError.corruption(file: path, "not a valid record of a replacement")
        guard (try? reader.uint32()) == Self.magic, let incarnation = try? reader.uint64(), let number = try? reader.uint8(), number <= 2,
            let index = try? reader.uint64()
        else { throw invalid }
        let words = reader.rest().string.split(separator: " ", maxSplits: 1, omittingEmptySubsequences: false)
        guard words.count == 2, let generation = Generation(parsing: words[0]) else { throw invalid }
        let stages: [Stage] = [.replaced, .admitted(abandonsFrom: index), .returning]
        self.init(generation: generation, source: String(words[1]), incarnation: incarnation, stage: stages[Int(number)])
    }
}
