import Foundation
import Synchronization

/// Continuously requests the status of a node on a thread of its own, and records when it changes.
final class StatusWatch: Sendable {
    /// Microseconds between two requests. The long run needs a short pause, because it measures times with them.
    private static let pause: UInt32 = isLongRun ? 5000 : 20_000

    struct Sighting {
        var time: ContinuousClock.Instant
        var transactions: UInt64
        var term: UInt64
        var leader: String?
    }

    private let recorded = Mutex<[Sighting]>([])
    private let stops = Atomic(false)

    /// - Parameter node: one on a machine.
    init(_ node: NodeProcess) {
        guard let space = node.machine?.space else { preconditionFailure("\(node.name) has no machine") }
        Thread.detachNewThread { [weak self] in
            let client = NamespaceClient(in: space, port: node.adminPort)
            while let self, !self.stops.load(ordering: .relaxed) {
                if let report = try? JSONDecoder().decode(NodeReport.self, from: client.request("GET", "/v1/status").body) {
                    self.record(report)
                }
                usleep(Self.pause)
            }
        }
    }

    deinit { stop() }

    func stop() { stops.store(true, ordering: .relaxed) }

    /// Oldest first; each differs from the one before it.
    var sightings: [Sighting] { recorded.withLock { $0 } }

    /// When this transaction was first seen here.
    func time(of transaction: UInt64) -> ContinuousClock.Instant? {
        recorded.withLock { $0.first { $0.transactions >= transaction }?.time }
    }

    /// The leaders, in the order in which they led.
    var leaders: [String] {
        sightings.compactMap(\.leader).reduce(into: []) { if $0.last != $1 { $0.append($1) } }
    }

    private func record(_ report: NodeReport) {
        recorded.withLock { sightings in
            if let last = sightings.last, last.transactions == report.transactions, last.term == report.term, last.leader == report.leader {
                return
            }
            sightings.append(
                Sighting(time: .now, transactions: report.transactions, term: report.term, leader: report.leader))
        }
    }
}
