import LogStore
import NIOCore
import NodeServing

/// The parts of the log that a node's readers still need. Segments are identified by their first index.
struct LogNeeds: Codable, Hashable, Sendable {
    /// The segments that are being read, each once, ascending.
    var readers: [UInt64] = []
    /// The same for the segments that are being read from the archive. They need nothing of the nodes' logs yet. Nil if there are none.
    var archiveReaders: [UInt64]?
    /// For each named consumer that is connected, the first segment that it needs.
    var consumers: [String: UInt64] = [:]
    /// Whether the disk has less free space than `--min-free` requires.
    var isDiskLow = false
}

extension LogNeeds {
    /// - Parameter names: the names of the cluster's consumers. Other connections count only as readers.
    init(of connections: [ReplicaRegistry.Connection], consumers names: Set<String>, isDiskLow: Bool, at now: NIODeadline) {
        self.isDiskLow = isDiskLow
        func segments(archived: Bool) -> [UInt64] {
            Set(connections.compactMap { $0.readsArchive == archived ? $0.place?.segment.firstIndex : nil }).sorted()
        }
        let archived = segments(archived: true)
        (readers, archiveReaders) = (segments(archived: false), archived.isEmpty ? nil : archived)
        for connection in connections {
            guard let place = connection.place, connection.boundedName == nil, names.contains(connection.user) else { continue }
            consumers[connection.user] = min(consumers[connection.user] ?? .max, place.neededIndex(at: now))
        }
    }
}
