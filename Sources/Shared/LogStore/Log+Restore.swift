import Common
import LogFormat

/// A new cluster that begins with copies of the last segments of a lost one.
///
/// The file `restoring` is created first and removed last. No node starts on a directory that has it, and the next restore removes what the
/// interrupted one has left.
extension Log {
    /// The bytes of a segment, from its beginning to the end of an entry.
    package struct RestoredSegment {
        /// Index of the segment entry that the file begins with.
        package var firstIndex: UInt64
        package var file: any File

        package init(firstIndex: UInt64, file: any File) {
            self.firstIndex = firstIndex
            self.file = file
        }
    }

    private static let restoredAtOnce = 1 << 20

    /// Makes a data directory whose node is the only member of a new cluster.
    ///
    ///     try Log.restore([closed, tail], in: "kingbus-data", options: LogOptions(name: "n1")) { state in state.settings }
    ///
    /// The log gets three more entries: the new membership, a purge of everything before the first segment, and the settings. If the last
    /// segment ends inside a transaction, the node aborts it when it begins to lead.
    ///
    /// - Parameters:
    ///   - segments: at least one, ascending. Each continues the one before, and has only committed entries.
    ///   - directory: see ``checkCanRestore(in:fileSystem:)``. Its parent exists.
    ///   - endsFormerMembers: whether members of the old cluster end when they reach this node. False if that cluster is to go on.
    ///   - settings: returns the settings of the new cluster. It gets the state after the purge.
    /// - Returns: the state after the last entry.
    /// - Throws: ``LogError``: `corruption` or `unsupported` with the path of a segment that cannot be used; `locked` if another process has the
    ///   directory open; others if a segment cannot be read, or the directory has data or cannot be written.
    @discardableResult
    package static func restore(
        _ segments: [RestoredSegment], in directory: String, fileSystem: any FileSystem = RealFileSystem(), options: LogOptions,
        endsFormerMembers: Bool = true, settings: (LogState) -> ClusterSettings
    ) throws(LogError) -> LogState {
        guard let first = segments.first else { preconditionFailure("a restore needs a segment") }
        let place = DataDirectory(path: directory)
        try checkCanRestore(in: directory, fileSystem: fileSystem)
        try fileSystem.createDirectory(place.path)
        let lock = try fileSystem.lock(place.lock)
        defer { withExtendedLifetime(lock) {} }
        try place.beginRestoring(fileSystem)

        var state = try copy(first, after: nil, to: place, fileSystem)
        for segment in segments.dropFirst() { state = try copy(segment, after: state, to: place, fileSystem) }
        try fileSystem.syncDirectory(place.segments)
        let hardState = StoredHardState(term: state.term, durable: state.index, commit: state.index, beginning: first.firstIndex)
        try HardStateFile.create(place.hardState, hardState, in: place.path, fileSystem)
        // The node gets `options.newIncarnation` when it leaves the old cluster.
        let passing: UInt64 = options.newIncarnation == .max ? 1 : options.newIncarnation + 1
        try MemberIdentity(name: options.name, incarnation: passing).create(place.identity, in: place.path, fileSystem)

        let log = try open(place, lock: lock, fileSystem, options)
        defer { log.stop() }
        try state.fold(try log.leave(endsFormerMembers ? state.membership.members : [], after: state, incarnation: options.newIncarnation))
        var floor: [UInt8] = []
        floor.append(littleEndian: max(first.firstIndex, state.purgeFloor))
        try log.commitAlone(.purge, floor, after: &state)
        try log.commitAlone(.settings, settings(state).encoded(), after: &state)

        try fileSystem.unlink(place.restoring)
        try fileSystem.syncDirectory(place.path)
        return state
    }

    /// Checks that a restore would overwrite nothing: the directory does not exist, has only the secret file, or has what an interrupted restore
    /// has left.
    ///
    /// - Throws: ``LogError`` if it has other files.
    package static func checkCanRestore(in directory: String, fileSystem: any FileSystem = RealFileSystem()) throws(LogError) {
        guard try fileSystem.exists(directory) else { return }
        try DataDirectory(path: directory).checkIsUnused(fileSystem)
    }

