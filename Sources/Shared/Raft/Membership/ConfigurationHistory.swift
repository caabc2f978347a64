/// A configuration and the index of its entry.
package struct ConfigurationEntry: Hashable, Sendable {
    package var index: LogIndex
    package var configuration: Configuration

    package init(index: LogIndex, configuration: Configuration) {
        self.index = index
        self.configuration = configuration
    }
}

/// The configuration in use, and older ones that a truncation could restore.
struct ConfigurationHistory: Sendable {
    /// Ascending. At most one has an index at or below the commit index.
    private var entries: [ConfigurationEntry]

    init(_ entries: [ConfigurationEntry]) {
        precondition(zip(entries, entries.dropFirst()).allSatisfy { $0.index < $1.index })
        self.entries = entries
    }

    /// A member that does not know its cluster yet has an empty configuration, so it never starts an election.
    var current: ConfigurationEntry { entries.last ?? ConfigurationEntry(index: 0, configuration: Configuration()) }

    /// Whether `member` is a voter in the configuration in use, or in an older one that a truncation could restore.
    func hasVoter(_ member: MemberID) -> Bool { entries.contains { $0.configuration.isVoter(member) } }

    mutating func append(_ entry: ConfigurationEntry) {
        precondition(entries.isEmpty || entry.index > current.index)
        entries.append(entry)
    }

    mutating func truncate(from index: LogIndex) {
        while let last = entries.last, last.index >= index { entries.removeLast() }
    }

    mutating func committed(through index: LogIndex) {
        while entries.count > 1, entries[1].index <= index { entries.removeFirst() }
    }
}
