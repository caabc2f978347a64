import Common
import LogFormat

/// A node that continues alone after its cluster has lost a majority of the members for good.
extension Log {
    /// Makes this node the only member of a new cluster. It keeps its whole log, including entries that are not known to be committed: the lost
    /// members may have acknowledged them.
    ///
    ///     let log = try Log.open(directory: directory, options: options)
    ///     try log.forceNewCluster()
    ///     log.stop()
    ///     // The next time that the directory is opened, the node has its new identity.
    ///
    /// The node gets another incarnation, and the members of the old cluster only know the former one. So if they return, they cannot elect
    /// this node, and cannot replace its entries. After a crash the node is in the old cluster, or in the new one with its settings.
    ///
    /// Call this before ``start(completion:failure:)``.
    ///
    /// - Parameters:
    ///   - incarnation: random, not 0.
    ///   - endsFormerMembers: whether members of the old cluster end when they reach this node. False if that cluster is to go on.
    ///   - settings: those of the new cluster; nil if they stay.
    /// - Throws: ``LogError`` if the log is empty or cannot be written.
    package func forceNewCluster(
        incarnation: UInt64 = .random(in: 1 ... .max), endsFormerMembers: Bool = true, settings: ClusterSettings? = nil
    ) throws(LogError) {
        guard var state = recovered.state else { throw LogError(.io, file: directory, "the node has no log yet") }
        let place = DataDirectory(path: directory)
        if let settings {
            var bytes: [UInt8] = []
            bytes.append(littleEndian: incarnation)
            bytes.append(littleEndian: state.index + 1)
            try SmallFile.create(place.nextSettings, SmallFile.sealed(bytes + settings.encoded()), in: directory, fileSystem)
        }
        try state.fold(try leave(endsFormerMembers ? state.membership.members : [], after: state, incarnation: incarnation))
        _ = try appendNextSettings(as: incarnation, after: state)
    }

    /// Appends the settings that ``forceNewCluster(incarnation:endsFormerMembers:settings:)`` has saved, if the log ends with its membership
    /// entry, and removes their file.
    ///
    /// A crash can come between the two entries. Without its settings, the new cluster would act on old knowledge of the servers. In the
    /// other order, the old cluster could elect this node, and get them.
    ///
    /// - Returns: whether the log has grown.
    func appendNextSettings(as incarnation: UInt64, after state: LogState?) throws(LogError) -> Bool {
        let path = DataDirectory(path: directory).nextSettings
        guard try fileSystem.exists(path) else { return false }
        let file = try fileSystem.open(path, .read)
        let bytes = try file.bytes(at: 0, count: Int(try file.size()))
        guard let content = SmallFile.unsealed(bytes.span.bytes) else { throw .corruption(file: path, "checksum mismatch") }
        var reader = ByteReader(content)
        let isDue = (try? reader.uint64()) == incarnation && (try? reader.uint64()) == state?.index
        if isDue, var state { try commitAlone(.settings, reader.rest().array, after: &state) }
        try fileSystem.unlink(path)
        try fileSystem.syncDirectory(directory)
        return isDue
    }

    /// Appends and commits the entry that makes this node the only member.
    ///
    /// - Parameter members: they end when they reach this node. If one has this node's name, the node keeps its addresses.
    func leave(_ members: [Member], after state: LogState, incarnation: UInt64) throws(LogError) -> LogEntry {
        let identity = recovered.identity
        let known = members.first { $0.name == identity.name }
        var member = Member(
            name: identity.name, incarnation: identity.incarnation, role: .voter, peerAddress: known?.peerAddress ?? "",
            mysqlAddress: known?.mysqlAddress ?? "", adminAddress: known?.adminAddress ?? "")
        let place = DataDirectory(path: directory)
        var former = FormerMembers(
            incarnation: incarnation, members: try FormerMembers(opening: place.formerMembers, fileSystem)?.members ?? [])
        for left in members + [member] where !former.members.contains(where: { $0.isSame(as: left) }) {
            former.members.append(left)
        }
        try former.write(to: place.formerMembers, in: directory, fileSystem)

        member.incarnation = incarnation
        let term = max(recovered.hardState.term, state.term) + 1
        var encoder = EntryEncoder(chain: state.chain)
        let entry = encoder.entry(
            .membership, term: term, index: state.index + 1, epoch: state.epoch, file: state.file, position: state.position,
            commitIndex: recovered.commitIndex, payload: .bytes(Membership(members: [member]).encoded()))
        submit(LogWrite(hardState: StoredHardState(term: term), entries: [entry]))
        _ = try step()
        // The only member has it, so it is committed.
        noteCommit(entry.header.index)
        _ = try step()
        return entry
    }

    /// Appends an entry. The only member has it then, so it is committed.
    func commitAlone(_ kind: EntryKind, _ payload: [UInt8], after state: inout LogState) throws(LogError) {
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
    mutating func fold(_ entry: LogEntry) throws(LogError) {
        // The callers have just encoded the entry from bytes. No entry that was read or received gets here.
        guard case .bytes(let payload) = entry.payload else { preconditionFailure("the entries of a recovery are in memory") }
        do throws(CodecError) { try fold(entry.header, payload: payload.span.bytes) } catch {
            throw LogError(.io, file: "the recovered log", index: entry.header.index, error.reason)
        }
    }
}

extension DataDirectory {
    /// The new incarnation and the index of its membership entry, then the settings, and a CRC-32C.
    fileprivate var nextSettings: String { "\(path)/next-settings" }
}