    /// Copies and verifies a segment, and returns the state after it.
    private static func copy(
        _ segment: RestoredSegment, after previous: LogState?, to place: DataDirectory, _ fileSystem: any FileSystem
    ) throws(LogError) -> LogState {
        let source = segment.file
        let target = try fileSystem.open(place.segment(segment.firstIndex), .create)
        var verifier = SegmentVerifier(after: previous)
        var offset: UInt64 = 0
        while true {
            let bytes = try source.bytes(at: offset, count: restoredAtOnce)
            do throws(SegmentFlaw) {
                var position = 0
                while position < bytes.count { position += try verifier.take(bytes.span.bytes.extracting(position..<bytes.count)) }
                if bytes.isEmpty { try verifier.end() }
            } catch { throw SegmentFailure(error, in: source.path).error }
            if bytes.isEmpty { break }
            try target.writeFully(bytes, at: offset)
            offset += UInt64(bytes.count)
        }
        guard let state = verifier.state, state.segment.firstIndex == segment.firstIndex else {
            throw LogError(.corruption, file: source.path, "the segment does not start with entry \(segment.firstIndex)")
        }
        if let previous, previous.index &+ 1 != segment.firstIndex {
            throw LogError(.corruption, file: source.path, "the previous segment ends with entry \(previous.index)")
        }
        try target.syncWithMetadata()
        return state
    }

    /// Appends an entry. The only member has it then, so it is committed.
    private func commitAlone(_ kind: EntryKind, _ payload: [UInt8], after state: inout LogState) throws(LogError) {
        var encoder = EntryEncoder(chain: state.chain)
        let entry = encoder.entry(
            kind, term: state.term, index: state.index + 1, epoch: state.epoch, file: state.file, position: state.position,
            commitIndex: state.index, payload: .bytes(payload))
        try state.fold(entry)
        submit(LogWrite(entries: [entry]))
        _ = try step()
        noteCommit(entry.header.index)
        _ = try step()
    }
}

extension LogState {
    fileprivate mutating func fold(_ entry: LogEntry) throws(LogError) {
        guard case .bytes(let payload) = entry.payload else { preconditionFailure("the entries of a restore are in memory") }
        do throws(CodecError) { try fold(entry.header, payload: payload.span.bytes) } catch {
            throw LogError(.io, file: "the restored log", index: entry.header.index, error.reason)
        }
    }
}

extension DataDirectory {
    fileprivate var restoring: String { "\(path)/restoring" }

    /// - Throws: ``LogError`` if a restore has begun in the directory, and has not ended.
    func checkIsNotRestoring(_ fileSystem: any FileSystem) throws(LogError) {
        guard try fileSystem.exists(restoring) else { return }
        throw LogError(
            .io, file: path, "a restore into this directory has not finished", hint: "run kingbus-ctl recover --from-archive again")
    }

    fileprivate func checkIsUnused(_ fileSystem: any FileSystem) throws(LogError) {
        guard try !fileSystem.exists(restoring) else { return }
        let harmless: Set = ["lock", "secret", "lost+found", "abandoned"]
        guard let name = try fileSystem.list(path).filter({ !harmless.contains($0) }).min() else { return }
        throw LogError(
            .io, file: path, "the directory is not empty: it contains \(name)",
            hint: "specify a new directory, or move everything except the secret file out of this one")
    }

    /// Marks the directory, and removes the log of an interrupted restore. The caller holds the lock.
    fileprivate func beginRestoring(_ fileSystem: any FileSystem) throws(LogError) {
        try checkIsUnused(fileSystem)
        if try !fileSystem.exists(restoring) { try fileSystem.open(restoring, .create).syncWithMetadata() }
        try fileSystem.syncDirectory(path)
        try fileSystem.syncDirectory(parent)
        for file in [identity, hardState, formerMembers] where try fileSystem.exists(file) { try fileSystem.unlink(file) }
        try fileSystem.createDirectory(segments)
        try fileSystem.syncDirectory(path)
        for index in try fileSystem.list(segments).compactMap(Self.segmentIndex(fileName:)) { try fileSystem.unlink(segment(index)) }
        try fileSystem.syncDirectory(segments)
    }
}
