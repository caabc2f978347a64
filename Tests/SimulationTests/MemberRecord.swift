import LogFormat
import Raft

/// Identifies an entry. If two logs have equal marks at an index, they are equal up to there.
struct Mark: Hashable {
    var term: UInt64
    var chain: Chain
}

/// The content that one incarnation's disk must have, as the simulation has recorded it.
final class MemberRecord {
    let name: String
    /// The entries that the disk has made durable; `durable[0]` is entry 1.
    var durable: [Mark] = []
    /// The term and the vote that the disk has made durable.
    var term: UInt64 = 0
    var vote: UInt64 = 0
    /// The member belongs to the cluster since its beginning.
    let isFirst: Bool
    /// The data directory was emptied.
    var isWiped = false

    init(name: String, isFirst: Bool) {
        self.name = name
        self.isFirst = isFirst
    }

    func holds(_ mark: Mark, at index: UInt64) -> Bool { index <= UInt64(durable.count) && durable[Int(index) - 1] == mark }
}
