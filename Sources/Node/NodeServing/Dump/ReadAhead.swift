import LogStore
import NIOPosix
import NodeConsensus
import Synchronization

/// Reads and verifies the next entries of a segment in blocks, for a dump that is far behind.
///
/// Without a block, an entry that is larger than the dump's buffer is read twice: to verify it, and to send it. Another thread can read the
/// blocks while the dump sends earlier ones, because to get bytes out of the page cache takes as long as to send them.
final class ReadAhead: Sendable {
    /// The threads, and the count of the dumps that have blocks.
    final class Pool: Sendable {
        /// Each holds about three blocks. More dumps would keep the event loops busy in any case.
        static let maxDumps = 4

        fileprivate let threads = NIOThreadPool(numberOfThreads: 2)
        fileprivate let dumps = Mutex(0)

        deinit { threads.shutdownGracefully { _ in } }

        /// The number of dumps that read ahead.
        var count: Int { dumps.withLock { $0 } }
    }

    struct Options: Sendable {
        var pool: Pool
        /// Called on another thread, once after ``Next/notYet``. If it is nil, ``next()`` reads each block on the caller's thread.
        var onBlock: (@Sendable () -> Void)?
    }

    enum Next {
        case block(EntryBlock)
        /// The block is being read. ``Options/onBlock`` is called when there is another answer.
        case notYet
        /// The next entry is not visible, not in this segment, too large for a block, or damaged.
        case ended
    }

    private struct Shared {
        /// Where the next block begins; nil after the end.
        var place: EntryBlock.Place?
        var ready: [EntryBlock] = []
        /// Blocks that the dump has taken, the oldest first. It uses only the last one, so the others give their memory to new blocks.
        var taken: [EntryBlock] = []
        var isReading = false
        var isAwaited = false
    }

    /// It is only worth beginning if the segment has so many more bytes.
    static let minBytes: UInt64 = 4 << 20
    /// The most blocks that wait for the dump, or are being read.
    private static let maxBlocks = 2
    /// The size of a block of small entries: one that is worth waking a thread, and one that stays in the processor's cache.
    private static let threadBlockBytes = 512 << 10
    private static let ownBlockBytes = 128 << 10

    private let options: Options
    private let segment: Segment
    private let committed: CommittedLog
    private let shared: Mutex<Shared>

    /// - Returns: nil if ``Pool/maxDumps`` read ahead already.
    init?(_ segment: Segment, from place: EntryBlock.Place, committed: CommittedLog, options: Options) {
        let hasRoom = options.pool.dumps.withLock { dumps in
            guard dumps < Pool.maxDumps else { return false }
            dumps += 1
            return true
        }
        guard hasRoom else { return nil }
        self.options = options
        self.segment = segment
        self.committed = committed
        shared = Mutex(Shared(place: place))
        if options.onBlock != nil { options.pool.threads.start() }
    }

    deinit { options.pool.dumps.withLock { $0 -= 1 } }

    /// The block after the last one, which the caller has finished.
    func next() -> Next { options.onBlock == nil ? readHere() : takeFromThread() }

    private func readHere() -> Next {
        shared.withLock { shared in
            guard let place = shared.place else { return .ended }
            let block = EntryBlock(
                segment, from: place, through: committed.visibleIndex, aimingFor: Self.ownBlockBytes, replacing: shared.taken.popLast())
            guard !block.isEmpty else { return .ended }
            shared.place = block.end
            shared.taken.append(block)
            return .block(block)
        }
    }

    private func takeFromThread() -> Next {
        let (next, mustStart) = shared.withLock { shared -> (Next, Bool) in
            let mustStart = !shared.isReading && shared.place != nil
            if mustStart { shared.isReading = true }
            guard !shared.ready.isEmpty else {
                shared.isAwaited = shared.place != nil
                return (shared.isAwaited ? .notYet : .ended, mustStart)
            }
            let block = shared.ready.removeFirst()
            shared.taken.append(block)
            return (.block(block), mustStart)
        }
        if mustStart { options.pool.threads.submit { [self] _ in while readBlock() {} } }
        return next
    }

    /// - Returns: whether there is room for another block.
    private func readBlock() -> Bool {
        var old: EntryBlock?
        let place = shared.withLock { shared in
            if shared.taken.count > 1 { old = shared.taken.removeFirst() }
            return shared.place
        }
        guard let place else { return false }
        let block = EntryBlock(
            segment, from: place, through: committed.visibleIndex, aimingFor: Self.threadBlockBytes, replacing: old.take())
        let (isAwaited, continues) = shared.withLock { shared in
            defer { shared.isAwaited = false }
            if !block.isEmpty { shared.ready.append(block) }
            shared.place = block.isEmpty ? nil : block.end
            shared.isReading = !block.isEmpty && shared.ready.count < Self.maxBlocks
            return (shared.isAwaited, shared.isReading)
        }
        if isAwaited { options.onBlock?() }
        return continues
    }
}
