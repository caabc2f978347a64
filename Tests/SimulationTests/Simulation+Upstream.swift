import Common
import LogFormat
import LogStore
import NIOCore
import TestSupport

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeUpstream

extension Simulation {
    // MARK: - Clients

    /// Lets clients of the source write. After the end of all faults only a few transactions follow.
    func write() {
        let count = source.write(atMost: random.oneIn(40) ? 20 : 1, &random)
        observeReports()
        if isHealed { lastWrites -= count }
        guard lastWrites > 0 else { return }
        later(draw(0...2 * plan.transactionGap)) { $0.write() }
    }

    /// Ends a run with RESET BINARY LOGS AND GTIDS at the idle source. The next commit reaches no log, so it must not be reported.
    func resetSource(then end: @escaping (Simulation) -> Void) {
        guard nodes.allSatisfy({ $0.life?.upstream.dump?.source.isIdle != false }) else {
            return later(100_000) { $0.resetSource(then: end) }
        }
        trace.note(now, "--", "the source is reset")
        source.reset()
        later(500_000, end)
    }

    /// Checks the transactions that the source has reported to its clients as committed.
    private func observeReports() {
        do { try oracle.report(through: source.clients.reported) } catch { fail(error) }
    }

    // MARK: - Connecting

    /// Consensus lets this node read from the source in `term`, or no longer (nil).
    func ingestTermChanged(_ life: Life, _ term: UInt64?) {
        life.upstream.term = term
        if term == nil { disconnect(life) } else { connect(life) }
    }

    private func connect(_ life: Life) {
        let upstream = life.upstream
        guard let term = upstream.term, !upstream.isConnected else { return }
        upstream.isConnected = true
        upstream.connection += 1
        let connection = upstream.connection
        let reported = oracle.reported
        note(life.node, "may ingest in term \(term), and makes sure that it leads")
        life.consensus.confirmLeadership(term: term) { [unowned self, weak life] isConfirmed in
            guard let life, life.node.life === life, life.upstream.connection == connection else { return }
            guard isConfirmed else {
                life.upstream.isConnected = false
                return later(draw(50_000...200_000), on: life) { $0.connect($1) }
            }
            let state = life.consensus.committed.snapshot.state
            guard Source.set(through: reported).isSubset(of: state.executed.union(source.purged)) else {
                return fail(
                    Violation(
                        "\(life.node.name) leads in term \(term) with \(state.executed), and clients know that \(reported) is committed"))
            }
            later(draw(2000...60_000), on: life) { $0.beginDump($1, connection, state) }
        }
    }

    private func beginDump(_ life: Life, _ connection: Int, _ state: LogState) {
        let upstream = life.upstream
        // A real node refuses a server that has lost transactions.
        guard upstream.connection == connection, upstream.isConnected, !source.isReset else { return }
        // Nothing that the newest leader lacks can be committed any more. The source loses exactly that.
        if source.isDying, upstream.term == oracle.latestTerm { restartSource(without: source.firstMissing(in: state)) }
        let held = state.epoch == 0 ? source.purged : state.executed
        note(life.node, "asks the source for everything after \(held)")
        let start = DumpAssembler.Start(
            requestSet: held, stored: state.epoch == 0 ? nil : UpstreamPosition(file: state.file, offset: state.position),
            format: try? FormatDescriptionEvent(decoding: state.formatDescription.span.bytes), checksum: .crc32, spoolDirectory: "",
            fileTime: try? EventHeader(decoding: state.formatDescription.span.bytes).timestamp)
        upstream.dump = SimulatedUpstream.Dump(
            source: SourceDump(source, from: state.file, without: held),
            assembler: DumpAssembler(start, isSemiSync: true, batchBytes: plan.batchBytes),
            contact: UpstreamContact(epoch: max(state.epoch, 1), start: source.purged))
        receive(life, connection)
    }

    private func restartSource(without first: Int) {
        trace.note(now, "--", "the source restarts without its last \(source.items.count - first) items")
        oracle.totals.restarts += 1
        source.restart(without: first)
    }

    /// The connection with the source ends. Complete transactions are still proposed.
    func disconnect(_ life: Life) {
        let upstream = life.upstream
        guard upstream.isConnected else { return }
        note(life.node, "is cut off from the source")
        if let term = upstream.term { while let batch = upstream.dump?.assembler.nextBatch(eager: true) { propose(batch, term, life) } }
        upstream.isConnected = false
        upstream.connection += 1
        upstream.dump = nil
        guard let term = upstream.term else { return }
        upstream.term = nil
        later(150, on: life) { $1.consensus.ingestEnded(term: term) }
    }

    // MARK: - Reading

    /// Takes in some of what the source has written, and continues after a while.
    private func receive(_ life: Life, _ connection: Int) {
        let upstream = life.upstream
        guard upstream.connection == connection, let isOpen = upstream.dump?.source.isOpen else { return }
        guard isOpen else { return disconnect(life) }
        let packets = upstream.dump?.source.packets(atMost: Int(draw(1...100))) ?? []
        do { try upstream.dump?.assembler.receive(packets.span.bytes) } catch {
            return fail(Violation("\(life.node.name) cannot read the source's dump: \(error.message)"))
        }
        pump(life)
        later(draw(5000...40_000), on: life) { $0.receive($1, connection) }
    }

