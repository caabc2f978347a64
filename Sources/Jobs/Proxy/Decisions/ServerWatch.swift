import ClusterAPI
import LogFormat

/// What a poll of a MySQL server has shown.
enum ServerReport: Hashable, Sendable {
    struct Facts: Hashable, Sendable {
        var isWritable: Bool
        /// Whether its commits wait without a time limit for an ACK, which only the cluster's primary gets.
        var waitsForACK: Bool = false
        /// Whether it has the mark of a bypass whose primary it is.
        var isBypassing: Bool = false
        /// That of its mark from the proxy's cluster.
        var generation: Generation = .first
    }

    case facts(Facts)
    /// It has `offline_mode`, as a fenced primary does.
    case offline
    /// It is unreachable, refuses the login, or is another server. That proves nothing.
    case unknown
}

/// What the servers have shown to a proxy that reaches no leader. It has no clock and no connections.
///
/// The proxy leaves its primary only on proof: the primary is fenced, or a replica has become writable. Each proof lasts until the same
/// server shows the opposite, because a replaced primary that crashes must not get its clients back.
struct ServerWatch: Codable, Hashable, Sendable {
    /// The primary of the nodes, or the server that was promoted after it. Nil if the nodes were lost between two primaries.
    private(set) var primary: Destination?
    /// The highest generation in which ``primary`` is known to be.
    private var generation: KnownGeneration
    /// The servers that were read-only while ``primary`` was the primary. Any other writable server may be a former primary that no node
    /// could fence.
    private var replicas: Set<String>
    /// The candidates among them that somebody else than Kingbus has made writable.
    private var rivals: Set<String> = []
    private var isFenced = false
    private var isBypassing = false
    /// Whether ``primary`` was read-only at its last poll, as it is after a restart.
    private(set) var isReadOnly = false
    /// The epoch that the nodes had reported before.
    let epoch: UInt64

    init(_ known: KnownPrimary, servers: [RoutedServer]) {
        (primary, generation, epoch) = (known.server ?? known.former, KnownGeneration(known.order), known.epoch)
        replicas = Set(servers.filter(\.replica).map(\.name)).subtracting([known.server?.name ?? known.former?.name ?? ""])
    }

    /// The generation, for comparisons.
    var order: Generation { generation.value }

    /// - Parameter highest: the highest generation that the proxy knows, including that of the report.
    mutating func record(_ report: ServerReport, of server: RoutedServer, highest: Generation) {
        guard server.name != primary?.name else { return recordPrimary(report) }
        switch report {
        case .unknown: break
        case .offline: rivals.remove(server.name)
        case .facts(let facts) where !facts.isWritable:
            replicas.insert(server.name)
            rivals.remove(server.name)
        case .facts(let facts):
            guard replicas.contains(server.name), server.candidate else { return }
            // Clients lose nothing at a server that waits for ACKs, or for which an operator has chosen a bypass.
            if facts.waitsForACK || facts.isBypassing, max(facts.generation, order) >= highest {
                primary = Destination(name: server.name, address: server.address)
                replicas.remove(server.name)
                rivals = []
                recordPrimary(report)
            } else if !server.maintenance {
                rivals.insert(server.name)
            }
        }
    }

    private mutating func recordPrimary(_ report: ServerReport) {
        switch report {
        // A bypass may make it writable while the login fails.
        case .unknown: isReadOnly = false
        case .offline: isFenced = true
        case .facts(let facts):
            // A restart ends offline_mode, and leaves the server read-only.
            if facts.isWritable { isFenced = false }
            (isReadOnly, isBypassing) = (!facts.isWritable, facts.isBypassing)
            if facts.generation > order { generation = KnownGeneration(facts.generation) }
        }
    }

    /// Why no client may go to ``primary``, as a clause; nil without proof.
    var reasonToLeave: String? {
        guard let primary else { return nil }
        if isFenced { return "the primary \(primary.name) is fenced" }
        // A bypass is an operator's decision for this primary.
        guard !isBypassing, let rival = rivals.min() else { return nil }
        return "\(rival) is writable, so \(primary.name) may no longer be the primary"
    }
}
