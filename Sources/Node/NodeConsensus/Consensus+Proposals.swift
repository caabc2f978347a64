import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeBase
import Raft

/// The entries that a leader adds to the log: binlog events, settings, purges, new segments and changes of the members.
extension Consensus {
    /// Proposes a batch of the upstream's events; `completion` is called once, on this loop.
    package func propose(_ batch: Batch, term: UInt64, contact: UpstreamContact, completion: @escaping @Sendable (Outcome) -> Void) {
        loop.preconditionInEventLoop()
        let epoch = factory.state.epoch
        // Events of an older epoch must not follow events of a newer one. A new epoch begins with a FORMAT_DESCRIPTION event.
        let isOfEpoch = contact.epoch == epoch || (contact.epoch > epoch && batch.newFormat != nil)
        guard !isStopped, ingestTerm == term, !isIngestBroken, isOfEpoch, raft.role == .leader, raft.transferee == nil,
            raft.hardState.term == term
        else {
            // Reject all later batches of this connection, too, even if the reason for this rejection ends before the connection does. Otherwise, the
            // log would have a gap.
            if ingestTerm == term { isIngestBroken = true }
            return completion(.rejected)
        }
        perform { () throws(CodecError) in
            if let format = batch.newFormat { try appendSegment(format: format, batch: batch, contact: contact) }
            try append(size: batch.byteCount, completion: completion) { factory, commitIndex throws(CodecError) in
                try factory.events(batch, term: term, commitIndex: commitIndex)
            }
            if factory.shouldRoll { try appendSegment(factory.state) }
        }
        pump()
    }

    /// Changes the cluster's settings. `change` gets the last settings in the log, committed or not, and may throw an error to refuse the change. It
    /// cannot change the feature level.
    ///
    /// - Throws: what `change` throws; ``ClusterSettings/LevelError`` if it sets something that some members cannot read.
    package func changeSettings(
        _ change: (inout ClusterSettings) throws -> Void, completion: @escaping @Sendable (Outcome) -> Void
    ) throws {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader else { return completion(.rejected) }
        let before = factory.state.settings
        var settings = before
        try change(&settings)
        settings.featureLevel = before.featureLevel
        try settings.checkLevel()
        settings.recordChanges(since: before, at: clock(), by: ChangeOrigin.current?.author ?? "")
        append(settings) { [logger, settings, origin = ChangeOrigin.current] outcome in
            if case .committed = outcome {
                logger.change("settings", ChangedFields(before.auditedFields, settings.auditedFields), by: origin)
            }
            completion(outcome)
        }
        pump()
    }

    /// Changes the settings so that the cluster replicates from another server. Events that the current server still sends are not stored any more.
    ///
    /// - Parameter change: also gets the GTID set of all transactions that are in the log at that time.
    /// - Throws: as ``changeSettings(_:completion:)`` does.
    package func changeUpstream(
        _ change: (inout ClusterSettings, GTIDSet) throws -> Void, completion: @escaping @Sendable (Outcome) -> Void
    ) throws {
        try changeSettings(
            { settings in
                try change(&settings, factory.state.executed)
                isIngestBroken = true
            }, completion: completion)
    }

    func append(_ settings: ClusterSettings, completion: UnappliedTail.Completion?) {
        let term = raft.term
        perform { () throws(CodecError) in
            try append(size: settings.encoded().count, completion: completion) { factory, commitIndex throws(CodecError) in
                try factory.settings(settings, term: term, commitIndex: commitIndex)
            }
        }
    }

    /// Raises the cluster's feature level to the highest that all members support, if this node leads in the term of `support`. If the log has this
    /// level already, committed or not, nothing is proposed.
    package func raiseFeatureLevel(_ support: LevelSupport) {
        loop.preconditionInEventLoop()
        let members = factory.state.membership
        guard !isStopped, raft.role == .leader, !raft.isTransferring, raft.term == support.term,
            // A change of the members that is not committed may be lost. Then other members count, and they may not support the level.
            raft.log.term(at: appliedIndex) == raft.term, !members.isJoint, committed.snapshot.state.membership == members
        else { return }
        appendRaise(to: support.highest(for: members))
        pump()
    }

    /// Appends an entry that raises the feature level, unless the log has this level already, committed or not.
    func appendRaise(to level: FeatureLevel) {
        var settings = factory.state.settings
        guard level > settings.featureLevel else { return }
        settings.raiseFeatureLevel(to: level)
        settings.recordChanges(since: factory.state.settings, at: clock(), by: "")
        settings.recordMembers(factory.state.membership, at: clock(), by: "")
        append(settings) { [logger] outcome in
            guard case .committed = outcome else { return }
            logger.notice(
                "raised the feature level; releases before \(level.release) can no longer read the cluster log",
                metadata: ["feature_level": "\(level.rawValue)"])
        }
    }

