import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeBase
import NodeConsensus
import Synchronization

/// Moves events from the dump into the log, and acknowledges committed ones to the source.
extension Upstream {
    /// Proposes batches: everything that is complete if nothing is in flight, otherwise only full batches, up to ``maxProposedBytes``.
    func pump() {
        loop.assertInEventLoop()
        // A copy of the whole connection would cost more than the rest of this function, here and below.
        guard let term, connection?.isTrusted == true, let handler = connection?.handler, let context = connection?.context else { return }
        while !isPausedForSpace, let proposed = connection?.acknowledgement.proposedBytes, proposed < Self.maxProposedBytes {
            guard let batch = handler.takeBatch(eager: proposed == 0) else { break }
            propose(batch, term)
        }
        note(handler)
        acknowledge()
        if isPausedForSpace { handler.pause() } else { handler.resumeIfPossible(context) }
    }

    /// Proposes everything that is complete when the connection ends, even if much is in flight.
    func takeComplete(_ term: UInt64) {
        loop.preconditionInEventLoop()
        guard let connection, connection.isTrusted, !isPausedForSpace else { return }
        while let batch = connection.handler.takeBatch(eager: true) { propose(batch, term) }
    }

    private func propose(_ batch: Batch, _ term: UInt64) {
        // This is the connection's first batch, so everything that was proposed before is committed.
        if batch.beginsEpoch { connection?.contact.epoch = committed.snapshot.state.nextEpoch }
        guard let handler = (connection?.handler).map(ObjectIdentifier.init), let contact = connection?.contact else { return }
        let (count, end) = (batch.byteCount, batch.end)
        connection?.acknowledgement.propose(count)
        let began = NIODeadline.now()
        consensus.propose(batch, term: term, contact: contact) { [self] outcome in
            loop.assertInEventLoop()
            guard case .committed = outcome else {
                // Do not disconnect at once: consensus may still be handling the proposal.
                return loop.execute { [self] in
                    guard let connection = self.connection, ObjectIdentifier(connection.handler) == handler else { return }
                    disconnect(because: .ended("not_leader", "this node is no longer the leader"))
                }
            }
            commitTimes.add(nanoseconds: UInt64((NIODeadline.now() - began).nanoseconds))
            guard let current = connection?.handler, ObjectIdentifier(current) == handler else { return }
            connection?.acknowledgement.commit(count, through: end)
            acknowledge()
            let isFirst = source?.epoch != contact.epoch
            source = (current.facts.serverUUID, contact.epoch)
            if isFirst {
                rememberFacts()
                publishStatus()
            }
            pump()
        }
    }

    /// Notes how far the connection has come.
    private func note(_ handler: UpstreamConnection) {
        guard let counted = connection?.counted, let proposedBytes = connection?.acknowledgement.proposedBytes else { return }
        let progress = handler.progress
        shared.withLock {
            $0.pendingBytes = proposedBytes + handler.assembledBytes
            if progress.hasBegun { $0.isDrained = $0.pendingBytes == 0 && !handler.isIncomplete && !isPausedForSpace }
            $0.neededBytes = progress.neededBytes
            $0.lastTimestamp = max($0.lastTimestamp, progress.lastTimestamp)
            if progress.events > counted.events { $0.lastArrival = .now() }
            $0.transactions += progress.transactions - counted.transactions
            $0.events += progress.events - counted.events
            $0.bytes += progress.bytes - counted.bytes
        }
        connection?.counted = (progress.transactions, progress.events, progress.bytes)
        // A person has switched semi-synchronous replication on. The next regular check may be a minute away.
        if connection?.wasAwaited == false, progress.awaitedEnd != nil {
            connection?.wasAwaited = true
            if connection?.semiSync?.isEnabled == false { checkServerInUse() }
        }
        let (begins, serves) = (progress.hasBegun && connection?.hasBegun == false, progress.hasServed && connection?.hasServed == false)
        connection?.hasBegun = progress.hasBegun
        connection?.hasServed = progress.hasServed
        guard begins || serves, let connection else { return }
        if serves {
            choice.served(connection.candidate, at: .now())
            mayResume = true
        }
        if begins {
            dumpBegan(connection)
            rememberFacts()
        }
        publishStatus()
    }

    /// Sends a semi-synchronous source the ACK that is due, if there is one.
    private func acknowledge() {
        guard let handler = connection?.handler, let end = connection?.acknowledgement.next(after: handler.progress),
            let context = connection?.context
        else { return }
        if connection?.pacer.limit != nil, holdACK(end, after: handler.progress) { return }
        handler.acknowledge(end, context)
    }

