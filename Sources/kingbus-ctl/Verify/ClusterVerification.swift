import ClusterAPI
import Common

/// Asks every member of a cluster for its log's checksum, and compares them.
struct ClusterVerification {
    /// The addresses to ask first. They are also tried for members that do not answer at the address that the cluster knows.
    let endpoints: [String]
    let get: AdminClient.NodeReader

    private struct Candidate {
        var node: Agreement.Node
        /// Nil if the node cannot be compared.
        var endpoint: String?
    }

    func run() async throws(ToolError) -> Agreement {
        let (status, first) = try await anyStatus()
        let scheme = first.hasPrefix("https://") ? "https://" : "http://"
        var candidates: [Candidate] = []
        for member in status.members { candidates.append(await find(member, of: status, scheme: scheme)) }
        let found = candidates.filter { $0.endpoint != nil }
        guard let lowest = found.min(by: { ($0.node.appliedIndex ?? 0) < ($1.node.appliedIndex ?? 0) }),
            let index = lowest.node.appliedIndex
        else {
            throw ToolError(
                .unreachable, "no member responds: \(candidates.compactMap(\.node.problem).joined(separator: ", "))",
                hint: "specify the nodes' --admin-listen addresses with --admin")
        }
        for position in candidates.indices {
            guard let endpoint = candidates[position].endpoint else { continue }
            do throws(ToolError) { candidates[position].node.chain = try await chain(at: index, endpoint) } catch {
                candidates[position].node.problem = error.message
                candidates[position].endpoint = nil
            }
        }
        var agreement = Agreement(
            nodes: candidates.map(\.node), index: index, gtidSet: lowest.node.executedGTIDSet ?? "", difference: nil)
        guard agreement.groups.count > 1 else {
            guard !agreement.compared.isEmpty else {
                throw ToolError(
                    .failure, "no member can be compared: \(candidates.compactMap(\.node.problem).joined(separator: ", "))")
            }
            return agreement
        }
        let comparable = candidates.compactMap(\.endpoint)
        let difference = try await FirstDifference(below: index) { index throws(ToolError) in try await look(at: index, comparable) }
        agreement.difference = Agreement.Difference(index: difference.index, isFirst: difference.isExact)
        return agreement
    }

    /// The cluster as one node sees it, and that node's address. A removed node is the last choice, because it does not know the members.
    private func anyStatus() async throws(ToolError) -> (StatusAnswer, String) {
        var failures: [ToolError] = []
        var removed: (StatusAnswer, String)?
        for endpoint in endpoints {
            do throws(ToolError) {
                let status = try await API.status.read(from: endpoint, with: get)
                if status.removal == nil { return (status, endpoint) }
                removed = removed ?? (status, endpoint)
            } catch {
                guard error.code == .unreachable || removed != nil else { throw error }
                failures.append(error)
            }
        }
        guard let removed else { throw AdminClient.noAnswer(failures) }
        return removed
    }

    /// Finds the address at which a member answers, and what it has applied.
    private func find(_ member: MemberStatus, of cluster: StatusAnswer, scheme: String) async -> Candidate {
        let known = member.admin.flatMap { $0.isEmpty ? nil : scheme + $0 }
        var node = Agreement.Node(name: member.name, admin: known, appliedIndex: nil, executedGTIDSet: nil, chain: nil, problem: nil)
        for endpoint in (known.map { [$0] } ?? []) + endpoints.filter({ $0 != known }) {
            do throws(ToolError) {
                let status = try await API.status.read(from: endpoint, with: get)
                guard status.node == member.name, status.clusterID == cluster.clusterID else {
                    // An address of --admin usually belongs to another member, which is no problem.
                    if endpoint == known { node.problem = "a different node, '\(status.node)', responds at \(endpoint)" }
                    continue
                }
                node.admin = endpoint
                node.appliedIndex = status.appliedIndex
                node.executedGTIDSet = status.executedGTIDSet
                guard status.appliedIndex > 0 else {
                    node.problem = "no entries applied yet"
                    return Candidate(node: node, endpoint: nil)
                }
                node.problem = nil
                return Candidate(node: node, endpoint: endpoint)
            } catch {
                if endpoint == known { node.problem = error.message }
            }
        }
        node.problem = node.problem ?? "its admin address is unknown"
        return Candidate(node: node, endpoint: nil)
    }

    private func chain(at index: UInt64, _ endpoint: String) async throws(ToolError) -> String {
        try await API.entry(String(index)).read(from: endpoint, with: get).chain
    }

    private func look(at index: UInt64, _ endpoints: [String]) async throws(ToolError) -> FirstDifference.Look {
        var first: String?
        for endpoint in endpoints {
            let chain: String
            do throws(ToolError) { chain = try await self.chain(at: index, endpoint) } catch {
                // The node has purged the entry, so it is not known whether the entry was equal.
                guard error.code == .failure else { throw error }
                return .unknown
            }
            if let first, first != chain { return .different }
            first = chain
        }
        return .equal
    }
}
