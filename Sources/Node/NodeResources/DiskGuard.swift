import ClusterAPI
import LogStore
import Logging
import NIOCore
import Synchronization

/// Watches the disk of the data directory. Pauses ingest before the disk is full, resumes it by itself, and ends the process if a write hangs.
package final class DiskGuard: @unchecked Sendable {  // Only `loop` uses the variables; `shared` protects the rest.
    package struct Space: Hashable, Sendable {
        package var freeBytes: UInt64
        /// `--min-free`, and the space that large events in progress still need.
        package var minimumBytes: UInt64
        package var isLow: Bool { freeBytes < minimumBytes }

        package init(freeBytes: UInt64, minimumBytes: UInt64) { (self.freeBytes, self.minimumBytes) = (freeBytes, minimumBytes) }

        /// The free and the required space as text, if there is too little.
        package var shortage: String {
            "\(ByteAmount.text(freeBytes)) free, less than the \(ByteAmount.text(minimumBytes)) required for --min-free and events in progress"
        }

        /// Whether there is enough space for another file of this size.
        package func hasRoom(for byteCount: UInt64) -> Bool { freeBytes >= byteCount && freeBytes - byteCount >= minimumBytes }

        /// Whether this node can accept entries with so many bytes of events from a leader. If it filled its disk, its process would end. The leader
        /// sends again what is not accepted. Entries without events are always accepted, because a purge frees space.
        package func fits(_ eventBytes: UInt64) -> Bool {
            eventBytes == 0 || freeBytes >= eventBytes + min(minimumBytes / 4, Self.maxReserveBytes)
        }

        /// More than can be written between two checks of the disk.
        private static let maxReserveBytes: UInt64 = 256 << 20
    }

    /// A write or sync that takes longer than this is considered to hang forever.
    package static let maxStallNanoseconds: UInt64 = 30_000_000_000
    /// After this time, it is reported to the other members.
    static let slowNanoseconds: UInt64 = 500_000_000
    /// After this time, there is an alert.
    package static let alertNanoseconds: UInt64 = 3_000_000_000
    /// Short, because a fast upstream can fill the rest of the disk between two checks.
    private static let interval = TimeAmount.milliseconds(100)
    /// The pause while the disk is idle or quick, and has ``ampleBytes`` above its minimum. It is shorter than ``slowNanoseconds``, so a slow write
    /// is reported just as soon.
    private static let relaxedInterval = TimeAmount.milliseconds(450)
    /// More than can be written in that pause.
    private static let ampleBytes: UInt64 = 4 << 30

    private let log: Log
    private let minimum: @Sendable (UInt64) -> UInt64
    private let needed: @Sendable () -> UInt64
    private let loop: any EventLoop
    private let logger: Logger
    private let shared = Mutex(Space(freeBytes: 0, minimumBytes: 0))
    private var task: Scheduled<Void>?
    /// Whether the disk has not finished a write for ``slowNanoseconds``, and for ``alertNanoseconds``.
    private var isSlow = false
    private var isStalled = false
    private let onChange: @Sendable (Bool) -> Void
    private let onStall: @Sendable (String) -> Void
    private let onSlowness: @Sendable () -> Void

    /// - Parameters:
    ///   - minimum: gets the size of the disk, and returns the bytes that must stay free.
    ///   - needed: returns the bytes that large events in progress still need.
    ///   - onChange: ingest must pause (true) or may resume (false).
    ///   - onStall: called if the disk hangs for too long.
    ///   - onSlowness: called when a write begins to take long, and when it is finished.
    package init(
        log: Log, minimum: @escaping @Sendable (UInt64) -> UInt64, needed: @escaping @Sendable () -> UInt64, loop: any EventLoop,
        logger: Logger,
        onChange: @escaping @Sendable (Bool) -> Void, onStall: @escaping @Sendable (String) -> Void,
        onSlowness: @escaping @Sendable () -> Void = {}
    ) {
        self.log = log
        self.minimum = minimum
        self.needed = needed
        self.loop = loop
        self.logger = logger
        self.onChange = onChange
        self.onStall = onStall
        self.onSlowness = onSlowness
        check()
    }

    package var space: Space { shared.withLock { $0 } }

    package func start() {
        loop.execute { [self] in scheduleCheck() }
    }

    /// The time until the next check.
    ///
    /// - Parameter stalledNanoseconds: how long the present write has taken.
    static func pause(with space: Space, stalledNanoseconds: UInt64) -> TimeAmount {
        space.hasRoom(for: ampleBytes) ? max(relaxedInterval - .nanoseconds(Int64(clamping: stalledNanoseconds)), interval) : interval
    }

    private func scheduleCheck() {
        task = loop.scheduleTask(in: Self.pause(with: space, stalledNanoseconds: log.stalledNanoseconds)) { [self] in
            check()
            scheduleCheck()
        }
    }

    package func stop() {
        loop.execute { [self] in task?.cancel() }
    }

    /// Logs and reports each long write once.
    private func note(stalled: UInt64) {
        if isStalled != (stalled > Self.alertNanoseconds) {
            isStalled.toggle()
            if isStalled {
                logger.warning("a disk write to \(log.directory) is stalled")
            } else {
                logger.info("the stalled disk write to \(log.directory) has completed")
            }
        }
        guard isSlow != (stalled > Self.slowNanoseconds) else { return }
        isSlow.toggle()
        onSlowness()
    }

    private func check() {
        let stalled = log.stalledNanoseconds
        if stalled > Self.maxStallNanoseconds {
            // The whole process may have been paused, as in a virtual machine. Then the write ends in a moment.
            loop.scheduleTask(in: .nanoseconds(Int64(Self.alertNanoseconds))) { [log, onStall] in
                let stalled = log.stalledNanoseconds
                guard stalled > Self.maxStallNanoseconds else { return }
                onStall("a disk write to \(log.directory) has been stalled for \(stalled / 1_000_000_000) s")
            }
        }
        note(stalled: stalled)
        guard let capacity = try? log.capacity() else { return }
        let (free, kept) = (capacity.freeBytes, minimum(capacity.totalBytes))
        let space = Space(freeBytes: free, minimumBytes: kept + min(needed(), .max - kept))
        let wasLow = shared.withLock { shared in
            let wasLow = shared.isLow
            shared = space
            return wasLow
        }
        guard wasLow != space.isLow else { return }
        if space.isLow {
            logger.warning("\(log.directory) has \(space.shortage): reading from the upstream pauses")
        } else {
            logger.info("\(log.directory) has \(ByteAmount.text(free)) free again: reading from the upstream resumes")
        }
        onChange(space.isLow)
    }
}
