import Common
import MySQLWire

/// Everything that a cluster has committed: a transaction that is not in this set was not committed when the cluster was asked.
///
/// A node's own answer does not prove that. A follower may lag, and a former leader may not know yet that another one was elected. So this checks two
/// things, one before and one after it asks the leader for its set:
///
/// 1. Before: the leader has committed an entry of its own term. It then has everything that earlier leaders committed.
/// 2. After: a majority of the voters have not seen a later term. A later leader would have needed the votes of a majority.
package struct CommittedSet: Sendable {
    package let gtidSet: GTIDSet
    package let leader: String
    package let term: UInt64
    /// Index of the last entry that the leader had committed.
    package let index: UInt64
    /// The server that the cluster still pulls from, as `host:port`; nil if that is stopped.
    package let upstream: String?

    private static let pause = Duration.milliseconds(100)

    /// Asks the nodes until their answers prove the set.
    ///
    /// - Parameter timeout: how long to ask again if they do not.
    package static func ask(
        _ endpoints: [String], timeout: Duration = .seconds(10), get: AdminClient.NodeReader
    ) async throws(ToolError) -> CommittedSet {
        let end = ContinuousClock.now + timeout
        while true {
            do throws(ToolError) { return try await askOnce(endpoints, get) } catch {
                guard error.code == .unreachable || error.code == .timedOut, ContinuousClock.now < end else { throw error }
            }
            // If the task is cancelled, the next attempt reports it.
            try? await Task.sleep(for: pause)
        }
    }

    private static func askOnce(_ endpoints: [String], _ get: AdminClient.NodeReader) async throws(ToolError) -> CommittedSet {
        let first = try await answers(endpoints, get)
        guard let known = first.filter({ !$0.status.isReplaced }).max(by: { $0.status.term < $1.status.term }) ?? first.first else {
            throw ToolError(
                .unreachable, "no node responds: \(endpoints.joined(separator: ", "))",
                hint: "check that kingbus-node is running, and specify its --admin-listen address")
        }
        // Nodes of two clusters may have the same name.
        guard first.allSatisfy({ $0.status.clusterID == known.status.clusterID }) else {
            throw ToolError(.usage, "the addresses belong to nodes of different clusters")
        }
        let scheme = known.endpoint.hasPrefix("https://") ? "https://" : "http://"
        let all =
            endpoints
            + known.status.members.compactMap { member in
                member.admin.flatMap { $0.isEmpty || endpoints.contains(scheme + $0) ? nil : scheme + $0 }
            }
        let found = byName(first + (try await answers(all, get)), of: known.status.clusterID).values
        let term = found.map(\.status.term).max() ?? 0
        guard let (status, endpoint) = found.first(where: { $0.status.leader == $0.status.node && $0.status.term == term }) else {
            throw ToolError(
                .unreachable, "no reachable node is the leader in Raft term \(term)", hint: "specify all nodes, or wait for an election")
        }
        let entry = try await API.entry(String(status.commitIndex)).read(from: endpoint, with: get)
        guard entry.term == term else {
            throw ToolError(.timedOut, "the leader \(status.node) has not committed anything in Raft term \(term) yet; try again")
        }
        // The set must be read after that entry was.
        let leader = try await API.status.read(from: endpoint, with: get)
        // A follower with readers may know of a commit before the leader does.
        let commitIndex = found.reduce(leader.commitIndex) { max($0, $1.status.commitIndex) }
        guard leader.leader == leader.node, leader.term == term, leader.appliedIndex >= commitIndex else {
            throw ToolError(.timedOut, "\(status.node) has not applied everything that it committed in Raft term \(term); try again")
        }
        let voters = leader.members.filter { $0.role != .learner }.map(\.name)
        let last = byName(try await answers(all, get), of: leader.clusterID)
        let agreeing = voters.filter { name in last[name].map { $0.status.term <= term } ?? false }
        guard 2 * agreeing.count > voters.count else {
            throw ToolError(
                .unreachable, "no quorum: only \(agreeing.count) of \(voters.count) voters confirm that \(leader.node) is the leader",
                hint: "specify the --admin-listen addresses of all nodes")
        }
        let upstream = leader.upstream.host.map { HostPort(host: $0, port: leader.upstream.port ?? MySQLURL.defaultPort).description }
        do throws(CodecError) {
            return CommittedSet(
                gtidSet: try GTIDSet(parsing: leader.executedGTIDSet), leader: leader.node, term: term, index: leader.commitIndex,
                upstream: leader.upstream.state == .stopped ? nil : upstream)
        } catch { throw ToolError(.failure, "\(endpoint): cannot parse the node's executed GTID set: \(error)") }
    }

    private typealias Answer = (status: StatusAnswer, endpoint: String)

    /// The answers of all nodes that can be reached.
    private static func answers(_ endpoints: [String], _ get: AdminClient.NodeReader) async throws(ToolError) -> [Answer] {
        var answers: [Answer] = []
        for endpoint in endpoints {
            do throws(ToolError) {
                let status = try await API.status.read(from: endpoint, with: get)
                answers.append((status, endpoint))
            } catch { guard error.code == .unreachable || error.code == .timedOut else { throw error } }
        }
        return answers
    }

    /// The last answer of each node of a cluster.
    private static func byName(_ answers: [Answer], of cluster: String?) -> [String: Answer] {
        // A replaced node may have a higher term than the cluster, and the name of a member.
        let current = answers.filter { $0.status.clusterID == cluster && !$0.status.isReplaced }
        return Dictionary(current.map { ($0.status.node, $0) }) { $1 }
    }
}

extension AdminClient {
    /// Asks the cluster for everything that it has committed.
    package func committedSet() async throws(ToolError) -> CommittedSet {
        try await CommittedSet.ask(endpoints, get: nodeReader)
    }
}
