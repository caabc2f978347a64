import LogStore
import NIOCore
import NodeServing

/// The parts of the cluster log that a node's binlog clients still need. Each node reports them, so that the leader does not purge these
/// segments. A segment is identified by its first index.
struct LogNeeds: Codable, Hashable, Sendable {
    /// The segments that are being read, each once, ascending.
    var readers: [UInt64] = []
    /// The segments that are being read from the archive; nil if there are none. Their readers need nothing of the nodes' logs yet.
    var archiveReaders: [UInt64]?
    /// For each named consumer that is connected, the first segment that it needs.
    var consumers: [String: UInt64] = [:]
    /// Whether the disk has less free space than `--min-free` requires. The leader then keeps no segments for readers and lagging members.
    var isDiskLow = false
}

extension LogNeeds {
    /// A bounded login reads only a part of the log, as for a restore. It counts as a reader, but must not move its consumer's position.
    /// A consumer's position depends on `now`, because events that were sent just now may not have arrived.
    init(of connections: [ReplicaRegistry.Connection], consumers names: Set<String>, isDiskLow: Bool, at now: NIODeadline) {
        self.isDiskLow = isDiskLow
        func segments(archived: Bool) -> [UInt64] {
            Set(connections.compactMap { $0.readsArchive == archived ? $0.place?.segment.firstIndex : nil }).sorted()
        }
        let archived = segments(archived: true)
        readers = segments(archived: false)
        archiveReaders = archived.nonEmpty
        for connection in connections {
            guard let place = connection.place, connection.boundedName == nil, names.contains(connection.user) else { continue }
            consumers[connection.user] = min(consumers[connection.user] ?? .max, place.neededIndex(at: now))
        }
    }
}
