import LogStore
import Logging
import NIOPosix
import NodeBase
import NodeConsensus
import NodePeers
import NodeServing
import NodeStatus
import Synchronization

/// Finds and replaces damaged files of the log. It reads all closed segments in the background, and checks files in which a reader has found an
/// error. Damaged files are replaced by a copy from another member or from the archive.
///
/// The data directory has a list of the damaged files, so that the next start knows them.
final class Repair: Sendable {
    struct Options: Sendable {
        /// The time from the start of the process to the first round through all segments, and the pause between two rounds.
        var firstRoundDelay = Duration.seconds(60)
        var roundPause = Duration.seconds(24 * 60 * 60)
        /// The speed at which a round reads, and the speed at which a suspected file is read.
        var bytesPerSecond = 32 << 20
        var suspectBytesPerSecond = 256 << 20
        /// The speed at which a segment that has just closed is read for its time index.
        var indexBytesPerSecond = 128 << 20
        /// The pause between two checks for errors that readers have found. It is also the first pause after a failed attempt to replace a file. That
        /// pause grows up to `longestPause`.
        var interval = Duration.seconds(1)
        var longestPause = Duration.seconds(60)
    }

    /// The number of bytes that are read before the speed is checked.
    private static let scannedAtOnce: UInt64 = 1 << 20

    private let log: Log
    private let committed: CommittedLog
    private let indexer: IndexFileWriter?
    private let options: Options
    private let logger: Logger
    private let shared = Mutex(RepairStatus())
    /// Returns the current members from which files can be copied.
    private let source: @Sendable () -> SegmentSource
    /// Whether a file of this size may be added to the disk.
    private let hasRoom: @Sendable (UInt64) -> Bool

    /// - Parameters:
    ///   - committed: entries after its visible index are not checked, and their files are not replaced.
    ///   - indexes: their files are written and removed in the background, too; nil to leave them alone.
    init(
        log: Log, committed: CommittedLog, indexes: SegmentIndexCache? = nil, options: Options = Options(), logger: Logger,
        hasRoom: @escaping @Sendable (UInt64) -> Bool,
        source: @escaping @Sendable () -> SegmentSource
    ) throws(LogError) {
        self.log = log
        self.committed = committed
        indexer = indexes.map { IndexFileWriter(indexes: $0, catalog: log.catalog, committed: committed, logger: logger) }
        self.options = options
        self.logger = logger
        self.hasRoom = hasRoom
        self.source = source
        for index in try log.segmentsUnderRepair() {
            if let segment = log.catalog.closedSegment(at: index)?.segment {
                shared.withLock { $0.damaged.append(SegmentDamage(firstIndex: index, path: segment.path)) }
            } else {
                try log.removeIncomingSegment(index)
            }
        }
    }

    var status: RepairStatus { shared.withLock { $0 } }

    /// The segment that begins with this index, for a member that asks for its file; nil if there is none, or if it is known to be damaged.
    ///
    /// This node may not know yet that its file is damaged, or differs from the committed log. The member that asks checks this. If one copy of a
    /// file is damaged, others may be damaged, too. So this node also checks its own.
    func offer(_ index: UInt64) -> Segment? {
        guard let segment = log.catalog.segment(beginningWith: index), !status.damaged.contains(where: { $0.firstIndex == index }) else {
            return nil
        }
        log.catalog.suspect(index)
        return segment
    }

    /// Works until the task is cancelled.
    func run() async {
        async let rounds: Void = goRound()
        async let indexing: Void? = indexer?.run(interval: options.interval, RateLimiter(bytesPerSecond: options.indexBytesPerSecond))
        let rateLimiter = RateLimiter(bytesPerSecond: options.suspectBytesPerSecond)
        var pauses: [UInt64: (length: Duration, end: ContinuousClock.Instant)] = [:]
        while !Task.isCancelled {
            for index in log.catalog.takeSuspects().sorted() { await examine(index, rateLimiter) }
            for damage in status.damaged where pauses[damage.firstIndex].map({ $0.end <= .now }) ?? true {
                await mend(damage, rateLimiter)
                let length = pauses[damage.firstIndex].map { min($0.length * 2, options.longestPause) } ?? options.interval
                pauses[damage.firstIndex] = (length, .now + length)
            }
            let damaged = Set(status.damaged.map(\.firstIndex))
            pauses = pauses.filter { damaged.contains($0.key) }
            try? await Task.sleep(for: options.interval)
        }
        _ = await (rounds, indexing)
    }

    // MARK: - Finding damage

    /// Reads all closed segments again and again.
    private func goRound() async {
        let rateLimiter = RateLimiter(bytesPerSecond: options.bytesPerSecond)
        var pause = options.firstRoundDelay
        while (try? await Task.sleep(for: pause)) != nil {
            var next: UInt64 = 0
            while !Task.isCancelled, let segment = log.catalog.segments().dropLast().first(where: { $0.firstIndex >= next }) {
                await examine(segment.firstIndex, rateLimiter)
                if !status.damaged.contains(where: { $0.firstIndex == segment.firstIndex }) {
                    await indexer?.complete(segment.firstIndex, rateLimiter)
                }
                next = segment.firstIndex + 1
            }
            if Task.isCancelled { return }
            shared.withLock { $0.lastRound = UnixTime.now.seconds }
            pause = options.roundPause
        }
    }

