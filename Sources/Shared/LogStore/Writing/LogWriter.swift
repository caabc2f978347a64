import Common
import LogFormat

/// Carries out writes. Nothing else changes the files of an open log. One thread at a time uses it.
///
/// A follower that lacks purged entries keeps its old log until the new first segment is complete, so a crash loses nothing that it has
/// confirmed. If a write or an fsync fails, the process exits, because only a new read of the disk shows what was stored.
///
/// A segment's blocks are not written in advance. On ext4 without a journal, that saved no time. `mysqlbinlog` fails at a tail of zeros,
/// and a copy of a file that is overwritten in place could look damaged, while a copy of a growing file is always a prefix of the log.
final class LogWriter {
    private let directory: DataDirectory
    private let fileSystem: any FileSystem
    private let files: SegmentFiles
    private let encryption: LogEncryption
    private let catalog: SegmentCatalog
    private let stall: StallClock
    private let slices: SliceWriter
    private var hardState: HardStateFile
    /// Index of the last entry, written or not.
    private(set) var lastIndex: UInt64
    /// Every entry up to here is durable.
    private(set) var durableIndex: UInt64
    /// The segment whose file grows.
    private var segment: Segment?
    private var needsSync = false
    /// A reused buffer for the event that holds an entry's header.
    private var event: [UInt8] = []

    /// - Parameter lastFile: the open file of the last segment, if there is one.
    init(
        directory: DataDirectory, fileSystem: any FileSystem, files: SegmentFiles, encryption: LogEncryption, catalog: SegmentCatalog,
        lastFile: (any File)?, hardState: HardStateFile, lastIndex: UInt64, sliceBytes: Int, stall: StallClock
    ) {
        self.directory = directory
        self.fileSystem = fileSystem
        self.files = files
        self.encryption = encryption
        self.catalog = catalog
        self.hardState = hardState
        self.lastIndex = lastIndex
        self.stall = stall
        durableIndex = lastIndex
        slices = SliceWriter(sliceBytes: sliceBytes, stall: stall)
        segment = catalog.last
        if let segment, let lastFile { slices.move(to: lastFile, at: segment.byteCount) }
    }

    /// Makes all writes durable with one sync, and returns their completions in order.
    ///
    /// - Parameter commit: the highest index known to be committed.
    func perform(_ writes: [LogWrite], commit: UInt64) throws(LogError) -> [LogCompletion] {
        if let newest = writes.last(where: { $0.hardState != nil })?.hardState, !newest.hasSameVote(as: hardState.current) {
            // The hard state is written before any entry. A node that kept an entry and lost its term could vote twice in that term.
            var state = hardState.current
            state.term = newest.term
            state.vote = newest.vote
            state.durable = durableIndex
            state.commit = max(commit, newest.commit)
            try self.write(state)
        }
        var completions: [LogCompletion] = []
        completions.reserveCapacity(writes.count)
        for write in writes {
            var entries = write.entries[...]
            if write.installsSnapshot, let first = entries.popFirst() {
                try installSnapshot(with: first, showing: min(lastIndex, write.truncateAfter ?? lastIndex), commit: commit)
            } else if let index = write.truncateAfter, index < lastIndex {
                try truncate(after: index, commit: commit)
            }
            for entry in entries { try append(entry) }
            completions.append(
                LogCompletion(lastIndex: lastIndex, lastTerm: write.entries.last?.header.term ?? 0, hardState: write.hardState))
        }
        try sync()
        return completions
    }

    /// Notes in the hard state what is durable and committed, so that recovery can judge a damaged end.
    func settle(commit: UInt64) throws(LogError) {
        var state = hardState.current
        state.durable = durableIndex
        state.commit = max(state.commit, min(commit, durableIndex))
        if state != hardState.current { try write(state) }
    }

    /// Removes the first purged file that has no reader any more.
    ///
    /// - Returns: false if there is none.
    func removePurged() throws(LogError) -> Bool {
        guard let path = catalog.reaper.take() else { return false }
        try remove(path)
        return true
    }

