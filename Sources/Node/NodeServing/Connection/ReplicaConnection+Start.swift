import Archive
import LogFormat
import LogStore
import Logging
import NIOCore
import NodeArchive
import NodeBase
import NodeConsensus

/// The search for a dump's beginning. The connection is suspended while other threads do the parts that take long.
extension ReplicaConnection {
    /// How often a dump asks for a permit to read the archive.
    private static let permitInterval = TimeAmount.milliseconds(100)

    /// Begins the dump, or refuses it.
    func checkPlace(of asked: ReplicaRequest, _ context: ChannelHandlerContext) {
        let state = service.committed.snapshot.state
        var request = asked
        request.resolveFileName(in: state)
        guard request.mayHaveUpstreamsName(in: state) else { return findStart(of: request, context) }
        // The reader may have been at the upstream a moment ago, and this node may not know yet that the upstream has changed.
        let resume = suspend(context) { [self, request] in checkMeanings(of: request, context) }
        service.whenCaughtUp { _ in resume() }
    }

    private func checkMeanings(of request: ReplicaRequest, _ context: ChannelHandlerContext) {
        let service = service
        guard let position = AmbiguousPosition(request, in: service.committed.snapshot.state) else {
            return findStart(of: request, context)
        }
        wait(for: request, on: service.workers.readLog, context) {
            let snapshot = service.committed.snapshot
            let (state, segments) = (snapshot.state, service.segments.filter { $0.firstIndex <= snapshot.visibleIndex })
            // If the archive has the position, it is checked there.
            let isArchived = segments.first.map { !position.asked.isAtOrAfter($0.start) } ?? false
            if !isArchived || service.catalog.earlierArchive(state) == nil {
                let isSame = try position.check(in: state.epochs(of: segments), snapshot) { _, epoch in
                    segments.filter { epoch == nil || $0.epoch == epoch }
                }
                if isSame { return false }
            }
            return position.isBeyondLog(state, from: segments.first { $0.epoch == state.epoch })
        } then: { [self] (isBeyondLog: Bool) in
            var request = request
            request.uncheckedPosition = isBeyondLog ? position : nil
            findStart(of: request, context)
        }
    }

    /// Begins the dump, unless the present upstream has its position, too.
    private func checkAtUpstream(_ stream: ReplicaStream, _ request: ReplicaRequest, _ context: ChannelHandlerContext) {
        guard let position = request.uncheckedPosition else { return start(stream, request, context) }
        let outcome = Reloadable<UpstreamBoundary?>(nil)
        let resume = suspend(context) { [self] in
            guard let answer = outcome.value else { return }
            let (segment, snapshot) = (stream.cursor.segment, service.committed.snapshot)
            wait(for: request, on: stream.cursor.isArchived ? service.workers.readArchive : service.workers.readLog, context) {
                try position.check(answer, beginningIn: segment, snapshot)
            } then: { [self] (_: Void) in
                start(stream, request, context)
            }
        }
        service.findBoundary(position.asked) { answer in
            outcome.set(answer)
            resume()
        }
    }

    private func findStart(of request: ReplicaRequest, _ context: ChannelHandlerContext) {
        guard request.bounds?.hasTimes == true else { return findStart(of: request, in: nil, context) }
        let (service, channel) = (service, context.channel)
        wait(for: request, on: service.workers.search, context) {
            let snapshot = service.committed.snapshot
            let bounded = try service.search(
                in: snapshot, isOver: { !channel.isActive }, { try request.withRecoveryPoints(of: $0, in: snapshot) })
            return (bounded, snapshot)
        } then: { [self] bounded, snapshot in
            findStart(of: bounded, in: snapshot, context)
        }
    }

    /// - Parameter searched: the snapshot in which the request's times were searched; nil if it has none.
    private func findStart(of request: ReplicaRequest, in searched: CommittedLog.Snapshot?, _ context: ChannelHandlerContext) {
        do {
            let stream = try ReplicaStream(
                request, catalog: service.catalog, committed: service.committed, in: searched, files: service.files)
            checkAtUpstream(stream, request, context)
        } catch let unread as BinlogFiles.Unread {
            service.files.read(unread, then: suspend(context) { self.findStart(of: request, in: searched, context) })
        } catch is ReplicaStart.Archived {
            findArchivedStart(of: request, waitsLeft: ArchiveDumpLimiter.waitTimeout.nanoseconds / Self.permitInterval.nanoseconds, context)
        } catch {
            refuse(request, because: error, context)
        }
    }

    private func findArchivedStart(of request: ReplicaRequest, waitsLeft: Int64, _ context: ChannelHandlerContext) {
        guard let opener = service.archive else { return refuse(request, .gap, context) }
        guard let permit = service.budget.archiveDumps.take() else {
            guard waitsLeft > 0 else { return refuse(request, .tooManyArchiveDumps, context) }
            let resume = suspend(context) { self.findArchivedStart(of: request, waitsLeft: waitsLeft - 1, context) }
            context.eventLoop.scheduleTask(in: Self.permitInterval) { resume() }
            return
        }
        let (service, archive) = (service, ArchiveReader(opener, before: service.catalog, service.committed, holding: permit))
        cancelWait = { [weak archive] in archive?.cancel() }
        wait(for: request, on: service.workers.readArchive, context) {
            do {
                let isSame = try ReplicaStart.checkPlace(of: request, in: archive, before: service.segments, service.committed.snapshot)
                return (try ReplicaStart(request, in: archive, before: service.catalog), isSame)
            } catch { throw archive.failure(error) }
        } then: { [self] (found: ReplicaStart, isSame: Bool) in
            let stream = ReplicaStream(request, at: found, committed: service.committed, checkpoints: service.files.checkpoints)
            if isSame { start(stream, request, context) } else { checkAtUpstream(stream, request, context) }
        }
    }

    /// Runs `work` on another thread, and then `body` on the event loop. If `work` fails, the dump is refused.
    private func wait<Value: Sendable>(
        for request: ReplicaRequest, on run: (@escaping DumpWorkers.Job) -> Void, _ context: ChannelHandlerContext,
        work: @escaping @Sendable () throws -> Value, then body: @escaping (Value) -> Void
    ) {
        let outcome = Reloadable<Result<Value, any Error>?>(nil)
        let resume = suspend(context) { [self] in
            switch outcome.value {
            case .success(let value): body(value)
            case .failure(let error): refuse(request, because: error, context)
            case nil: break
            }
        }
        run { [channel = context.channel] in
            if channel.isActive { outcome.set(Result(catching: work)) }
            resume()
        }
    }

    private func refuse(_ request: ReplicaRequest, because error: any Error, _ context: ChannelHandlerContext) {
        if let failure = error as? DumpFailure { return refuse(request, failure, context) }
        if let error = error as? ArchiveError {
            service.archive?.damage.note(error)
            return refuse(request, DumpFailure(error), context)
        }
        service.catalog.suspect(error)
        service.logger.error("failed to start a binlog dump: \(error)", metadata: client.metadata)
        refuse(request, .unreadable, context)
    }
}
