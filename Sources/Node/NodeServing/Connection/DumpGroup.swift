import LogStore
import NIOCore
import NodeConsensus
import Synchronization

/// The dumps of one event loop, and the work that is done once for all of them.
///
/// A commit wakes the loop once. The group then reads and verifies the new entries, and each waiting dump sends them from the same memory.
/// It is only used on its event loop.
final class DumpGroup {
    /// The groups of all event loops that have dumps.
    final class Directory: Sendable {
        fileprivate let groups = Mutex<[ObjectIdentifier: NIOLoopBound<DumpGroup>]>([:])

        /// The loop's group. The caller must ``DumpGroup/add(_:)`` a dump to it at once.
        func group(of loop: any EventLoop, _ committed: CommittedLog) -> DumpGroup {
            groups.withLock { $0[ObjectIdentifier(loop)] }?.value ?? DumpGroup(loop, committed, self)
        }
    }

    /// Whether the loop has been woken, and has not looked at the log since.
    private final class Signal: Sendable {
        private let isSet = Atomic(false)

        /// - Returns: false if it was set already.
        func set() -> Bool { !isSet.exchange(true, ordering: .acquiringAndReleasing) }
        /// An exchange, so that the caller then sees the entries of each commit that has found the signal set.
        func clear() { _ = isSet.exchange(false, ordering: .acquiringAndReleasing) }
    }

    /// If commits follow each other without a pause, the loop looks at its sockets after this time.
    private static let turn = TimeAmount.milliseconds(1)

    private let loop: any EventLoop
    private let committed: CommittedLog
    private let directory: Directory
    private let signal = Signal()
    private var dumps: [ReplicaDump] = []
    /// The entries that were read last.
    private var newest: EntryBlock?
    private var smallBuffer: ByteBuffer?
    private var largeBuffer: ByteBuffer?

    private init(_ loop: any EventLoop, _ committed: CommittedLog, _ directory: Directory) {
        self.loop = loop
        self.committed = committed
        self.directory = directory
    }

    func add(_ dump: ReplicaDump) {
        dumps.append(dump)
        guard dumps.count == 1 else { return }
        let bound = NIOLoopBound(self, eventLoop: loop)
        directory.groups.withLock { $0[ObjectIdentifier(loop)] = bound }
        let task: @Sendable () -> Void = { bound.value.serve() }
        committed.subscribe(self) { [loop, signal] in if signal.set() { loop.execute(task) } }
    }

    func remove(_ dump: ReplicaDump) {
        guard let index = dumps.firstIndex(where: { $0 === dump }) else { return }
        dumps.remove(at: index)
        guard dumps.isEmpty else { return }
        committed.unsubscribe(self)
        directory.groups.withLock { $0[ObjectIdentifier(loop)] = nil }
    }

    // MARK: - New entries

    private func serve() {
        let deadline = NIODeadline.now() + Self.turn
        repeat {
            // All dumps get the same entries, also if more are committed meanwhile. So they are at the same place again for the next ones.
            let visible = committed.visibleIndex
            for dump in dumps {
                guard let cursor = dump.idleCursor, cursor.lastVisible < visible else { continue }
                dump.pump(through: visible, from: block(for: cursor, through: visible))
            }
            signal.clear()
            guard committed.visibleIndex > visible, signal.set() else { return }
        } while NIODeadline.now() < deadline
        loop.assumeIsolated().scheduleTask(in: ReplicaDump.betweenTurns) { self.serve() }
    }

    private func block(for cursor: LogCursor, through visible: UInt64) -> EntryBlock? {
        guard let place = cursor.reader.placeToRead(through: visible) else { return nil }
        if newest?.contains(place) != true { newest = EntryBlock(cursor.segment, from: place, through: visible, replacing: newest.take()) }
        return newest
    }

    // MARK: - Buffers

    /// An empty buffer for packets. It is the same memory each time, unless a socket has not taken all of the last one.
    ///
    /// - Parameter fillBytes: as ``BinlogDumpWriter/fillBytes``.
    func takeBuffer(fillBytes: Int) -> ByteBuffer {
        var buffer = fillBytes > ReplicaStream.smallFillBytes ? largeBuffer.take() : smallBuffer.take()
        // The last event may begin just before the buffer is full.
        buffer?.clear(minimumCapacity: 2 * fillBytes)
        return buffer ?? ByteBufferAllocator().buffer(capacity: 2 * fillBytes)
    }

    /// Keeps a buffer from ``takeBuffer(fillBytes:)`` after it was written, unless an expanded event has made it grow.
    func giveBack(_ buffer: ByteBuffer, fillBytes: Int) {
        guard buffer.capacity < 4 * fillBytes else { return }
        if fillBytes > ReplicaStream.smallFillBytes { largeBuffer = buffer } else { smallBuffer = buffer }
    }
}
