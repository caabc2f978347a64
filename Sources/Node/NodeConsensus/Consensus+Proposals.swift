import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeBase
import Raft

/// The entries that a leader adds to the cluster log: binlog events, settings, purges, new segments and changes of the members.
///
/// Proposals build on `factory.state`, the state after the last entry, committed or not. Each `completion` is called once, on this loop.
/// *Ingest* is the storing of a binlog dump's events. An `openRun` is a large transaction of which the log has only the first entries.
extension Consensus {
    /// Proposes a batch of the upstream's events.
    package func propose(_ batch: Batch, term: UInt64, contact: UpstreamContact, completion: @escaping @Sendable (Outcome) -> Void) {
        loop.preconditionInEventLoop()
        let epoch = factory.state.epoch
        // Events of an older epoch must not follow events of a newer one. A new epoch begins with a FORMAT_DESCRIPTION event.
        let isOfEpoch = contact.epoch == epoch || (contact.epoch > epoch && batch.newFormat != nil)
        guard !isStopped, ingestTerm == term, !isIngestBroken, isOfEpoch, raft.role == .leader, raft.transferee == nil,
            raft.hardState.term == term
        else {
            // Reject all later batches of this connection, too, even if the reason ends before it does. Otherwise the log would have a gap.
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

    /// Changes the cluster's settings, except the feature level. `change` gets the last settings in the log, and may throw to refuse.
    /// Throws ``ClusterSettings/LevelError`` if it sets something that some members cannot read.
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

    /// Like ``changeSettings(_:completion:)``, for a change to another upstream server: later events of the current one are not stored.
    /// `change` also gets the GTID set of all transactions that are in the log at that time.
    package func changeUpstream(
        _ change: (inout ClusterSettings, GTIDSet) throws -> Void, completion: @escaping @Sendable (Outcome) -> Void
    ) throws {
        try changeSettings(
            { settings in
                try change(&settings, factory.state.executed)
                isIngestBroken = true
            }, completion: completion)
    }

    /// Encrypts all passwords in the log with the first secret of the secret file, if this node leads. `members` are known to have this
    /// secret; if the membership has changed since, nothing is proposed.
    package func sealAgain(with sealer: Sealer, for members: Membership) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring, factory.state.membership == members else { return }
        var settings = factory.state.settings
        do throws(NodeError) {
            // What is in the log already, committed or not, is not proposed again.
            guard try sealer.sealAgain(&settings) else { return }
        } catch { return logger.error("failed to encrypt the passwords in the cluster log with the new secret: \(error)") }
        append(settings) { [logger, isLost = sealer.report.lacksClusterSecret] outcome in
            guard case .committed = outcome else { return }
            logger.notice(
                isLost
                    ? "from now on, passwords are encrypted with the secret in the secret file, because no node has the previous secret"
                    : "re-encrypted the passwords in the cluster log with the secret in the first line of the secret file")
        }
        pump()
    }

    private func append(_ settings: ClusterSettings, completion: UnappliedTail.Completion?) {
        let wasEncrypted = factory.state.settings.encryption.isOn
        perform { () throws(CodecError) in
            try append(size: settings.encoded().count, completion: completion) { factory, commitIndex throws(CodecError) in
                try factory.settings(settings, term: raft.term, commitIndex: commitIndex)
            }
            if !wasEncrypted, factory.state.settings.encryption.isOn, factory.state.openRun == nil { try appendSegment(factory.state) }
        }
    }

    /// Raises the cluster's feature level to the highest that all members support, if this node leads in the term of `support`.
    package func raiseFeatureLevel(_ support: LevelSupport) {
        loop.preconditionInEventLoop()
        let members = factory.state.membership
        guard !isStopped, raft.role == .leader, !raft.isTransferring, raft.term == support.term,
            // An uncommitted removal of a member may be lost. That member would count again, and may not support the level.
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

    /// Purges the entries before `floor`, which must be the index of a segment entry that this node has applied. Once the purge is
    /// committed, every node removes whole segments. Without `force`, a purge of segments that the archive lacks is rejected.
    package func purge(below floor: UInt64, force: Bool = false, completion: @escaping @Sendable (Outcome) -> Void) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader else { return completion(.rejected) }
        guard floor > committed.snapshot.state.purgeFloor, floor > raft.log.firstIndex else { return completion(.committed) }
        guard floor <= appliedIndex, log.catalog.segment(holding: floor)?.firstIndex == floor else { return completion(.rejected) }
        // The last settings count, committed or not: they are committed before this entry is.
        let neededByArchive = factory.state.settings.archive?.neededIndex(withLogFrom: log.catalog.purgeFloor(factory.state)) ?? .max
        guard force || floor <= neededByArchive else { return completion(.rejected) }
        // An earlier purge that is not committed yet may be lost. So a repeated request gets an entry of its own.
        let floor = max(floor, factory.state.purgeFloor)
        perform { () throws(CodecError) in
            try append(size: MemoryLayout<UInt64>.size, completion: completion) { factory, commitIndex throws(CodecError) in
                try factory.purge(below: floor, term: raft.term, commitIndex: commitIndex)
            }
        }
        pump()
    }

    /// Begins a new segment, if the last one is still the one at `firstIndex`. This is rejected inside a transaction.
    package func rollSegment(at firstIndex: UInt64, completion: @escaping @Sendable (Outcome) -> Void) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring, factory.state.segment.firstIndex == firstIndex,
            factory.state.openRun == nil
        else { return completion(.rejected) }
        perform { () throws(CodecError) in try appendSegment(factory.state, completion: completion) }
        pump()
    }

