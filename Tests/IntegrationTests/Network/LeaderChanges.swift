import TestSupport

/// How long it took until another node committed new events, for each time that the leader was lost.
struct LeaderChanges: CustomStringConvertible {
    private(set) var waits: [Duration] = []
    /// The ends of the nodes' logs after the longest wait.
    private(set) var worstEnds = ""

    var worst: Duration { waits.max() ?? .zero }
    var median: Duration { waits.isEmpty ? .zero : waits.sorted()[waits.count / 2] }

    var description: String {
        "another node had committed new events after \(median.milliseconds) ms (median of \(waits.count)), \(worst.milliseconds) ms (worst)"
    }

    /// Takes the leader away, and measures the time until another node has committed a row that was written after that.
    ///
    /// - Parameter fault: takes the node with this index away from the others. The time counts from the moment when this begins.
    /// - Returns: the lost leader's index, and the watches on the other nodes, which continue.
    mutating func measure(
        in site: Site, _ rows: WritingClients, _ fault: (Int) async throws -> Void
    ) async throws -> (lost: Int, watches: [StatusWatch]) {
        let lost = try await site.leaderIndex()
        let others = site.cluster.nodes.indices.filter { $0 != lost }
        try await site.network.waitForDelivery(between: others)
        guard try await site.leaderIndex() == lost else { return try await measure(in: site, rows, fault) }
        let watches = others.map { StatusWatch(site.cluster.nodes[$0]) }
        try await eventually("the others to be watched") { watches.allSatisfy { !$0.sightings.isEmpty } }
        let began = ContinuousClock.now
        try await fault(lost)
        let transaction = try await rows.firstCommit(after: .now).transaction
        do {
            try await eventually("another node to commit transaction \(transaction)") {
                watches.contains { $0.time(of: transaction) != nil }
            }
        } catch {
            throw CommandFailed(description: "\(error)\n\(site.cluster.logs)")
        }
        guard let seen = watches.compactMap({ $0.time(of: transaction) }).min() else { preconditionFailure("it was seen") }
        waits.append(seen - began)
        if waits.last == worst { worstEnds = site.cluster.logs }
        return (lost, watches)
    }
}

extension Duration {
    var milliseconds: Int { Int(self / .milliseconds(1)) }
}
