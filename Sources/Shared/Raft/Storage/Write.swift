/// A write that the caller must make durable. The caller carries out writes in the order in which it gets them; several may be in flight.
///
/// The order inside one write is: hard state, truncation, entries. If a write fails, the process must end: after a failed fsync, a second attempt can
/// report success although the bytes are lost.
package struct Write: Hashable, Sendable {
    /// Rises by one with each write.
    package var id: UInt64
    package var hardState: HardState?
    /// The log on disk is truncated from this index on, before `entries` are written.
    package var truncateFrom: LogIndex?
    /// Whether the log on disk is replaced by one that begins with the first of `entries`. That entry contains the state after all entries before it.
    /// After a crash, the disk must have either the old log or the new one.
    package var installsSnapshot = false
    /// The index of the first of `entries`.
    package var firstIndex: LogIndex
    package var entries: [Entry]
    /// The index of the entry that the core added when this member became the leader. The caller encodes it as a no-op. Nil if it is not one of
    /// `entries`.
    package var noOpIndex: LogIndex?

    package var lastIndex: LogIndex? { entries.isEmpty ? nil : firstIndex + LogIndex(entries.count) - 1 }
}
