import LogFormat

/// The files `index/N.index` of a data directory: the ``SegmentIndex`` of each closed segment.
///
/// They are a cache. So nothing is synced: a file that a crash has damaged is ignored, like one of another log, and is written again.
package struct SegmentIndexFiles: Sendable {
    private static let suffix = ".index"
    private static let draftSuffix = ".new"

    private let folder: String
    private let fileSystem: any FileSystem

    init(_ directory: DataDirectory, _ fileSystem: any FileSystem) {
        folder = directory.indexes
        self.fileSystem = fileSystem
    }

    private static func name(_ firstIndex: UInt64) -> String { DataDirectory.digits(firstIndex) + suffix }

    /// The index of a closed segment; nil if its file is missing, cannot be read, is damaged, or was made from other entries.
    ///
    /// - Parameter next: the state that the segment entry of the next file carries.
    package func index(ofSegmentBefore next: LogState) -> SegmentIndex? {
        guard let file = try? fileSystem.open("\(folder)/\(Self.name(next.segment.firstIndex))", .read), let size = try? file.size(),
            size <= SegmentIndex.maxEncodedBytes, let bytes = try? file.bytes(at: 0, count: Int(size)),
            let index = try? SegmentIndex(decoding: bytes.span.bytes)
        else { return nil }
        return index.belongs(toSegmentBefore: next) ? index : nil
    }

    /// Writes or replaces the file of a closed segment. Only one thread at a time may write or remove files.
    ///
    /// - Throws: ``LogError`` if the disk is full or fails.
    package func write(_ index: SegmentIndex) throws(LogError) {
        try fileSystem.createDirectory(folder)
        let path = "\(folder)/\(Self.name(index.firstIndex))"
        let draft = path + Self.draftSuffix
        if try fileSystem.exists(draft) { try fileSystem.unlink(draft) }
        try fileSystem.open(draft, .create).writeFully(index.encoded(), at: 0)
        try fileSystem.rename(draft, to: path)
    }

    /// Removes the files of all other segments, and files that were never finished.
    ///
    /// - Parameter firstIndexes: of the segments whose files stay.
    package func removeAll(except firstIndexes: [UInt64]) throws(LogError) {
        guard try fileSystem.exists(folder) else { return }
        let kept = Set(firstIndexes.map(Self.name))
        for name in try fileSystem.list(folder)
        where !kept.contains(name) && (name.hasSuffix(Self.suffix) || name.hasSuffix(Self.suffix + Self.draftSuffix)) {
            try fileSystem.unlink("\(folder)/\(name)")
        }
    }
}
