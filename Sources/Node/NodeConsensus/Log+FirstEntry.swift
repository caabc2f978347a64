import LogFormat
import LogStore

extension Log {
    /// Stores the entry that a cluster's log begins with, in an empty log that is not started. It is durable when this returns.
    package func storeFirst(_ entry: LogEntry) throws {
        submit(LogWrite(hardState: StoredHardState(term: entry.header.term), installsSnapshot: entry.header.index > 1, entries: [entry]))
        _ = try step()
    }
}
