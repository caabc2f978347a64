import Common

/// The setting `regions`: which nodes and servers are in which of two data centres.
///
/// Only the nodes of the primary's region vote, so no commit waits for the distance. The nodes of the *standby region* stay learners. Before
/// a switchover to its server, the votes ``move`` there.
package struct Regions: Hashable, Sendable {
    /// A planned move of the votes to the standby region, which a switchover follows.
    package struct Move: Hashable, Sendable {
        /// How long a move is valid, in seconds. If no switchover has begun by then, the votes return to the primary's region.
        package static let seconds: UInt64 = 60

        /// The server that is to become the primary.
        package var server: String
        /// Seconds since 1970, by the leader's clock.
        package var until: UInt64

        package init(to server: String, at now: UInt64) { (self.server, until) = (server, now + Self.seconds) }
    }

    /// A third region would need rules for which standby region is the newest.
    package static let count: Int = 2
    /// The most names in one region.
    package static let maxNames: Int = Membership.maxMembers + FailoverSettings.maxServers

    /// The names of the nodes and servers, by region. A name need not belong to a member or a registered server yet.
    package var names: [String: Set<String>] = [:]
    /// It ends with the first step of any change of the primary.
    package var move: Move?

    package init(names: [String: Set<String>] = [:]) { self.names = names }

    package var isEmpty: Bool { names.isEmpty }

    /// The region of a node or server; nil if none lists it.
    package func region(of name: String) -> String? { names.first { $0.value.contains(name) }?.key }

    /// The region that is not this one; nil without regions.
    package func other(than region: String) -> String? { names.keys.first { $0 != region } }

    /// The members in a region.
    package func members(in region: String, of membership: Membership) -> [Member] {
        membership.members.filter { names[region]?.contains($0.name) == true }
    }

    /// The region that has all votes; nil without regions, and while voters are in both.
    package func voting(in membership: Membership) -> String? {
        let regions = Set(membership.members.filter { $0.role != .learner }.compactMap { region(of: $0.name) })
        return regions.count == 1 ? regions.first : nil
    }

    /// The members of the standby region; empty unless one region has all votes.
    package func standby(in membership: Membership) -> [Member] {
        voting(in: membership).flatMap(other).map { members(in: $0, of: membership) } ?? []
    }

    /// Such as "east: db1, kb1; west: db2, kb2".
    package var summary: String {
        names.sorted { $0.key < $1.key }.map { "\($0): \($1.sorted().joined(separator: ", "))" }.joined(separator: "; ")
    }

    /// What is wrong with the ``names``; nil if nothing is.
    package var problem: String? {
        guard !isEmpty else { return nil }
        guard names.count == Self.count else { return "there must be \(Self.count) regions, not \(names.count)" }
        var seen: Set<String> = []
        for (region, listed) in names.sorted(by: { $0.key < $1.key }) {
            guard !region.isEmpty, RegisteredServer.isName(region) else { return "the name of a region has \(RegisteredServer.nameRule)" }
            guard (1...Self.maxNames).contains(listed.count) else { return "region \(region) must list 1 to \(Self.maxNames) names" }
            guard listed.allSatisfy({ (1...255).contains($0.utf8.count) }) else { return "region \(region) has an invalid name" }
            if let both = seen.intersection(listed).min() { return "\(both) is in both regions" }
            seen.formUnion(listed)
        }
        return nil
    }
}

// MARK: - Bytes

extension Regions {
    private enum Tag { static let region: UInt16 = 1, moveServer: UInt16 = 2, moveUntil: UInt16 = 3 }
    private enum RegionTag { static let region: UInt16 = 1, name: UInt16 = 2 }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        for (region, listed) in names.sorted(by: { $0.key < $1.key }) {
            var inner = TaggedFieldWriter()
            inner.field(RegionTag.region, region)
            for name in listed.sorted() { inner.field(RegionTag.name, name) }
            writer.field(Tag.region, inner.bytes)
        }
        if let move {
            writer.field(Tag.moveServer, move.server)
            writer.field(Tag.moveUntil, move.until)
        }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.region: try decodeRegion(value)
            case Tag.moveServer: move = Move(to: value.string, at: 0)
            case Tag.moveUntil: move?.until = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
    }

    private mutating func decodeRegion(_ bytes: RawSpan) throws(CodecError) {
        var (region, listed) = ("", Set<String>())
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case RegionTag.region: region = value.string
            case RegionTag.name: listed.insert(value.string)
            default: throw fields.unknownField()
            }
        }
        names[region] = listed
    }
}
