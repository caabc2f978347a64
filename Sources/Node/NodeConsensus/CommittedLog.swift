import Common
import LogFormat
import LogStore
import Synchronization

/// The committed state of the cluster log, for readers on other threads: a snapshot under a lock. Readers can be woken for new entries.
package final class CommittedLog: Sendable {
    package struct Snapshot: Sendable {
        /// The log's state after the last entry that this node has applied.
        package var state: LogState
        /// The last entry that readers may get. Every transaction up to this entry is complete, or is marked as aborted.
        package var visibleIndex: UInt64
        /// The transactions that replicas cannot get any more, neither from the log nor from the archive.
        package var purged: GTIDSet
        /// The beginning of the last transaction, if the transaction is incomplete: its end has not arrived yet, or it was aborted.
        package var incomplete: Beginning?
        /// The bytes of all events that this process has applied. Only differences have a meaning.
        package private(set) var eventBytes: UInt64 = 0

        package init(state: LogState, visibleIndex: UInt64, purged: GTIDSet, incomplete: Beginning? = nil) {
            self.state = state
            self.visibleIndex = visibleIndex
            self.purged = purged
            self.incomplete = incomplete
        }

        /// A position in the upstream's binary log, with the upstream's own file name.
        package struct Beginning: Sendable {
            package var epoch: UInt64
            package var file: [UInt8]
            package var position: UInt64

            package init(_ header: EntryHeader) {
                epoch = header.epoch
                file = header.file
                position = header.position
            }
        }

        /// Updates `incomplete` and `eventBytes` after an entry was added to the state.
        mutating func trackEvents(_ header: EntryHeader) {
            guard header.kind == .events else { return }
            eventBytes &+= header.payloadLength
            if header.chunk != .middle { incomplete = header.chunk == .begin ? Beginning(header) : nil }
        }

        /// Updates `purged` after an entry was added to the state. The settings show how far back the archive reaches.
        mutating func updatePurged(after header: EntryHeader, in catalog: SegmentCatalog) {
            if header.kind == .segment || header.kind == .settings { purged = catalog.purgedSet(state) }
        }
    }

    /// Called on any thread after the visible index has increased. It must only schedule work on its own event loop.
    package typealias Wake = @Sendable () -> Void

    private struct Shared {
        var snapshot: Snapshot
        /// An array, so that a commit can take it out of the lock without an allocation.
        var readers: [(id: ObjectIdentifier, wake: Wake)] = []
    }

    private let shared: Mutex<Shared>
    private let visible: Atomic<UInt64>

    package init(_ snapshot: Snapshot) {
        visible = Atomic(snapshot.visibleIndex)
        shared = Mutex(Shared(snapshot: snapshot))
    }

    /// The last entry that readers may get. This takes no lock, so readers can check it for each entry.
    package var visibleIndex: UInt64 { visible.load(ordering: .acquiring) }

    package var snapshot: Snapshot { shared.withLock { $0.snapshot } }

    /// Whether every transaction of `gtids` is committed here.
    package func contains(_ gtids: GTIDSet) -> Bool { shared.withLock { gtids.isSubset(of: $0.snapshot.state.executed) } }

    /// Changes the snapshot in place. If the visible index has increased, all readers are woken once.
    func update(_ body: (inout Snapshot) throws -> Void) rethrows {
        let readers = try shared.withLock { shared -> [(id: ObjectIdentifier, wake: Wake)]? in
            let before = shared.snapshot.visibleIndex
            try body(&shared.snapshot)
            let now = shared.snapshot.visibleIndex
            precondition(now >= before, "what readers may see never shrinks")
            guard now > before else { return nil }
            visible.store(now, ordering: .releasing)
            return shared.readers.isEmpty ? nil : shared.readers
        }
        readers?.forEach { $0.wake() }
    }

    var readerCount: Int { shared.withLock { $0.readers.count } }

    /// Call this once for a reader. Each commit pays for each reader, so connections that share a thread should subscribe as one.
    package func subscribe(_ reader: AnyObject, wake: @escaping Wake) {
        let id = ObjectIdentifier(reader)
        shared.withLock { $0.readers.append((id, wake)) }
    }

    package func unsubscribe(_ reader: AnyObject) { shared.withLock { $0.readers.removeAll { $0.id == ObjectIdentifier(reader) } } }
}
