import FoundationEssentials

/// What one node knows about the membership of a node, which may be itself.
///
/// A removed node gets no more entries, so it may never get the one that removes it. It therefore asks the others while it has no leader.
struct MembershipCheck: Codable, Hashable, Sendable {
    /// The request to another node.
    static let request = Array("membership\n".utf8)

    /// Whether the node in question is a member, by the entries up to ``appliedIndex``.
    var isAppliedMember: Bool
    /// Whether it is a member by the whole log, including entries that are not committed.
    var isLatestMember: Bool
    var appliedIndex: UInt64
    /// Whether a majority has confirmed that these entries include everything that was committed when the question arrived.
    var isCurrent = false

    var isMember: Bool { isAppliedMember || isLatestMember }

    /// Whether another node's answer proves that this node was removed.
    ///
    /// It is not enough that the other node does not know this one: its log may end before the entry that added this node.
    func isRemoved(by answer: MembershipCheck) -> Bool {
        !answer.isMember && (answer.isCurrent || isAppliedMember && answer.appliedIndex >= appliedIndex)
    }

    func encoded() -> [UInt8] { (try? JSONEncoder().encode(self)).map(Array.init) ?? [] }
}

extension MembershipCheck {
    /// Nil if the bytes are not an answer.
    init?(decoding bytes: [UInt8]) {
        guard let check = try? JSONDecoder().decode(Self.self, from: Data(bytes)) else { return nil }
        self = check
    }
}