    /// Purges the entries before the segment entry at `floor`. Once the purge is committed, every node removes whole segments.
    ///
    /// - Parameters:
    ///   - floor: the index of a segment entry that this node has applied. Any other index is rejected. If there are no entries before it, nothing is
    ///     proposed.
    ///   - force: whether segments may be purged that the archive lacks. Otherwise, that is rejected.
    ///   - completion: called once, on this loop.
    package func purge(below floor: UInt64, force: Bool = false, completion: @escaping @Sendable (Outcome) -> Void) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader else { return completion(.rejected) }
        guard floor > committed.snapshot.state.purgeFloor, floor > raft.log.firstIndex else { return completion(.committed) }
        guard floor <= appliedIndex, log.catalog.segment(holding: floor)?.firstIndex == floor else { return completion(.rejected) }
        // The last settings count, committed or not: they are committed before this entry is.
        let needed = factory.state.settings.archive?.neededIndex(withLogFrom: log.catalog.purgeFloor(factory.state))
        guard force || floor <= needed ?? .max else { return completion(.rejected) }
        // An earlier purge that is not committed yet may be lost. So a repeated request gets an entry of its own.
        let floor = max(floor, factory.state.purgeFloor)
        let term = raft.term
        perform { () throws(CodecError) in
            try append(size: MemoryLayout<UInt64>.size, completion: completion) { factory, commitIndex throws(CodecError) in
                try factory.purge(below: floor, term: term, commitIndex: commitIndex)
            }
        }
        pump()
    }

    /// Begins a new segment, if the last one is still the one at `firstIndex`. This is rejected inside a transaction.
    ///
    /// - Parameter completion: called once, on this loop.
    package func rollSegment(at firstIndex: UInt64, completion: @escaping @Sendable (Outcome) -> Void) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring, factory.state.segment.firstIndex == firstIndex,
            factory.state.openRun == nil
        else { return completion(.rejected) }
        perform { () throws(CodecError) in try appendSegment(factory.state, completion: completion) }
        pump()
    }

    /// Accepts that the log will never contain some transactions. Replicas must have them already, or continue without them.
    ///
    /// - Parameter completion: called once, on this loop.
    /// - Throws: ``SkipError/inTransaction`` if the log ends inside a transaction. No segment can begin there.
    package func skip(_ gtids: GTIDSet, completion: @escaping @Sendable (Outcome) -> Void) throws(SkipError) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring else { return completion(.rejected) }
        guard factory.state.openRun == nil else { throw .inTransaction }
        var next = factory.state
        next.lost.formUnion(gtids.subtracting(next.executed))
        next.executed.formUnion(gtids)
        perform { () throws(CodecError) in try appendSegment(next, completion: completion) }
        // The current dump began when the log still lacked these transactions. If the upstream still sent some of them, they would be stored. The
        // next dump leaves them out.
        isIngestBroken = true
        pump()
    }

    package enum SkipError: Error { case inTransaction }

    /// A promise for the outcome of a change that a client waits for. Without a quorum, the change may never be decided. So the outcome becomes
    /// `unknown` after some time.
    package func makeOutcomePromise() -> EventLoopPromise<Outcome> {
        let promise = loop.makePromise(of: Outcome.self)
        let timeout = loop.scheduleTask(in: Self.changeTimeout) { promise.succeed(.unknown) }
        promise.futureResult.whenComplete { _ in timeout.cancel() }
        return promise
    }

    private static let changeTimeout = TimeAmount.seconds(8)

    /// Handles the end of the dump connection of `term`. If the log has only a part of its last transaction, the transaction is aborted.
    package func ingestEnded(term: UInt64) {
        loop.preconditionInEventLoop()
        guard ingestTerm == term else { return }
        ingestTerm = nil
        prepareIngest()
    }

    /// Transfers leadership to the voter with the most complete log, if this node leads and there is another voter.
    package func handOver() {
        loop.preconditionInEventLoop()
        try? raft.transferLeadership()
        pump()
    }

    private func appendSegment(format: [UInt8], batch: Batch, contact: UpstreamContact) throws(CodecError) {
        var next = factory.state
        next.formatDescription = format
        if next.epoch == 0 {
            next.lost.formUnion(contact.start)
            next.executed.formUnion(contact.start)
        }
        if contact.epoch > next.epoch { next.beginEpoch(contact.epoch, with: batch.file) }
        next.file = batch.file
        next.position = batch.position
        try appendSegment(next)
    }

    private func appendSegment(_ state: LogState, completion: UnappliedTail.Completion? = nil) throws(CodecError) {
        let term = raft.term
        var next = state
        next.segmentBeganAt = clock() / 1000
        try append(size: next.encoded().count, completion: completion) { [next] factory, commitIndex throws(CodecError) in
            try factory.segment(next, term: term, commitIndex: commitIndex)
        }
    }

    /// Appends one entry to `Raft` and to the tail.
    private func append(
        size: Int, completion: UnappliedTail.Completion?, make: (inout EntryFactory, UInt64) throws(CodecError) -> LogEntry
    ) throws(CodecError) {
        do {
            let proposal = try raft.propose(byteCounts: [size + EntryHeader.fixedByteCount])
            precondition(proposal.firstIndex == factory.state.index + 1, "the core and the log disagree about the next index")
        } catch {
            completion?(.rejected)
            return
        }
        tail.append(try make(&factory, raft.commitIndex), completion: completion)
    }

    /// Aborts a transaction that an earlier upstream connection has left incomplete. If there is none, lets the next upstream connection begin.
    ///
    /// This does nothing until everything in the log is committed and applied, and the last entry is of this leader's term.
    func prepareIngest() {
        guard ingestTerm == nil, raft.role == .leader, !raft.isTransferring, appliedIndex == raft.log.lastIndex,
            raft.log.term(at: appliedIndex) == raft.term
        else { return }
        if let run = factory.state.openRun {
            perform { () throws(CodecError) in
                let events: [UInt8]
                do {
                    events = try AbortedRun.endingEvents(
                        of: run, in: log.catalog, through: appliedIndex, serverID: factory.state.serverID,
                        checksum: factory.state.checksum)
                } catch {
                    fatal("the incomplete transaction at the end of the cluster log cannot be read: \(error)")
                    return
                }
                let term = raft.term
                logger.notice(
                    "discarded a transaction that was only partly received from the upstream",
                    metadata: ["gtid": "\(run.gtid.map(String.init(describing:)) ?? "-")"])
                try append(size: events.count, completion: nil) { factory, commitIndex throws(CodecError) in
                    try factory.abort(events: events, term: term, commitIndex: commitIndex)
                }
                try appendSegment(factory.state)
            }
            pump()
        } else if factory.state.abortedRunIndex != 0 {
            // A crash or a change of leaders has prevented the segment entry that must follow an abort. Only this entry shows readers which events to
            // leave out.
            perform { () throws(CodecError) in try appendSegment(factory.state) }
            pump()
        } else {
            ingestTerm = raft.term
            isIngestBroken = false
            onIngestTermChange?(raft.term)
        }
    }

    /// Proposes a change of the members. A change of more than one voter takes two steps. The second step follows by itself.
    ///
    /// - Parameters:
    ///   - change: gets the last membership in the log, committed or not, and may throw an error to refuse the change.
    ///   - completion: called once. The outcome is `committed` after the first step, because nothing can undo the change from then on.
    /// - Throws: what `change` throws; ``ProposalError`` if another change is still in progress, or if no member would vote.
    package func changeMembership(_ change: (inout Membership) throws -> Void, completion: @escaping @Sendable (Outcome) -> Void) throws {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader else { return completion(.rejected) }
        let current = factory.state.membership
        guard !current.isJoint else { throw ProposalError.changeInProgress }
        var next = current
        try change(&next)
        let isOneStep = Configuration(current).mayBeFollowed(by: Configuration(next))
        try append(isOneStep ? next : current.enteringJoint(to: next)) { [logger, next, origin = ChangeOrigin.current] outcome in
            if case .committed = outcome {
                logger.change("members", ChangedFields(current.auditedFields, next.auditedFields), by: origin)
            }
            completion(outcome)
        }
        recordMembers()
        pump()
    }

    private func append(_ membership: Membership, completion: UnappliedTail.Completion?) throws(ProposalError) {
        let size = membership.encoded().count + EntryHeader.fixedByteCount
        let proposal = try raft.propose(configuration: Configuration(membership), byteCount: size)
        precondition(proposal.firstIndex == factory.state.index + 1, "the core and the log disagree about the next index")
        perform { () throws(CodecError) in
            tail.append(
                try factory.membership(membership, term: raft.term, commitIndex: raft.commitIndex), completion: completion)
        }
    }

    /// Proposes the second step of a change of several voters. The first step is committed.
    func leaveJoint() {
        do throws(ProposalError) { try append(factory.state.membership.leavingJoint(), completion: nil) } catch {
            // No input can cause this: `Raft` has asked for this step in the same turn of the loop, and now checks the same conditions again.
            preconditionFailure("the core refuses the step that it asked for: \(error)")
        }
    }

    /// Makes all learners that have caught up voters, in one change.
    func promoteLearners() {
        guard raft.role == .leader, !isStopped else { return }
        let ready = factory.state.membership.members.filter { $0.role == .learner && hasCaughtUp($0) }
        guard !ready.isEmpty else { return }
        try? changeMembership({ membership in for member in ready { membership.setRole(.voter, of: member) } }, completion: { _ in })
    }

    /// Whether another member keeps up with the log. This is false if this node does not lead.
    package func hasCaughtUp(_ member: LogFormat.Member) -> Bool {
        loop.preconditionInEventLoop()
        return raft.hasCaughtUp(memberID(member))
    }
}

extension Membership {
    package mutating func setRole(_ role: Member.Role, of member: Member) {
        for index in members.indices where members[index].isSame(as: member) { members[index].role = role }
    }
}