    /// Proposes what is ready, up to the window, as `Upstream` does.
    private func pump(_ life: Life) {
        let upstream = life.upstream
        guard let term = upstream.term else { return }
        while let inFlight = upstream.dump?.inFlight, inFlight < plan.window,
            let batch = upstream.dump?.assembler.nextBatch(eager: inFlight == 0)
        {
            propose(batch, term, life)
        }
        acknowledge(life)
    }

    private func propose(_ batch: Batch, _ term: UInt64, _ life: Life) {
        let upstream = life.upstream
        // The newer of the source's two versions counts as another server.
        if let format = batch.newFormat, (try? FormatDescriptionEvent(decoding: format.span.bytes))?.serverVersion == "9.7.4" {
            upstream.dump?.contact.epoch = life.consensus.factory.state.nextEpoch
            if sabotage == .reusesFileNumbers {
                var state = life.consensus.factory.state
                (state.file, state.fileNumbering) = (Array("binlog.000001".utf8), nil)
                life.consensus.factory = EntryFactory(state: state)
            }
        }
        guard let contact = upstream.dump?.contact else { return }
        let (connection, count, end) = (upstream.connection, batch.byteCount, batch.end)
        upstream.dump?.inFlight += 1
        upstream.dump?.acknowledgement.propose(count)
        if sabotage == .acknowledgesProposals { upstream.dump?.acknowledgement.commit(count, through: end) }
        let proposal = Proposed()
        life.consensus.propose(batch, term: term, contact: contact) { [unowned self, weak life] outcome in
            if case .rejected = outcome, let place = proposal.place {
                do { try oracle.reject(place) } catch { return fail(error) }
            }
            guard let life, life.upstream.connection == connection else { return }
            guard case .committed = outcome else {
                return later(150, on: life) { if $1.upstream.connection == connection { $0.disconnect($1) } }
            }
            life.upstream.dump?.inFlight -= 1
            if sabotage != .acknowledgesProposals { life.upstream.dump?.acknowledgement.commit(count, through: end) }
            pump(life)
        }
        proposal.place = place(of: batch, in: life)
    }

    /// The place in the log of a batch that was just proposed.
    private func place(of batch: Batch, in life: Life) -> Oracle.Place? {
        let last = life.consensus.factory.state.index
        for index in [last, last - 1] where index > 0 {
            guard let header = life.consensus.tail[index]?.header, header.kind == .events, header.position == batch.position,
                header.file == batch.file
            else { continue }
            return Oracle.Place(index: index, term: header.term)
        }
        return nil
    }

    /// Sends the source the ACK that is due, if there is one.
    private func acknowledge(_ life: Life) {
        let upstream = life.upstream
        guard upstream.dump?.source.isOpen == true, var progress = upstream.dump?.assembler.progress else { return }
        if sabotage == .acknowledgesOnlyWhenAsked {
            guard progress.awaitedEnd != nil else { return }
            progress.gaps = 0
        }
        if sabotage == .acknowledgesHeartbeats { progress.gaps = progress.heartbeats }
        guard var end = upstream.dump?.acknowledgement.next(after: progress) else { return }
        if sabotage == .acknowledgesTooMuch, let awaited = progress.awaitedEnd, awaited.isAtOrAfter(end) { end = awaited }
        if !plan.hasFlowControl || !hold(end, after: progress, life) { send(ack: end, life) }
    }

    private var pacerClock: NIODeadline { .uptimeNanoseconds(1_000_000_000 + now * 1000) }

    /// Delays an ACK as flow control does. The limit changes, ends and expires at random.
    private func hold(_ end: UpstreamPosition, after progress: DumpAssembler.Progress, _ life: Life) -> Bool {
        if chance(20) {
            let limit = ACKPacer.Limit(workPerSecond: Double(draw(1...200)), expiry: pacerClock + .milliseconds(1500))
            life.upstream.dump?.pacer.limit = chance(20) ? nil : limit
        }
        let wasHolding = life.upstream.dump?.pacer.nextDue != nil
        guard life.upstream.dump?.pacer.hold(end, after: progress, at: pacerClock) == true else { return false }
        if !wasHolding, sabotage != .forgetsHeldACK { sendDueACK(life) }
        return true
    }

    private func sendDueACK(_ life: Life) {
        guard life.upstream.dump?.source.isOpen == true else { return }
        if let end = life.upstream.dump?.pacer.removeDue(at: pacerClock) { send(ack: end, life) }
        guard let due = life.upstream.dump?.pacer.nextDue else { return }
        later(UInt64((due - pacerClock).nanoseconds) / 1000 + 1, on: life) { $0.sendDueACK($1) }
    }

    private func send(ack end: UpstreamPosition, _ life: Life) {
        let (connection, starts) = (life.upstream.connection, source.starts)
        // A process that dies in this step sends nothing.
        later(50, on: life) { simulation, life in
            simulation.later(simulation.draw(50...5000)) { simulation in
                guard simulation.source.starts == starts else { return }
                let isOpen = life.node.life === life && life.upstream.connection == connection
                guard isOpen || simulation.chance(50) else { return }
                simulation.source.clients.receive(ack: end)
                simulation.observeReports()
            }
        }
    }
}

/// The place of a proposal, for the closure that gets its outcome.
private final class Proposed: @unchecked Sendable {  // One thread.
    var place: Oracle.Place?
}
