import LogFormat
import LogStore
import Raft

/// The id of a data directory in `Raft`.
package func memberID(_ identity: MemberIdentity) -> MemberID { MemberID(name: identity.name, incarnation: identity.incarnation) }

/// The id of a member in `Raft`.
package func memberID(_ member: Member) -> MemberID { MemberID(name: member.name, incarnation: member.incarnation) }

/// What `Raft` knows about an entry with a payload of this size.
package func coreEntry(term: UInt64, payloadBytes: UInt64) -> Entry {
    Entry(term: term, byteCount: Int(payloadBytes) + EntryHeader.fixedByteCount)
}

extension ConfigurationEntry {
    init(_ membership: Membership, at index: UInt64) { self.init(index: index, configuration: Configuration(membership)) }
}

extension Configuration {
    /// The voters and the learners of a membership.
    init(_ membership: Membership) {
        func members(_ roles: LogFormat.Member.Role...) -> [MemberID] {
            membership.members.filter { roles.contains($0.role) }.map(memberID(_:))
        }
        self.init(
            voters: members(.voter, .incomingVoter), outgoing: membership.isJoint ? members(.voter, .outgoingVoter, .outgoingLearner) : [],
            learners: members(.learner), learnersNext: members(.outgoingLearner))
    }
}

extension Raft {
    /// Creates the `Raft` state of a node from its recovered log. Set `seed` only to repeat a run. Throws if the entries after the commit
    /// index cannot be read: they may contain changes of the members that are not committed yet.
    package init(
        log: Log, committedState: LogState, lastIndex: UInt64, termRuns: [TermRun], hardState: StoredHardState,
        seed: UInt64 = .random(in: 1 ... .max), options: Options
    ) throws {
        let firstIndex = log.catalog.segments().first?.firstIndex ?? 1
        var runs = termRuns.filter { $0.firstIndex >= firstIndex }.map { TermRuns.Run(first: $0.firstIndex, term: $0.term) }
        let before = termRuns.last { $0.firstIndex < firstIndex }
        let previous = before.map { LogPosition(index: firstIndex - 1, term: $0.term) } ?? .origin
        // The first entries of this term are purged, and the term continues here.
        if let before, lastIndex >= firstIndex, runs.first?.first != firstIndex {
            runs.insert(TermRuns.Run(first: firstIndex, term: before.term), at: 0)
        }
        var configurations = [ConfigurationEntry(committedState.membership, at: committedState.index)]
        try log.catalog.forEachEntry(from: committedState.index + 1, through: lastIndex) { header, payload in
            if header.kind == .membership { configurations.append(ConfigurationEntry(try Membership(decoding: payload), at: header.index)) }
        }
        self.init(
            id: memberID(log.recovered.identity),
            recovered: Recovered(
                hardState: .init(term: hardState.term, vote: MemberID(rawValue: hardState.vote)),
                log: TermRuns(previous: previous, runs: runs, lastIndex: lastIndex), commitIndex: committedState.index,
                configurations: configurations),
            seed: seed, options: options)
    }
}