    /// Accepts that the log will never contain some transactions. Replicas must have them already, or continue without them.
    /// This needs a new segment, so it throws if the log ends inside a transaction.
    package func skip(_ gtids: GTIDSet, completion: @escaping @Sendable (Outcome) -> Void) throws(SkipError) {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring else { return completion(.rejected) }
        guard factory.state.openRun == nil else { throw .inTransaction }
        var next = factory.state
        next.lost.formUnion(gtids.subtracting(next.executed))
        next.executed.formUnion(gtids)
        perform { () throws(CodecError) in try appendSegment(next, completion: completion) }
        // The current dump may still send some of these transactions, and they would be stored. The next dump leaves them out.
        isIngestBroken = true
        pump()
    }

    package enum SkipError: Error { case inTransaction }

    /// A promise for the outcome of a change that a client waits for. It becomes `unknown` after a timeout, as a quorum may be missing.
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
        // The first dump began after the transactions `contact.start`, so the log will never have them.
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
        var next = state
        next.segmentBeganAt = clock() / 1000
        try append(size: next.encoded().count, completion: completion) { [next] factory, commitIndex throws(CodecError) in
            try factory.segment(next, term: raft.term, commitIndex: commitIndex)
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

    /// Aborts a transaction that an earlier dump has left incomplete. If there is none, lets the next dump begin. This does nothing until
    /// everything in the log is committed and applied, and the last entry is of this leader's term.
    func prepareIngest() {
        guard ingestTerm == nil, !isStopped, raft.role == .leader, !raft.isTransferring, appliedIndex == raft.log.lastIndex,
            raft.log.term(at: appliedIndex) == raft.term
        else { return }
        if let run = factory.state.openRun {
            perform { () throws(CodecError) in
                let events: [UInt8]
                do {
                    events = try AbortedRun.endingEvents(
                        of: run, in: log.catalog, through: appliedIndex, serverID: factory.state.serverID, checksum: factory.state.checksum)
                } catch { return fatal("the incomplete transaction at the end of the cluster log cannot be read: \(error)") }
                logger.notice(
                    "discarded a transaction that was only partly received from the upstream",
                    metadata: ["gtid": "\(run.gtid.map(String.init(describing:)) ?? "-")"])
                try append(size: events.count, completion: nil) { factory, commitIndex throws(CodecError) in
                    try factory.abort(events: events, term: raft.term, commitIndex: commitIndex)
                }
                try appendSegment(factory.state)
            }
            pump()
        } else if factory.state.abortedRunIndex != 0 || endsInPlainSegment {
            // A crash or a change of leaders has prevented the segment entry that must follow an abort. Only this entry shows readers which
            // events to leave out.
            perform { () throws(CodecError) in try appendSegment(factory.state) }
            pump()
        } else {
            ingestTerm = raft.term
            isIngestBroken = false
            onIngestTermChange?(raft.term)
        }
    }

    /// Proposes a change of the members. `change` gets the last membership in the log, and may throw to refuse. A change of more than one
    /// voter takes two steps. The outcome is `committed` after the first, because the second follows by itself and nothing can prevent it.
    /// Throws ``ProposalError`` if another change is still in progress, or if no member would vote.
    package func changeMembership(_ change: (inout Membership) throws -> Void, completion: @escaping @Sendable (Outcome) -> Void) throws {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader else { return completion(.rejected) }
        let current = factory.state.membership
        guard !current.isJoint else { throw ProposalError.changeInProgress }
        var next = current
        try change(&next)
        let isOneStep = Configuration(current).mayBeFollowed(by: Configuration(next))
        try append(isOneStep ? next : current.enteringJoint(to: next)) { [logger, next, origin = ChangeOrigin.current] outcome in
            if case .committed = outcome { logger.change("members", ChangedFields(current.auditedFields, next.auditedFields), by: origin) }
            completion(outcome)
        }
        recordMembers()
        pump()
    }

    /// Adds the changes of the members to the history in the settings, if this node leads. Call this after each such change, and from time
    /// to time: an earlier leader may have died between the membership entry and this settings entry.
    package func recordMembers() {
        loop.preconditionInEventLoop()
        guard !isStopped, raft.role == .leader, !raft.isTransferring else { return }
        var settings = factory.state.settings
        settings.recordMembers(factory.state.membership, at: clock(), by: ChangeOrigin.current?.author ?? "")
        guard settings.history != factory.state.settings.history else { return }
        append(settings, completion: nil)
        pump()
    }

    private func append(_ membership: Membership, completion: UnappliedTail.Completion?) throws(ProposalError) {
        let size = membership.encoded().count + EntryHeader.fixedByteCount
        let proposal = try raft.propose(configuration: Configuration(membership), byteCount: size)
        precondition(proposal.firstIndex == factory.state.index + 1, "the core and the log disagree about the next index")
        perform { () throws(CodecError) in
            tail.append(try factory.membership(membership, term: raft.term, commitIndex: raft.commitIndex), completion: completion)
        }
    }

    /// Proposes the second step of a change of several voters. The first step is committed.
    func leaveJoint() {
        do throws(ProposalError) { try append(factory.state.membership.leavingJoint(), completion: nil) } catch {
            // No input can cause this: `Raft` has asked for this step in the same turn of the loop, under the same conditions.
            preconditionFailure("the core refuses the step that it asked for: \(error)")
        }
    }
}

extension Membership {
    package mutating func setRole(_ role: Member.Role, of member: Member) {
        for index in members.indices where members[index].isSame(as: member) { members[index].role = role }
    }
}
