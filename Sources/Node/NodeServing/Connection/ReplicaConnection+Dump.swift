import Common
import Logging
import MySQLWire
import NIOCore
import NodeBase
import NodeConsensus

/// The commands that begin a dump, and what a client sends during one.
extension ReplicaConnection {
    /// The time before a dump is refused by closing its connection. Some tools connect again without a pause.
    static let closeDelay: TimeAmount = .milliseconds(200)

    func register(_ command: RegisterReplicaCommand, _ context: ChannelHandlerContext) {
        client.host = String(decoding: command.host, as: UTF8.self)
        client.isRegistered = true
        service.registry.update(client.id) {
            $0.serverID = command.serverID
            $0.reportedHost = client.host
            $0.reportedPort = command.port
            guard client.bounds == nil else { return }
            $0.serverUUID = session.replicaUUID ?? ""
            $0.isRegistered = true
        }
        service.replicaHasArrived()
        sendOK(context)
    }

    func beginDump(_ command: BinlogDumpCommand, _ context: ChannelHandlerContext) {
        let place = UpstreamPosition(file: command.file.strippingZeros, offset: UInt64(command.position))
        beginDump(request(.position(place), serverID: command.serverID, flags: command.flags), context)
    }

    func beginDump(_ command: BinlogDumpGTIDCommand, _ context: ChannelHandlerContext) {
        do {
            let held = try GTIDSet(decoding: command.encodedGTIDSet.span.bytes)
            var request = request(.gtids(held), serverID: command.serverID, flags: command.flags)
            let file = command.file.strippingZeros
            if !file.isEmpty { request.firstPlace = UpstreamPosition(file: file, offset: command.position) }
            beginDump(request, context)
        } catch {
            sendError(DumpFailure.fatal("Invalid GTID set in the binlog dump request: \(error)").packet, context)
        }
    }

    private func request(_ start: ReplicaRequest.Start, serverID: UInt32, flags: BinlogDumpFlags) -> ReplicaRequest {
        ReplicaRequest(
            start: start, serverID: serverID, isNonBlocking: flags.contains(.nonBlocking) || serverID == 0,
            wantsHeartbeatV2: flags.contains(.heartbeatV2), announcedChecksum: session.announcedChecksum,
            expandsPayloads: service.expandsPayloads(for: client.user), isSemiSync: session.isSemiSyncReplica,
            compressedSequenceAfterRequest: session.compressedSequenceAfterRequest,
            heartbeatNanoseconds: session.heartbeatPeriodNanoseconds.flatMap { $0 == 0 ? nil : $0 },
            writeTimeoutSeconds: session.writeTimeoutSeconds, replicaUUID: session.replicaUUID ?? "", bounds: client.bounds,
            isRegistered: client.isRegistered, hasAttributes: client.hasAttributes)
    }

    private func beginDump(_ request: ReplicaRequest, _ context: ChannelHandlerContext) {
        if service.isReplaced { return refuse(request, .clusterReplaced, context) }
        if service.sendsOn(request) { return refuse(request, .isolated, context) }
        checkRecovery(of: request, isCaughtUp: nil, context)
    }

    /// - Parameter isCaughtUp: nil until this node has asked the cluster for that.
    private func checkRecovery(of asked: ReplicaRequest, isCaughtUp: Bool?, _ context: ChannelHandlerContext) {
        let state = service.committed.snapshot.state
        var request = asked
        request.postponeCheck(afterRecoveryOf: state)
        guard let failure = request.refusal(afterRecoveryOf: state) else { return checkPlace(of: request, context) }
        guard !failure.isTemporary else { return refuse(request, failure, context) }
        // This error stops the reader for good, so it must not result from this node's lag.
        if let isCaughtUp { return refuse(request, isCaughtUp ? failure : .isolated, context) }
        let outcome = Reloadable(false)
        let resume = suspend(context) { [self] in checkRecovery(of: asked, isCaughtUp: outcome.value, context) }
        service.whenCaughtUp {
            outcome.set($0)
            resume()
        }
    }

    func refuse(_ request: ReplicaRequest, _ failure: DumpFailure, _ context: ChannelHandlerContext) {
        var metadata = client.metadata
        metadata["error"] = "\(failure)"
        if !failure.missing.isEmpty { metadata["missing"] = "\(failure.missing.text(upTo: GTIDSet.maxLoggedBytes))" }
        let isNew = service.noteRefusal(of: request, from: client, because: failure)
        if isNew { service.logger.notice("refused a binlog dump", metadata: metadata) }
        if request.gets(failure) { return sendError(failure.packet, context) }
        let resume = suspend(context) { self.close(context) }
        context.eventLoop.scheduleTask(in: Self.closeDelay) { resume() }
    }

    func start(_ stream: ReplicaStream, _ request: ReplicaRequest, _ context: ChannelHandlerContext) {
        if let failure = request.held.flatMap({ service.refusalForCovers(request.replicaUUID, $0) }) {
            return refuse(request, failure, context)
        }
        if let held = request.held, request.bounds == nil, !service.committed.contains(held) {
            if service.hasErrantTransactions(request.replicaUUID, held) { return refuse(request, .hasErrantTransactions, context) }
            service.replicaIsAhead(held, address: client.address)
        }
        // A wrong sequence number in an ACK must not end the dump.
        parser.checksSequence = false
        let mayWriteMuch = tls == nil || hasWrittenMuch
        let dump = ReplicaDump(stream, request, of: client, service, context, compression: compression, mayWriteMuch: mayWriteMuch) {
            [self] ending in
            switch ending {
            case .closes: close(context)
            case .takesCommands: endDump()
            }
        }
        self.dump = dump
        dump.start()
    }

    /// The connection takes commands again.
    private func endDump() {
        if dump?.mayWriteMuch == true { hasWrittenMuch = true }
        dump?.stop()
        dump = nil
        parser.nextSequence = 0
        parser.checksSequence = compression == nil
        service.registry.update(client.id) {
            $0.activity = .command
            $0.place = nil
        }
    }

    /// A semi-synchronous replica sends ACKs, and a quit ends the dump. As in MySQL, everything else is ignored: some clients send pings.
    func handle(_ payload: RawSpan, during dump: ReplicaDump, _ context: ChannelHandlerContext) {
        if let ack = try? SemiSyncACK(decoding: payload) { return dump.take(ack) }
        if case .quit? = try? ClientCommand(decoding: payload) { close(context) }
    }
}

extension [UInt8] {
    /// Some clients fill the file name with zero bytes.
    fileprivate var strippingZeros: [UInt8] { Array(prefix { $0 != 0 }) }
}
