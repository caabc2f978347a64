/// A write to the log. It is carried out in this order: hard state, truncation, new beginning, entries.
package struct LogWrite: Sendable {
    /// A new term or vote. It is durable before this write's entries are. `durable` is ignored, and so is `commit` unless it is higher than
    /// what ``Log/noteCommit(_:)`` gave.
    package var hardState: StoredHardState?
    /// Entries above this index are removed. It is not below the commit index. With ``installsSnapshot`` nothing is removed, but readers of the
    /// old log get no entry above this index.
    package var truncateAfter: UInt64?
    /// Whether the log is replaced by one that begins with the first of ``entries``, a segment entry above the log's last index. After a crash the
    /// directory has either the old log or the new one.
    package var installsSnapshot: Bool
    /// Entries that follow each other and the log's last one. A segment entry begins a new file.
    package var entries: [LogEntry]

    package init(hardState: StoredHardState? = nil, truncateAfter: UInt64? = nil, installsSnapshot: Bool = false, entries: [LogEntry] = [])
    {
        self.hardState = hardState
        self.truncateAfter = truncateAfter
        self.installsSnapshot = installsSnapshot
        self.entries = entries
    }

    /// Bytes of payload. The queue of writes is limited by them.
    package var byteCount: UInt64 { entries.reduce(0) { $0 + $1.payload.byteCount } }
}

/// A write that is durable, with all before it.
package struct LogCompletion: Hashable, Sendable {
    /// Index of the log's last entry after this write.
    package var lastIndex: UInt64
    /// Term of the last entry of this write; 0 if it had none.
    package var lastTerm: UInt64
    /// The hard state that came with this write.
    package var hardState: StoredHardState?

    package init(lastIndex: UInt64, lastTerm: UInt64, hardState: StoredHardState? = nil) {
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.hardState = hardState
    }
}
