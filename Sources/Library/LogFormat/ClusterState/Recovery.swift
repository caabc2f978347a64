import Common

/// The last `recover` of a cluster with registered servers, and how far the cluster has come since.
///
/// The recovered log may be older than the servers, and the old cluster may still run. So the cluster acknowledges nothing and changes no
/// server until it has claimed its generation.
package struct Recovery: Hashable, Sendable {
    package enum Stage: UInt64, Hashable, Sendable {
        /// The cluster watches for the old one, and compares the servers with its log.
        case waiting = 0
        /// The cluster has authority over the servers, until it meets a higher generation.
        case claimed = 1
    }

    package var generation: Generation
    /// The last claimed generation of the recovered log.
    package var former: Generation
    package var stage: Stage = .waiting
    /// The index of the last entry that the recovered log had. The old cluster may have other entries after it.
    package var forkIndex: UInt64
    /// Proves ``generation`` to nodes that have the secret of the time of the claim. Empty before the claim, and without a secret.
    package var signature: [UInt8] = []
    /// The nodes that the leader calls, to watch them before the claim, and to stop them after it.
    package var formerMembers: Membership = Membership()

    package init(generation: Generation, former: Generation, forkIndex: UInt64) {
        (self.generation, self.former, self.forkIndex) = (generation, former, forkIndex)
    }

    /// Sets ``formerMembers`` from the recovered log. Only those of the last cluster that had authority count as voters.
    package mutating func setFormerMembers(of state: LogState) {
        let earlier = state.settings.failover.recovery?.formerMembers.members ?? []
        let (last, older) =
            state.settings.failover.awaitsClaim ? (earlier, state.membership.members) : (state.membership.members, earlier)
        formerMembers.members = last
        for var member in older where !last.contains(where: { $0.peerAddress == member.peerAddress }) {
            member.role = .learner
            formerMembers.members.append(member)
        }
    }
}

extension FailoverSettings {
    /// The last generation that this log has claimed.
    package var generation: Generation { recovery.map { $0.stage == .claimed ? $0.generation : $0.former } ?? .first }

    /// Whether the cluster was recovered, and has not claimed its generation yet.
    package var awaitsClaim: Bool { recovery?.stage == .waiting }
}

// MARK: - Bytes

extension Recovery {
    private enum Tag {
        static let generation: UInt16 = 1, former: UInt16 = 2, stage: UInt16 = 3, forkIndex: UInt16 = 4, signature: UInt16 = 5
        static let formerMembers: UInt16 = 20
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.generation, "\(generation)")
        writer.field(Tag.former, "\(former)")
        writer.field(Tag.stage, stage.rawValue)
        writer.field(Tag.forkIndex, forkIndex)
        if !signature.isEmpty { writer.field(Tag.signature, signature) }
        if !formerMembers.members.isEmpty { writer.field(Tag.formerMembers, formerMembers.encoded()) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(generation: .first, former: .first, forkIndex: 0)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.generation: generation = try fields.generation(value)
            case Tag.former: former = try fields.generation(value)
            case Tag.stage: stage = try fields.word(value)
            case Tag.forkIndex: forkIndex = try fields.integer(value)
            case Tag.signature: signature = value.array
            case Tag.formerMembers: formerMembers = try Membership(decoding: value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension TaggedFieldReader {
    func generation(_ value: RawSpan) throws(CodecError) -> Generation {
        guard let generation = Generation(parsing: value.string) else {
            throw CodecError(.invalid, at: offset, "field \(tag) is not a generation")
        }
        return generation
    }
}
