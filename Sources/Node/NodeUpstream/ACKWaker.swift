import Common
import LogFormat
import NIOCore
import NodeConsensus
import Synchronization

/// Prevents a planned leadership transfer from delaying the commits of a semi-sync primary by up to a second.
///
/// MySQL's thread that reads ACKs notices a new binlog dump only when its poll of one second ends. A packet on a dump that the thread
/// already knows ends the poll early. But the next leader's dump ends the present one, because both have the cluster's `server_uuid`. So
/// the old leader opens a second dump, with another UUID, just before the transfer. On the second dump it sends ACKs that cover nothing,
/// until the next leader replicates.
///
/// The second dump has the cluster's `server_id`, so a primary that waits for several replicas counts both dumps as one.
final class ACKWaker {
    /// After this time the transfer happens without the second dump: while a `CREATE USER` waits for its ACK, nobody can log in.
    private static let maxPreparation = TimeAmount.milliseconds(250)
    private static let wakeInterval = TimeAmount.milliseconds(3)
    /// The longest time for which empty ACKs are sent. Without writes, nothing shows that the next leader replicates. The dump must end
    /// well within two seconds, after which the nodes report a second semi-sync replica.
    private static let maxWaking = TimeAmount.milliseconds(500)

    private let upstream: Upstream
    private let term: UInt64
    /// Transfers the leadership; nil after it was called.
    private var transfer: (() -> Void)?
    private var dump: (handler: UpstreamConnection, context: ChannelHandlerContext)?
    private var timer: Scheduled<Void>?
    /// The log's binlog position when this node first saw an entry of the next leader. When the position moves on, that leader replicates.
    private var positionAtChange: UInt64?
    private var isOver = false

    fileprivate init(of upstream: Upstream, transfer: @escaping () -> Void) {
        self.upstream = upstream
        self.transfer = transfer
        term = upstream.consensus.term
    }

    fileprivate func begin(beside connection: DumpConnection, at target: Upstream.Target) {
        upstream.loop.preconditionInEventLoop()
        var ours = upstream.ours(upstream.committed.snapshot.state)
        ours.serverUUID = SourceID(high: ours.serverUUID.high, low: ~ours.serverUUID.low)
        let handler = upstream.makeHandler(target, ours, for: .wake(from: connection.handler.lastTransaction)) { _ in
            // Only a connection with the purpose `.dump` calls this, whatever the server sends.
            preconditionFailure("a connection that wakes stores nothing")
        }
        handler.onReady = { [self, unowned handler] context in
            guard !isOver else { return handler.closeQuietly(context) }
            dump = (handler, context)
            handler.beginDump(context)
        }
        // The first bytes show that the server has begun the second dump.
        handler.onBytes = { [self] in
            guard let transfer = transfer.take() else { return }
            timer?.cancel()
            // End the current poll with an empty ACK on the first dump. Only the next poll includes the second dump.
            if let first = upstream.connection { first.handler.wake(first.context) }
            transfer()
            wake(until: .now() + Self.maxWaking)
        }
        handler.onEnd = { [self] _ in end() }
        timer = upstream.loop.assumeIsolated().scheduleTask(in: Self.maxPreparation) { [self] in end() }
        upstream.open(handler, to: target) { [self] in if case .failure = $0 { end() } }
    }

    /// Sends an empty ACK every few milliseconds, until the next leader has stored an event or the deadline has passed.
    private func wake(until deadline: NIODeadline) {
        upstream.loop.preconditionInEventLoop()
        guard let dump else { return }
        dump.handler.wake(dump.context)
        let state = upstream.committed.snapshot.state
        if state.term > term, positionAtChange == nil { positionAtChange = state.position }
        let nextLeaderReplicates = positionAtChange != nil && positionAtChange != state.position
        guard .now() < deadline, !nextLeaderReplicates else { return end() }
        timer = upstream.loop.assumeIsolated().scheduleTask(in: Self.wakeInterval) { [self] in wake(until: deadline) }
    }

    private func end() {
        upstream.loop.preconditionInEventLoop()
        guard !exchange(&isOver, with: true) else { return }
        timer.take()?.cancel()
        if let dump = dump.take() { dump.handler.closeQuietly(dump.context) }
        transfer.take()?()
        upstream.shared.withLock { $0.isWaking = false }
    }
}

extension Upstream {
    /// Prepares a semi-sync primary for the dump of another node, and then calls `transfer`: once, on `loop`, within a quarter of a
    /// second. Any thread may call this.
    package func prepareTransfer(_ transfer: @escaping @Sendable () -> Void) {
        loop.execute { [self] in
            endPacingForTransfer()
            guard let connection, connection.hasBegun, connection.semiSync?.isEnabled == true, !status.isWaking,
                let target = try? makeTarget(connection.candidate).pinned(to: connection.context)
            else { return transfer() }
            shared.withLock { $0.isWaking = true }
            ACKWaker(of: self, transfer: transfer).begin(beside: connection, at: target)
        }
    }
}