    /// The ballot in the durable hard state: see ``StoredHardState/ballot``.
    var ballot: UInt64 { hardState.current.ballot }

    private func write(_ state: StoredHardState) throws(LogError) {
        try stall.measure { () throws(LogError) in try hardState.write(state) }
    }

    // MARK: - Appending

    private func append(_ entry: LogEntry) throws(LogError) {
        let header = entry.header
        precondition(header.index == lastIndex + 1, "entry \(header.index) does not follow entry \(lastIndex)")
        if header.kind == .segment { return try roll(entry) }
        guard let segment else { preconditionFailure("entry \(header.index) has no segment to stand in") }
        try encode(entry, serverID: segment.serverID, checksum: segment.checksum)
        lastIndex = header.index
        needsSync = true
    }

    private func encode(_ entry: LogEntry, serverID: UInt32, checksum: ChecksumAlgorithm) throws(LogError) {
        let header = entry.header
        var event: [UInt8] = []
        swap(&event, &self.event)
        defer { swap(&event, &self.event) }
        event.removeAll(keepingCapacity: true)
        let inside = header.kind.hasEventPayload ? 0 : header.payloadLength
        let length = UInt64(EventHeader.byteCount + header.byteCount + checksum.byteCount) + inside
        EventHeader(type: .ignorable, serverID: serverID, eventLength: UInt32(length), flags: .ignorable).encode(into: &event)
        header.encode(into: &event)
        header.stamp(durableMark: durableIndex, in: &event, bodyAt: EventHeader.byteCount)
        if !header.kind.hasEventPayload, case .bytes(let bytes) = entry.payload { event.append(contentsOf: bytes) }
        if checksum == .crc32 {
            let crc = CRC32.checksum(of: event.span.bytes)
            event.append(littleEndian: crc)
        }
        assert(UInt64(event.count) == length)
        try slices.append(event.span.bytes)
        guard header.kind.hasEventPayload else { return }
        switch entry.payload {
        case .none: break
        case .bytes(let bytes): try slices.append(bytes.span.bytes)
        case .spool(let spool): try slices.append(spool)
        }
    }

    /// Begins a new file. The old file is made durable first, so if the new one exists, the old one is complete.
    private func roll(_ entry: LogEntry) throws(LogError) {
        try sync()
        let index = entry.header.index
        let path = directory.segment(index)
        let state: LogState
        let prefix: [UInt8]
        do throws(CodecError) {
            guard case .bytes(let payload) = entry.payload else { preconditionFailure("segment entry \(index) carries no state") }
            state = try LogState(decoding: payload.span.bytes)
            prefix = try state.fileHeader()
        } catch {
            preconditionFailure("segment entry \(index) carries no state: \(error)")
        }
        precondition(state.index == lastIndex && entry.header.chain == entry.header.chain(after: state.chain))
        let file = try stall.measure { () throws(LogError) in try encryption.create(path, isRequired: state.settings.encryption.isOn) }
        slices.move(to: file, at: 0)
        try slices.append(prefix.span.bytes)
        try encode(entry, serverID: state.serverID, checksum: state.checksum)
        try slices.flush()
        try stall.measure { () throws(LogError) in
            try file.syncWithMetadata()
            try fileSystem.syncDirectory(directory.segments)
        }
        lastIndex = index
        durableIndex = index
        // A damaged salt hides all durable marks of the file, and under load the hard state lags. Recovery would then take the file for an
        // unfinished one, and remove it with all its entries.
        if file.secretFingerprint != nil { try settle(commit: 0) }
        let segment = Segment(
            firstIndex: index, path: path, startState: state, firstEntryOffset: UInt64(prefix.count), byteCount: slices.offset,
            file: files.adopt(file), neighbour: catalog.last)
        self.segment = segment
        catalog.append(segment)
        // Under load there may be no idle time to delete purged files. Each new file therefore deletes up to two, so that their number falls.
        if try removePurged() { _ = try removePurged() }
    }

