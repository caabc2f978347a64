import Common
import LogFormat
import LogStore
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NIOSSL
import NodeBase
import NodeConsensus

/// A dump on a connection: it sends what the log has, as fast as the reader takes it, and heartbeats when there is nothing.
///
///     let dump = ReplicaDump(stream, request, of: client, service, context, compression: nil, mayWriteMuch: true) { ending in … }
///     dump.start()
///     // Whenever the socket has room:
///     dump.pump()
///
/// It is only used on the connection's event loop.
final class ReplicaDump {
    /// What happens to the connection after the dump.
    enum Ending {
        /// It takes commands again.
        case takesCommands
        case closes
    }

    /// After this many buffers, the other connections of the event loop get their turn.
    private static let buffersPerTurn = 32
    /// To compress a buffer takes as long as to send dozens.
    private static let compressedBuffersPerTurn = 1
    /// An event loop only looks at its sockets when no task is due. So there must be a time without one between two turns.
    static let betweenTurns = TimeAmount.microseconds(20)
    /// How long a dump may wait for a place that this node does not have, although it has applied everything that is committed. The client
    /// may know the place from the upstream.
    static let startTimeout = TimeAmount.seconds(10)
    /// How long a client may take to read the error that has ended its dump.
    private static let finalErrorTimeout = TimeAmount.seconds(10)

    private let service: MySQLService
    private let context: ChannelHandlerContext
    private let group: DumpGroup
    private let client: ConnectedClient
    private let request: ReplicaRequest
    private let compression: CompressionHandler?
    private let onEnd: (Ending) -> Void

    /// Nil once the last event was written, and while ``archiveFill`` has it.
    private var stream: ReplicaStream?
    /// Set while another thread reads the archive for this dump.
    private var archiveFill: ArchiveFill?
    /// Takes the place of the stream after the end of the reader's bounds.
    private var remainder: StreamRemainder?
    /// Whether the reader gets what it asked for, and does not only wait for it.
    private var isServed = false
    /// Whether the stream has nothing to send.
    private var isIdle = false
    /// Whether the node stops.
    private var isFinishing = false
    private(set) var isPumping = false
    /// Whether this is one of the dumps that ``LargeBuffers`` counts.
    private var hasLargeBuffers = false
    /// Whether the connection takes large writes. With TLS, this needs one of ``ServingBudget/largeTLSBuffers``.
    private(set) var mayWriteMuch: Bool
    /// The error with which the dump ends after the current event.
    private var finalError: DumpFailure?
    private var sentBytes: UInt64 = 0
    private var lastWrite = NIODeadline.now()
    private var progress = ReaderProgress()
    private var timers: [RepeatedTask] = []
    private var unacknowledged = UnacknowledgedTransactions()

    /// - Parameter onEnd: called when the dump is over. It may be called again after ``Ending/closes``.
    init(
        _ stream: ReplicaStream, _ request: ReplicaRequest, of client: ConnectedClient, _ service: MySQLService,
        _ context: ChannelHandlerContext, compression: CompressionHandler?, mayWriteMuch: Bool, onEnd: @escaping (Ending) -> Void
    ) {
        self.stream = stream
        self.request = request
        self.client = client
        self.service = service
        self.context = context
        group = service.dumpGroups.group(of: context.eventLoop, service.committed)
        self.compression = compression
        self.onEnd = onEnd
        self.mayWriteMuch = mayWriteMuch
    }

    func start() {
        guard let stream else { return }
        group.add(self)
        compression?.isStreaming = true
        register(stream)
        service.replicaHasArrived()
        if request.bounds == nil {
            service.registry.closeOtherDumps(of: request.replicaUUID, serverID: request.serverID, as: client.user, than: client.id)
        }
        var metadata = client.metadata
        metadata["server_id"] = "\(request.serverID)"
        metadata["server_uuid"] = "\(request.replicaUUID)"
        service.logger.info("a replica's binlog dump begins", metadata: metadata)
        if let halfHeartbeatPeriod {
            lastWrite = .now()
            repeatEvery(halfHeartbeatPeriod) { $0.beat() }
        }
        repeatEvery(.nanoseconds(request.writeTimeoutSeconds * 1_000_000_000 / Int64(ReaderProgress.maxIdleChecks))) { $0.checkReader() }
        if stream.isAhead { checkStart() }
        pump()
    }

    private func register(_ stream: ReplicaStream) {
        service.registry.update(client.id) {
            $0.place = ReaderHold(segment: stream.cursor.segment, isAcknowledged: request.asksForACKs)
            $0.readsArchive = stream.cursor.isArchived
            $0.acknowledgedTransactions = request.asksForACKs ? 0 : nil
            $0.activity = .streaming
            $0.serverID = request.serverID
            $0.serverUUID = request.bounds == nil ? request.replicaUUID : ""
            $0.since = .now()
            if case .gtids(let held) = request.start {
                $0.asksByGTID = true
                $0.heldTransactions = service.committed.snapshot.state.executed.intersection(held).count
            }
        }
    }

