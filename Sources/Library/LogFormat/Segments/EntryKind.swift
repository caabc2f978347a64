/// The kinds of log entries.
public enum EntryKind: UInt8, Hashable, Sendable, CaseIterable {
    /// Begins a segment file and carries the whole ``LogState`` up to the entry before it.
    case segment = 1
    /// Has no payload. A new leader commits one to learn the commit index of earlier terms.
    case noop = 2
    /// Contains all members of the cluster.
    case membership = 3
    /// Contains all cluster-wide settings, users, consumers and the upstream.
    case settings = 4
    /// Purges the log. Contains the index of the first segment that is kept.
    case purge = 5
    /// Events of the upstream, verbatim.
    case events = 6
    /// Ends a transaction that was stored in chunks and never completed.
    case abort = 7

    /// Whether the payload follows the header's event as binlog events of its own. Otherwise it is inside that event.
    @inlinable public var hasEventPayload: Bool { self == .events || self == .abort }
}

/// Which part of a transaction an entry of kind ``EntryKind/events`` has.
public enum Chunk: UInt8, Hashable, Sendable {
    /// Whole transactions and events between transactions only.
    case whole = 0
    /// The first chunk of a transaction that is too large for one entry.
    case begin = 1
    /// A further chunk, neither the first nor the last.
    case middle = 2
    /// The last chunk. When it is committed, the transaction is visible.
    case end = 3
}
