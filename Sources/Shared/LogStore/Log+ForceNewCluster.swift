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
    /// this node, and cannot replace its entries. After a crash the node is in the old cluster or in the new one.
    ///
    /// Call this before ``start(completion:failure:)``.
    ///
    /// - Parameter incarnation: random, not 0.
    /// - Throws: ``LogError`` if the log is empty or cannot be written.
    package func forceNewCluster(incarnation: UInt64 = .random(in: 1 ... .max)) throws(LogError) {
        guard let state = recovered.state else { throw LogError(.io, file: directory, "the node has no log yet") }
        _ = try leave(state.membership.members, after: state, incarnation: incarnation)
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
}
