import LogFormat
import LogStore
import Raft
import TestSupport

@testable import NodeConsensus
@testable import NodePeers

/// A machine with a disk. Its node may run or not.
final class SimulatedNode {
    let number: Int
    let name: String
    var disk: SimulatedFileSystem
    /// The incarnation of the data directory on the disk.
    var incarnation: UInt64 {
        didSet { id = MemberID(name: name, incarnation: incarnation) }
    }
    /// The log has its first entry.
    var isFounded = false
    /// This incarnation is a member, so that it can get the first entry.
    var isAdmitted = true
    var life: Life?
    /// The process is stopped until then, in microseconds; 0 if it is not.
    var pausedUntil: UInt64 = 0
    /// The real length of a tick, in thousandths of its nominal length.
    let clockRate: UInt64
    /// Writes take this many times as long as usual.
    var diskSlowness: UInt64 = 1
    /// The disk is stalled until then, in microseconds; 0 if it is not.
    var diskStalledUntil: UInt64 = 0
    var record: MemberRecord
    /// What the node remembers about the data directories of the others.
    var memories: [MemberID: PeerMemory] = [:]
    /// The disk has an older copy of the data directory, and no other node has noticed.
    var isOldCopy = false
    /// Another node has noticed the older copy. The node does not start with it again.
    var isRefused = false
    /// The feature level of the installed build.
    var level: FeatureLevel
    /// A damaged file without which the node cannot start. Other members are asked for a copy.
    var damage: LogDamage?

    init(number: Int, incarnation: UInt64, disk: SimulatedFileSystem, clockRate: UInt64, level: FeatureLevel) {
        self.number = number
        name = "n\(number + 1)"
        self.disk = disk
        self.incarnation = incarnation
        self.clockRate = clockRate
        self.level = level
        id = MemberID(name: name, incarnation: incarnation)
        record = MemberRecord(name: name, isFirst: true)
    }

    private(set) var id: MemberID

    /// Whether a file of the node's log is damaged.
    var isRotten: Bool { life?.log.catalog.segments().contains { disk.isAltered($0.path) } ?? disk.hasAltered }
}