    private func repeatEvery(_ interval: TimeAmount, _ body: @escaping @Sendable (ReplicaDump) -> Void) {
        let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
        timers.append(context.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in body(bound.value) })
    }

    /// Takes back what ``start()`` has set up. The connection has ended, or takes commands again.
    func stop() {
        stream = nil
        remainder = nil
        archiveFill.take()?.cancel()
        giveBackLargeBuffers()
        compression?.isStreaming = false
        for timer in timers { timer.cancel() }
        timers = []
        group.remove(self)
    }

    // MARK: - Sending

    /// The dump's place if it waits for new entries.
    var idleCursor: LogCursor? { isIdle ? stream?.cursor : nil }

    /// Sends new entries of an idle dump. The caller must call this again if entries after `limit` are visible.
    ///
    /// - Parameter block: the dump's next entries, if they were read already.
    func pump(through limit: UInt64, from block: EntryBlock?) {
        guard let cursor = stream?.cursor else { return }
        if let block { cursor.reader.use(block) }
        cursor.limit = limit
        pump()
        cursor.limit = nil
        // Otherwise each reader that stalls could keep another block in memory.
        cursor.releaseBuffers()
    }

    /// Sends what is visible until the socket is full or nothing is left.
    func pump() { pump(beginningWith: nil) }

    /// - Parameter filled: what another thread has just taken from the stream.
    private func pump(beginningWith filled: ArchiveFill?) {
        guard !isPumping, let stream else { return }
        isPumping = true
        defer {
            isPumping = false
            if isIdle, context.channel.isWritable { giveBackLargeBuffers() }
            // What was read from the archive would have to be fetched again.
            if !hasLargeBuffers, archiveFill == nil, !stream.cursor.isArchived { stream.cursor.releaseBuffers() }
        }
        isIdle = false
        var buffersLeft = compression == nil ? Self.buffersPerTurn : Self.compressedBuffersPerTurn
        do {
            if let filled {
                guard try pass(on: &filled.buffer, of: stream, filled.progress) else { return }
                // The timer hardly ever finds the stream here.
                beat()
            }
            // A write may fail and end the connection before it returns.
            while self.stream != nil, context.channel.isActive, context.channel.isWritable {
                guard buffersLeft > 0 else {
                    context.eventLoop.assumeIsolated().scheduleTask(in: Self.betweenTurns) { self.pump() }
                    return
                }
                if let finalError, stream.isBetweenEvents { return sendLast(finalError) }
                buffersLeft -= 1
                stream.writer.fillBytes = hasLargeBuffers && mayWriteMuch ? ReplicaStream.fillBytes : ReplicaStream.smallFillBytes
                var buffer = group.takeBuffer(fillBytes: stream.writer.fillBytes)
                if stream.cursor.isArchived { return fillOnThread(consume buffer, from: stream) }
                let progress = Result { try stream.fill(&buffer) }
                guard try pass(on: &buffer, of: stream, progress) else { return }
            }
        } catch let failure as DumpFailure {
            // Only the archive fails like this inside an event. The reader would take an error for the event's next bytes.
            if stream.writer.packets.eventBytesLeft == 0 { return sendLast(failure) }
            breakOff(failure)
        } catch {
            service.catalog.suspect(error)
            breakOff(error)
        }
    }

    /// Sends a buffer that the stream has filled, and ends the dump if that was its end.
    ///
    /// - Returns: whether the stream may have more at once.
    /// - Throws: the error in `filling`. The reader has then been sent everything before that place.
    private func pass(on buffer: inout ByteBuffer, of stream: ReplicaStream, _ filling: Result<ReplicaStream.Progress, any Error>) throws
        -> Bool
    {
        let progress = try? filling.get()
        let isDone = progress == .caughtUp || progress == .ended
        // If the node stops, this is not all that there is. So the reader does not get an EOF.
        let endsHere = isDone && isFinishing
        if isDone, request.isNonBlocking, !endsHere { stream.write(payload: EOFPacket().encoded(for: client.capabilities), into: &buffer) }
        send(buffer, of: stream)
        group.giveBack(buffer, fillBytes: stream.writer.fillBytes)
        note(stream, isDone ? .waiting : .streaming)
        if try filling.get() == .awaitsBlock { return false }
        if !isServed, !stream.isAhead {
            isServed = true
            service.refusals.forget(client.reader(of: request))
        }
        guard isDone else {
            takeLargeBuffers()
            allowReadingAhead(stream.cursor)
            return true
        }
        if endsHere {
            closeOnceSent()
        } else if request.isNonBlocking {
            onEnd(.takesCommands)
        } else if progress == .ended {
            rest(after: stream)
        } else {
            // If something became visible after the stream looked, nothing has woken this dump.
            isIdle = !stream.cursor.isBehind
            return !isIdle
        }
        return false
    }

    /// Lends the stream to a thread that may wait for the store.
    private func fillOnThread(_ buffer: consuming ByteBuffer, from stream: ReplicaStream) {
        let fill = ArchiveFill(stream, buffer)
        (self.stream, archiveFill) = (nil, fill)
        let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
        service.workers.readArchive { [loop = context.eventLoop] in
            fill.run()
            loop.execute {
                let dump = bound.value
                guard dump.archiveFill.take() != nil else { return }
                fill.stream.stopsBetweenTransactions = dump.isFinishing
                dump.stream = fill.stream
                dump.pump(beginningWith: fill)
            }
        }
    }

    /// The reader has everything inside its bounds. It only gets heartbeats from now on, and needs nothing of the log.
    private func rest(after stream: ReplicaStream) {
        guard self.stream != nil else { return }
        remainder = StreamRemainder(of: stream)
        giveBackLargeBuffers()
        self.stream = nil
        group.remove(self)
        service.registry.update(client.id) { $0.place = nil }
    }

    private func takeLargeBuffers() {
        guard !hasLargeBuffers, stream != nil, sentBytes >= LargeBuffers.minSentBytes else { return }
        hasLargeBuffers = service.budget.largeBuffers.take()
        let tlsBuffers = service.budget.largeTLSBuffers
        guard hasLargeBuffers, !mayWriteMuch, tlsBuffers.take() else { return }
        mayWriteMuch = true
        context.channel.closeFuture.whenComplete { _ in tlsBuffers.giveBack() }
    }

    private func allowReadingAhead(_ cursor: LogCursor) {
        guard hasLargeBuffers, cursor.readAheadOptions == nil, !cursor.isArchived, sentBytes >= ReadAhead.minBytes else { return }
        var options = ReadAhead.Options(pool: service.budget.readAheads)
        // With TLS or compression, reading is the smaller part of the work. A thread would cost more processor time, and save little.
        if compression == nil, (try? context.pipeline.syncOperations.handler(type: NIOSSLServerHandler.self)) == nil {
            let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
            options.onBlock = { [loop = context.eventLoop] in loop.execute { bound.value.pump() } }
        }
        cursor.readAheadOptions = options
    }

    private func giveBackLargeBuffers() {
        guard hasLargeBuffers else { return }
        service.budget.largeBuffers.giveBack()
        hasLargeBuffers = false
        stream?.cursor.readAheadOptions = nil
    }

    private func send(_ buffer: ByteBuffer, of stream: ReplicaStream) {
        guard buffer.readableBytes > 0 else { return }
        sentBytes += UInt64(buffer.readableBytes)
        lastWrite = .now()
        if let requested = stream.requestedACK { unacknowledged.append(requested) }
        context.writeAndFlush(NIOAny(buffer), promise: nil)
        if stream.requestedACK != nil { compression?.restartCount(at: request.compressedSequenceAfterRequest) }
    }

    private func note(_ stream: ReplicaStream, _ activity: ReplicaRegistry.Activity) {
        service.registry.update(client.id) {
            $0.activity = activity
            $0.sentGTID = stream.selection.lastGTID ?? $0.sentGTID
            $0.sentTimestamp = stream.writer.lastTimestamp
            $0.sentIndex = stream.cursor.lastVisible
            $0.sentTransactions = stream.selection.sentTransactions
            $0.sentBytes = sentBytes
            $0.owesACK = !unacknowledged.isEmpty
            $0.readsArchive = stream.cursor.isArchived
            $0.place?.move(to: stream.cursor.segment, sentBytes: sentBytes, at: lastWrite)
        }
    }

    private var halfHeartbeatPeriod: TimeAmount? {
        request.heartbeatNanoseconds.map { .nanoseconds(Int64(clamping: max($0, 1_000_000)) / 2) }
    }

    /// Sends a heartbeat if nothing was sent for half a period.
    private func beat() {
        guard let half = halfHeartbeatPeriod else { return }
        // Do not check whether the stream is idle: one that skips transactions which the reader has sends nothing either.
        guard context.channel.isWritable, stream != nil || remainder != nil, NIODeadline.now() - lastWrite >= half else { return }
        var buffer = context.channel.allocator.buffer(capacity: 256)
        remainder?.writeHeartbeat(into: &buffer)
        do { try stream?.writeHeartbeat(into: &buffer) } catch {
            guard let failure = error as? DumpFailure else { return onEnd(.closes) }
            return sendLast(failure)
        }
        lastWrite = .now()
        context.writeAndFlush(NIOAny(buffer), promise: nil)
    }

    // MARK: - What the reader has

    /// Takes in an ACK. Nothing waits for it, and a wrong one is ignored.
    func take(_ ack: SemiSyncACK) {
        guard let request = unacknowledged.take(ack) else { return }
        service.registry.update(client.id) {
            $0.acknowledgedTransactions = request.transactions
            $0.acknowledgedGTID = request.gtid
            $0.owesACK = !unacknowledged.isEmpty
            $0.place?.acknowledge(segment: request.segmentIndex, isLast: request.transactions == stream?.selection.sentTransactions)
        }
    }

    /// Ends the connection if the reader has accepted nothing for `net_write_timeout`, as MySQL does.
    private func checkReader() {
        if !context.channel.isWritable, stream?.cursor.isArchived == false { stream?.cursor.releaseBuffers() }
        guard let waiting = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes),
            progress.isStuck(sentBytes: sentBytes, waitingBytes: waiting)
        else { return }
        let reason = "it has not read any data for \(request.writeTimeoutSeconds) s (net_write_timeout)"
        service.logger.notice("closed a replica's connection: \(reason)", metadata: client.metadata)
        service.refusals.note(client.reader(of: request), code: .writeTimeout, reason: reason)
        onEnd(.closes)
    }

    // MARK: - A place that is not here yet

    /// Ends the dump of a reader that waits for a place which this node has not applied, if the cluster does not have it.
    private func checkStart() {
        let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
        service.whenCaughtUp { [loop = context.eventLoop] isCaughtUp in
            loop.execute {
                let dump = bound.value
                guard dump.stream?.isAhead == true else { return }
                guard isCaughtUp else { return dump.end(with: .behind) }
                dump.awaitStart(after: dump.service.committed.snapshot.state.binlogEnd)
            }
        }
    }

    /// Ends the dump if the log has not reached the place that was asked for after ``startTimeout``. While the cluster receives what the
    /// upstream wrote in its absence, the dump waits for longer.
    private func awaitStart(after end: UpstreamPosition) {
        context.eventLoop.assumeIsolated().scheduleTask(in: Self.startTimeout) { [self] in
            guard stream?.isAhead == true, let target = request.place else { return }
            let newEnd = service.committed.snapshot.state.binlogEnd
            if newEnd.isAtOrAfter(target) { return }
            let source = service.currentSource
            // If the cluster keeps up with its upstream, it has every place from before the request by now.
            let isLagging = source?.isRunning == false || (source?.secondsBehind ?? 0) > Self.startTimeout.nanoseconds / 1_000_000_000
            if newEnd != end, isLagging { return awaitStart(after: newEnd) }
            self.end(with: source?.isRunning == false ? .behind : .positionTooHigh)
        }
    }

    // MARK: - The end

    /// Ends the dump with an error, after the event that is being sent.
    func end(with failure: DumpFailure) {
        guard stream != nil || remainder != nil || archiveFill != nil else { return }
        finalError = failure
        context.eventLoop.assumeIsolated().scheduleTask(in: Self.finalErrorTimeout) { self.onEnd(.closes) }
        if archiveFill == nil, stream?.isBetweenEvents != false { sendLast(failure) } else { pump() }
    }

    /// The node stops: ends the connection after the transaction that is being sent.
    func finish() {
        isFinishing = true
        if archiveFill != nil { return }
        if remainder.take() != nil { return closeOnceSent() }
        guard let stream else { return onEnd(.closes) }
        stream.stopsBetweenTransactions = true
        if isIdle { closeOnceSent() } else { pump() }
    }

    /// Sends an error in place of the next event if the reader gets it, and closes the connection.
    private func sendLast(_ failure: DumpFailure) {
        var metadata = client.metadata
        metadata["error"] = "\(failure)"
        service.logger.notice("stopped a binlog dump", metadata: metadata)
        service.noteRefusal(of: request, from: client, because: failure)
        var buffer = context.channel.allocator.buffer(capacity: 1 << 10)
        var last = remainder ?? stream.map(StreamRemainder.init)
        if request.gets(failure) { last?.write(payload: failure.packet.encoded(for: client.capabilities), into: &buffer) }
        (stream, remainder) = (nil, nil)
        context.write(NIOAny(buffer), promise: nil)
        closeOnceSent()
    }

    /// Not with error 1236, at which a replica stops for good. After a lost connection it asks again, here or at another node.
    private func breakOff(_ error: any Error) {
        service.logger.error("a binlog dump failed: \(error)", metadata: client.metadata)
        stream = nil
        closeOnceSent()
    }

    /// Closes the connection when everything that was written has been sent.
    private func closeOnceSent() {
        let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
        context.writeAndFlush(NIOAny(ByteBuffer())).whenComplete { _ in bound.value.onEnd(.closes) }
    }
}
