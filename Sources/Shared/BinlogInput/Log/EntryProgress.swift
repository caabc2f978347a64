/// The last entries of a log that were read. All files of the log share this object, so that a missing entry between two files is found.
package final class EntryProgress {
    /// The last entry whose header was read; 0 before the first.
    package internal(set) var last: UInt64 = 0
    /// The last entry that was read completely.
    package internal(set) var complete: UInt64 = 0

    package init() {}
}