    /// Reads a segment, and stores the damage if there is any.
    private func examine(_ index: UInt64, _ rateLimiter: RateLimiter) async {
        // Check it twice. The first error may have another cause, such as a lack of file descriptors.
        guard !status.damaged.contains(where: { $0.firstIndex == index }), case .damaged = await check(index, rateLimiter),
            case .damaged(let error) = await check(index, rateLimiter)
        else { return }
        guard let segment = log.catalog.segment(holding: index), segment.firstIndex == index else { return }
        let reason = error.offset.map { "\(error.reason), at byte \($0)" } ?? error.reason
        logger.error("a log segment is damaged", metadata: ["file": "\(segment.path)", "reason": "\(reason)"])
        shared.withLock { $0.damaged.append(SegmentDamage(firstIndex: index, path: segment.path, reason: reason)) }
        guard let contents = log.catalog.closedSegment(at: index)?.contents else { return }
        await attempt("failed to mark the damaged segment for repair") { [log] in _ = try log.incomingSegment(contents) }
    }

    private enum CheckResult {
        case sound, gone
        case damaged(LogError)
        /// The file cannot be checked now, or it is not known yet whether its entries are committed.
        case unknown
    }

    private func check(_ index: UInt64, _ rateLimiter: RateLimiter) async -> CheckResult {
        do {
            let pool = NIOThreadPool.singleton
            let visible = committed.visibleIndex
            let scan = try await pool.runIfActive { [log] () -> SegmentScan? in
                if let contents = log.catalog.closedSegment(at: index)?.contents {
                    // Entries that are not committed may be removed while they are read.
                    return contents.lastIndex < visible ? try log.scan(contents) : nil
                }
                guard let last = log.catalog.segments().last, last.firstIndex == index, visible > index else { return nil }
                return try log.scan(lastSegment: last, through: visible)
            }
            guard let scan else { return .unknown }
            var offset = scan.offset
            while try await pool.runIfActive({ try scan.advance(over: Self.scannedAtOnce) }) {
                try await rateLimiter.wait(for: Int(scan.offset - offset))
                offset = scan.offset
                try Task.checkCancellation()
            }
            return .sound
        } catch let error as LogError where error.code == .corruption || error.code == .io {
            // The file may have been purged in the meantime.
            return log.catalog.segments().contains { $0.firstIndex == index } ? .damaged(error) : .gone
        } catch {
            if !(error is CancellationError) { logger.warning("failed to verify a log segment: \(error)") }
            return .unknown
        }
    }

    // MARK: - Replacing

    private func mend(_ damage: SegmentDamage, _ rateLimiter: RateLimiter) async {
        let index = damage.firstIndex
        guard log.catalog.segments().contains(where: { $0.firstIndex == index }) else { return await forget(index) }
        // An operator may have restored the file. Or it could not be read for a while, and is not damaged.
        switch await check(index, rateLimiter) {
        case .sound, .gone: return await forget(index)
        case .unknown: return
        case .damaged(let error): change(index) { $0.reason = $0.reason ?? error.reason }
        }
        guard let contents = log.catalog.closedSegment(at: index)?.contents, contents.lastIndex < committed.visibleIndex else {
            return change(index) { $0.obstacle = "it can be replaced only after the log has rotated to the next segment" }
        }
        let source = source()
        guard !source.members.isEmpty || source.archive != nil else {
            return change(index) { $0.obstacle = "no other member has a copy" }
        }
        do {
            let incoming = try await NIOThreadPool.singleton.runIfActive { [log] in try log.incomingSegment(contents) }
            guard hasRoom(incoming.remainingBytes) else {
                return change(index) { $0.obstacle = "not enough disk space for another \(incoming.remainingBytes) bytes" }
            }
            try await source.complete(incoming)
            let isReplaced = try await NIOThreadPool.singleton.runIfActive { [log] in try log.install(incoming) }
            shared.withLock {
                $0.damaged.removeAll { $0.firstIndex == index }
                if isReplaced { $0.replaced += 1 }
            }
            // If not, it was purged in the meantime.
            if isReplaced { logger.notice("a damaged log segment was replaced", metadata: ["file": "\(damage.path)"]) }
        } catch {
            if !(error is CancellationError) { change(index) { $0.obstacle = "\(error)" } }
        }
    }

    private func change(_ index: UInt64, _ body: (inout SegmentDamage) -> Void) {
        let news = shared.withLock { status -> SegmentDamage? in
            guard let place = status.damaged.firstIndex(where: { $0.firstIndex == index }) else { return nil }
            let before = status.damaged[place]
            body(&status.damaged[place])
            return status.damaged[place].obstacle == before.obstacle ? nil : status.damaged[place]
        }
        if let obstacle = news?.obstacle, let path = news?.path {
            logger.warning("a damaged log segment cannot be replaced yet: \(obstacle)", metadata: ["file": "\(path)"])
        }
    }

    /// Removes a segment from the damaged ones, because it is intact or purged.
    private func forget(_ index: UInt64) async {
        await attempt("failed to remove a partially fetched segment") { [log] in try log.removeIncomingSegment(index) }
        shared.withLock { $0.damaged.removeAll { $0.firstIndex == index } }
    }

    private func attempt(_ failure: String, _ body: @escaping @Sendable () throws -> Void) async {
        do { try await NIOThreadPool.singleton.runIfActive(body) } catch { logger.error("\(failure): \(error)") }
    }
}
