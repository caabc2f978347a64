import LogFormat

/// Copies a node's data directory, also while the node runs. A node can start on the copy as after a crash.
///
///     let backup = LogBackup(of: "/var/lib/kingbus", in: "/backup/kingbus")
///     let result = try backup.update()
///
/// A plain copy of the files often cannot be used: during the copy, the node may begin and delete segments, and its hard state may report entries as
/// durable that were not copied. So the hard state is read first, the segments are copied in order, and the copy is checked. Later updates only copy
/// the segments that are new, and the last one. If an update is interrupted, the next one completes it.
package struct LogBackup: Sendable {
    package struct Result: Sendable {
        /// Bytes of segments that were copied.
        package var copiedBytes: UInt64
        /// What a node recovers if it starts on the copy.
        package var recovered: RecoveredLog
    }

    /// How often the copy is completed if the node has changed files in the meantime.
    private static let maxAttempts = 5
    private static let copiedAtOnce: UInt64 = 1 << 20
    private static let draftSuffix = ".new"

    private let source: DataDirectory
    private let target: DataDirectory
    private let decrypts: Bool
    private let fileSystem: any FileSystem

    /// - Parameters:
    ///   - target: a directory that does not exist, is empty, or has an earlier copy. Its parent exists.
    ///   - decrypts: whether the copy is plain. Otherwise each file is encrypted as the node's is.
    package init(of source: String, in target: String, decrypts: Bool = false, fileSystem: any FileSystem = RealFileSystem()) {
        self.decrypts = decrypts
        self.source = DataDirectory(path: source)
        self.target = DataDirectory(path: target)
        self.fileSystem = fileSystem
    }

    /// Makes the copy, or brings it up to date.
    ///
    /// - Parameter progress: gets the number of further bytes that were copied, or that the copy has already.
    /// - Throws: ``LogError`` if the source is not a node's data directory, the target has other files, or one of them cannot be used.
    package func update(progress: (Int) -> Void = { _ in }) throws(LogError) -> Result {
        try prepare()
        var copiedBytes: UInt64 = 0
        var attempt = 1
        while true {
            do throws(LogError) {
                try copy(&copiedBytes, progress)
                let recovered = try StoredLog(directory: target.path, fileSystem: fileSystem).recovered()
                return Result(copiedBytes: copiedBytes, recovered: recovered)
            } catch {
                // The node may have purged segments, or replaced the end of its log.
                guard attempt < Self.maxAttempts, error.code == .corruption || error.code == .io else { throw error }
                attempt += 1
            }
        }
    }

    private func prepare() throws(LogError) {
        _ = try StoredLog(directory: source.path, fileSystem: fileSystem)
        let identity = try MemberIdentity(opening: source.identity, fileSystem)
        try fileSystem.createDirectory(target.path)
        func refuse(_ reason: String) -> LogError {
            LogError(.io, file: target.path, reason, hint: "specify another directory for the copy")
        }
        guard try !fileSystem.exists(target.lock) else { throw refuse("the target is a Kingbus node's data directory") }
        if try fileSystem.exists(target.identity) {
            guard try MemberIdentity(opening: target.identity, fileSystem) == identity else {
                throw refuse("the directory contains a copy of a different data directory")
            }
        } else {
            let others = try fileSystem.list(target.path).filter { "\(target.path)/\($0)" != target.identity + Self.draftSuffix }
            guard others.isEmpty else { throw refuse("the directory is not empty") }
            // Without the other parts, no node starts on the copy.
            try identity.create(target.identity, in: target.path, fileSystem)
        }
        if try fileSystem.createDirectory(target.segments) { try fileSystem.syncDirectory(target.path) }
    }

    private func copy(_ copiedBytes: inout UInt64, _ progress: (Int) -> Void) throws(LogError) {
        for name in try fileSystem.list(target.segments) where name.hasSuffix(Self.draftSuffix) {
            try fileSystem.unlink("\(target.segments)/\(name)")
        }
        // Otherwise an incomplete file could get the name of the complete one in a crash.
        try fileSystem.syncDirectory(target.segments)
        // This reads the hard state before it lists the files, so everything that is durable by the hard state is in them.
        let log = try StoredLog(directory: source.path, fileSystem: fileSystem)
        guard var hardState = log.hardState, !log.segments.isEmpty else {
            throw LogError(.io, file: source.path, "the node has no log yet")
        }
        let present = try fileSystem.list(target.segments).compactMap(DataDirectory.segmentIndex(fileName:)).sorted()
        for (segment, next) in zip(log.segments, log.segments.dropFirst().map(Optional.some) + [nil]) {
            // This also finds the secret, with which the copy is checked.
            let plain = try fileSystem.openDecrypting(segment.path)
            let file = decrypts ? plain : try fileSystem.open(segment.path, .read)
            let byteCount = try file.size()
            let fingerprint = try EncryptionHeader.read(file).fingerprint
            if let next, try isCopied(segment, byteCount, fingerprint, before: next) {
                progress(Int(byteCount))
                continue
            }
            if fingerprint != nil { try MemberIdentity.markEncrypted(in: target, fileSystem) }
            try copy(file, byteCount, to: target.segment(segment.firstIndex), progress)
            copiedBytes += byteCount
        }
        // Old files are removed after the new ones were copied, because the last new file records that the old ones were purged. They are removed in
        // order, so that there is never a gap.
        let kept = Set(log.segments.map(\.firstIndex))
        for index in present where !kept.contains(index) { try fileSystem.unlink(target.segment(index)) }
        try fileSystem.syncDirectory(target.segments)
        // A new log that is still being received is not copied.
        hardState.nextBeginning = 0
        try HardStateFile.create(target.hardState, hardState, in: target.path, fileSystem)
    }

    /// Whether an earlier copy has the whole segment. The state with which the next segment begins identifies all entries before it, and the next
    /// segment is only copied after this one was complete.
    ///
    /// - Parameter fingerprint: of the secret that the copy must have. Otherwise it would need an old secret forever.
    private func isCopied(
        _ segment: StoredLog.SegmentFile, _ byteCount: UInt64, _ fingerprint: LogSecret.Fingerprint?, before next: StoredLog.SegmentFile
    ) throws(LogError) -> Bool {
        let path = target.segment(segment.firstIndex)
        guard try fileSystem.exists(path), try fileSystem.open(path, .read).size() == byteCount,
            try EncryptionHeader.read(fileSystem.open(path, .read)).fingerprint == fingerprint,
            try fileSystem.exists(target.segment(next.firstIndex)), let state = startState(target.segment(next.firstIndex))
        else { return false }
        return state.chain == startState(next.path)?.chain
    }

    /// The state before a segment's first entry; nil if the file's beginning is not intact.
    private func startState(_ path: String) -> LogState? {
        guard let file = try? fileSystem.openDecrypting(path) else { return nil }
        var entries = VerifiedEntries(file)
        return (try? entries.next()) == true ? entries.verifier.startState : nil
    }

    /// Copies a file up to a size. The copy gets its name when it is durable.
    private func copy(_ file: any File, _ byteCount: UInt64, to path: String, _ progress: (Int) -> Void) throws(LogError) {
        let draft = path + Self.draftSuffix
        let copy = try fileSystem.open(draft, .create)
        var offset: UInt64 = 0
        while offset < byteCount {
            let bytes = try file.bytes(at: offset, count: Int(min(byteCount - offset, Self.copiedAtOnce)))
            guard !bytes.isEmpty else {
                throw LogError(
                    .io, file: file.path, offset: offset, "the file was truncated while it was being copied, so the copy is incomplete",
                    hint: "a running node can rewrite the end of its log; run the command again")
            }
            try copy.writeFully(bytes, at: offset)
            offset += UInt64(bytes.count)
            progress(bytes.count)
        }
        try copy.syncWithMetadata()
        try fileSystem.rename(draft, to: path)
        try fileSystem.syncDirectory(target.segments)
    }
}