    /// The failure to show if the source's settings allow it to report commits to clients that can still be lost; nil if they do not.
    func brokenPromise(_ settings: SemiSyncSettings) -> UpstreamFailure? {
        guard !settings.corrections.isEmpty else { return nil }
        return .blocked(
            .upstreamSemiSync, "the upstream has semi-sync settings that let it confirm commits before Kingbus has stored them",
            hint: "Change them on the upstream, with SET PERSIST to make them permanent: \(settings.corrections.joined(separator: "; ")).")
    }

    private func dumpBegan(_ connection: DumpConnection) {
        watch.accepted(connection.candidate)
        let facts = connection.handler.facts
        shared.withLock {
            $0.version = facts.version
            $0.connections += 1
            $0.isCut = false
            $0.serverExecuted = facts.executed ?? GTIDSet()
        }
        logger.info(
            "started the binlog dump from the upstream",
            metadata: ["upstream": "\(connection.handler.endpoint)", "version": "\(facts.version)"])
        self.connection?.probe = loop.scheduleRepeatedTask(
            initialDelay: options.probeInterval, delay: options.probeInterval
        ) { [self] _ in probeNextCandidate() }
    }
}

/// Decides when a semi-synchronous source gets an ACK, and for which position.
///
/// The source reports a commit to its client as soon as an ACK covers the end of the transaction. So an ACK covers only events that are committed
/// here. Otherwise a commit that was reported to a client could be lost.
struct Acknowledgement {
    /// Bytes that are proposed and not committed yet.
    private(set) var proposedBytes = 0
    /// Everything up to this position in the source's files is committed; nil if no such position is known.
    private var committed: UpstreamPosition?
    /// The last position that was acknowledged.
    private var acknowledged: UpstreamPosition?
    /// How many gaps the dump had at the last ACK that the source had not asked for; nil before the first.
    private var gaps: UInt64?

    /// Notes that a batch is proposed.
    mutating func propose(_ byteCount: Int) { proposedBytes += byteCount }

    /// Notes that the oldest batch that was proposed is committed.
    mutating func commit(_ byteCount: Int, through end: UpstreamPosition) {
        proposedBytes -= byteCount
        committed = end
    }

    /// The position to acknowledge now; nil if no ACK is due.
    ///
    /// The source asks for an ACK when it sends a transaction. It does not send transactions that are committed here already, but a client may
    /// still wait for one of them: the last leader may have died before it sent the ACK. After it has left out transactions, the source sends a
    /// heartbeat with the position at which it continues. So that heartbeat gets an ACK, and so does the beginning of a dump.
    ///
    /// Other heartbeats get none. After RESET BINARY LOGS AND GTIDS they repeat the end of a deleted file, which would cover the commits in the new one.
    mutating func next(after dump: DumpAssembler.Progress) -> UpstreamPosition? {
        guard dump.hasBegun else { return nil }
        let hasAll = proposedBytes == 0 && dump.assembledBytes == 0
        // Do not use the position in the log instead. After a reset or a restore the server's files begin again, and an old position would cover
        // later commits.
        if hasAll { committed = dump.position }
        guard let committed else { return nil }
        if hasAll, gaps != dump.gaps {
            gaps = dump.gaps
        } else {
            guard let awaited = dump.awaitedEnd, committed != acknowledged, acknowledged?.isAtOrAfter(awaited) != true else { return nil }
        }
        acknowledged = committed
        return committed
    }
}

/// The connection for the dump from which the log gets its events.
struct DumpConnection {
    var handler: UpstreamConnection
    var context: ChannelHandlerContext
    /// Its place among the candidates.
    var candidate: Int
    var contact = UpstreamContact()
    /// Whether the server was found to have the same transactions as the log under the same GTIDs. Nothing is proposed before that.
    var isTrusted = false
    var hasBegun = false
    var hasServed = false
    /// The part of the progress that the status already counts.
    var counted = (transactions: UInt64(0), events: UInt64(0), bytes: UInt64(0))
    /// The server's settings, if it was asked for them since the dump began.
    var variables: UpstreamVariables?
    /// How the server waits for ACKs; nil if it has no semi-synchronous replication.
    var semiSync: SemiSyncSettings?
    /// Whether the server has asked for an ACK.
    var wasAwaited = false
    var acknowledgement = Acknowledgement()
    var pacer = ACKPacer()
    /// The timer for the next ACK that ``pacer`` holds.
    var pacerTimer: Scheduled<Void>?
    /// Whether it was made with another URL of the same server. It lasts until a standby can take its place.
    var isOutdated = false
    /// Why the next dump would fail, according to the last check.
    var nextFailure: UpstreamFailure?
    /// What the last check of the server has found in its binlog, and not in the log.
    var due: DueTransactions?
    /// The timer for checks of the candidates.
    var probe: RepeatedTask?
    /// The timer for a comparison of the history that was postponed.
    var comparison: Scheduled<Void>?
    var isProbing = false
    /// Whether the last check was of an earlier candidate, in order to return to it.
    var hasProbedEarlier = false
}
