/// Times in ticks, and limits for messages and memory. The caller decides how long a tick is.
package struct Options: Hashable, Sendable {
    /// A follower starts an election after this long without a message from the leader, plus a random time of up to the same length. A leader steps
    /// down if it does not hear a quorum for this long.
    package var electionTimeoutTicks = 10
    /// The time between two heartbeats of a leader. Smaller than `electionTimeoutTicks`.
    package var heartbeatTicks = 1
    /// The most bytes of entries in one append message. A larger entry is sent alone.
    package var maxAppendBytes = 1 << 20
    /// The most entries in one append message.
    package var maxAppendEntries = 1024
    /// If a peer has not answered this many append messages, the leader sends it no more.
    package var maxInflightMessages = 256
    /// If a peer has not acknowledged this many bytes of entries, the leader sends it no more.
    package var maxInflightBytes = 16 << 20
    /// The encoded size of the entry with which a leader begins its term.
    package var noOpBytes = 256
    /// The number of entries at the end of the log whose exact size is kept in memory.
    package var sizeWindowEntries = 1 << 16
    /// The size that is assumed for an older entry.
    package var assumedEntryBytes = 64 << 10

    package init() {}
}