    /// Replaces the log with one that begins with a segment entry.
    ///
    /// The hard state names the entry first. As soon as the entry's file is complete, the older files do not count any more, also for the
    /// next start. Until then the old log is there with everything that this node has confirmed.
    ///
    /// - Parameter shown: readers of the old log get no entry above this one.
    private func installSnapshot(with entry: LogEntry, showing shown: UInt64, commit: UInt64) throws(LogError) {
        let index = entry.header.index
        precondition(entry.header.kind == .segment && index > max(shown, commit) + 1)
        // Entries from `index - 1` on conflict with the new log.
        if lastIndex >= index - 1 { try truncate(after: index - 2, commit: commit) }
        try sync()
        var state = hardState.current
        state.nextBeginning = index
        try write(state)
        var hidden: [Segment] = []
        while let last = catalog.last, last.firstIndex > shown, last !== catalog.first {
            catalog.removeLast()
            hidden.append(last)
        }
        if shown < lastIndex, let last = catalog.last { last.setByteCount(try offset(behind: max(shown, last.firstIndex), in: last)) }
        lastIndex = index - 1
        try roll(entry)
        state.beginning = index
        state.nextBeginning = 0
        state.durable = durableIndex
        try write(state)
        for segment in catalog.removeAllButLast() + hidden.reversed() { try remove(segment) }
    }

    /// Makes all entries durable.
    private func sync() throws(LogError) {
        guard needsSync, let segment else { return }
        try slices.sync()
        segment.setByteCount(slices.offset)
        needsSync = false
        durableIndex = lastIndex
    }

    /// From the next start on, the log begins with this segment entry.
    func begin(at index: UInt64) throws(LogError) {
        var state = hardState.current
        state.beginning = index
        try write(state)
    }

    // MARK: - Cutting off

    /// Removes all entries above `index`, from the last file to the first: after a crash, what is left is always a beginning of the log.
    private func truncate(after index: UInt64, commit: UInt64) throws(LogError) {
        precondition(index >= commit, "committed entries up to \(commit) cannot be removed after entry \(index)")
        try sync()
        // The mark is lowered first: entries that are about to be removed must not count as durable.
        var state = hardState.current
        state.durable = index
        state.commit = max(state.commit, commit)
        try write(state)
        durableIndex = index
        lastIndex = index
        while let last = catalog.last, last.firstIndex > index {
            catalog.removeLast()
            try remove(last)
        }
        segment = catalog.last
        guard let segment else {
            precondition(index == 0, "entry \(index) is not in the log")
            return
        }
        let file = try segment.openFile()
        // An encrypted file may be cut only at the end of an entry: see ``EncryptedFile``.
        let end = try offset(behind: index, in: segment)
        try stall.measure { () throws(LogError) in
            try file.truncate(to: end)
            try file.syncWithMetadata()
        }
        segment.setByteCount(end)
        slices.move(to: file, at: end)
    }

    /// Where entry `index` ends.
    private func offset(behind index: UInt64, in segment: Segment) throws(LogError) -> UInt64 {
        var reader = SegmentReader(segment: segment)
        while let header = try reader.nextEntry(through: index) {
            if header.index < index { continue }
            return reader.entryOffset + header.storedByteCount(checksum: segment.checksum)
        }
        throw .corruption(file: segment.path, offset: reader.offset, index: index, "the entry is not in the file")
    }

    /// Removes a file that may have readers. A later segment may get its name.
    private func remove(_ segment: Segment) throws(LogError) {
        segment.detachFile()
        try remove(segment.path)
    }

    private func remove(_ path: String) throws(LogError) {
        try stall.measure { () throws(LogError) in
            // A user may have removed it to make room.
            if try fileSystem.exists(path) { try fileSystem.unlink(path) }
            try fileSystem.syncDirectory(directory.segments)
        }
    }
}
