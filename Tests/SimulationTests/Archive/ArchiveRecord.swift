import Archive
import Common
import LogFormat

/// What the oracle has seen one cluster commit. A copy of a node begins with the record of its cluster at that time.
struct ArchiveRecord {
    /// The chain after each committed entry; `chains[0]` is that of entry 1.
    var chains: [ShortChain] = []
    var visibleIndex: UInt64 = 0
    /// The state after the last of these entries; nil before the first.
    var state: LogState?
    /// For each timeline, the committed floors and the moments of their commits.
    var floors: [String: [(index: UInt64, moment: Int)]] = [:]
    /// For each timeline, the highest committed `archivedBelow`.
    var recordedBelow: [String: UInt64] = [:]
    /// The transactions before each segment, by its first index.
    var executedBefore: [UInt64: GTIDSet] = [:]
    /// The highest floor of a purge that was forced.
    var forcedFloor: UInt64 = 0
    /// The highest floor of the archive that a person has asked for.
    var askedFloor: UInt64 = 0
    /// The index of the settings that a restore has written; 0 if there was none.
    var restoredIndex: UInt64 = 0
    /// The timelines that the cluster had when it was forced or restored. It must add nothing to them.
    var inherited: Set<String> = []

    var archive: ArchiveSettings? { state?.settings.archive }

    /// Whether the cluster has committed the entry that a state ends with.
    func has(_ state: LogState) -> Bool { state.index <= chains.count && chains[Int(state.index) - 1] == ShortChain(state.chain) }

    /// The record of a copy whose log is known to be committed up to `state`.
    func cut(at state: LogState) -> ArchiveRecord {
        var record = self
        (record.chains, record.state) = (Array(chains.prefix(Int(state.index))), state)
        record.executedBefore = executedBefore.filter { $0.key <= state.index }
        record.visibleIndex = min(visibleIndex, state.index)
        return record
    }
}

extension ArchiveSettings {
    /// The timeline from which a recorded segment is read; nil if the segment is not recorded, or is purged.
    func timeline(of index: UInt64) -> String? {
        (floor..<archivedBelow).contains(index) ? timelines.last { $0.firstIndex <= index }?.id : nil
    }
}
