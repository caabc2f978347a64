import ClusterAPI
import Common
import NodeBase

/// Asks a cluster, through any of its nodes, to add this node: `--join`.
struct Joining: Sendable {
    /// `http://host:port` or `https://host:port` of admin ports, without a slash at the end.
    var urls: [String]
    let addition: MemberAddition
    /// The token of the admin port, which is the same on all nodes.
    let token: SecretBytes?
    /// The file of the CA that signs the admin ports' certificates; nil for the CAs that the system trusts.
    let authority: String?

    /// The same, but the nodes at these admin addresses are not asked.
    ///
    /// - Parameter addresses: as `host:port`.
    func without(_ addresses: [String]) -> Joining {
        var rest = self
        rest.urls.removeAll { url in addresses.contains { url.hasSuffix("//" + $0) } }
        return rest
    }

    /// Asks once. This also succeeds if the node is a member already.
    ///
    /// - Throws: the reason for a refusal. The exit code is 77 if it does not help to ask again.
    func ask() async throws(NodeError) {
        do throws(ToolError) { try await request() } catch {
            throw NodeError("this node cannot join the cluster: \(error)", exitCode: error.code == .notPermitted ? 77 : 1)
        }
    }

    /// Like ``ask()``, but throws the cluster's own error.
    func request() async throws(ToolError) {
        try await send { client async throws(ToolError) in try await client.request(API.addMember, addition) }
    }

    enum Finding: Hashable, Sendable {
        case cluster
        case noCluster
        /// A node may have a cluster, but does not answer, for this reason.
        case unknown(String)
    }

    /// Asks each address whether its node belongs to a cluster, with or without a leader. A node that refuses the token may belong to one, too.
    ///
    /// Only an empty node and a name without an address count as no cluster. A refused connection does not: a member may be restarting.
    func findCluster() async -> Finding {
        var finding = Finding.noCluster
        for url in urls {
            do throws(ToolError) {
                try await send { client async throws(ToolError) in try await client.request(API.members, from: url) }
                return .cluster
            } catch {
                guard error.code == .unreachable else { return .cluster }
                if !error.isFromEmptyNode, !error.isUnknownName { finding = .unknown(error.message) }
            }
        }
        return finding
    }

    private func send(_ request: (AdminClient) async throws(ToolError) -> AdminClient.Reply<MembersAnswer>) async throws(ToolError) {
        _ = try await AdminClient.with(
            urls, token: token?.withBytes { String(decoding: $0, as: UTF8.self) }, authority: authority, tool: "kingbus-node",
            option: "--join", request)
    }
}

extension Joining {
    /// Nil without `--join`.
    init?(_ configuration: NodeConfiguration) {
        guard let join = configuration.join else { return nil }
        var addition = MemberAddition(name: configuration.name, peer: "\(configuration.peerAdvertise)")
        addition.rejoin = configuration.rejoins
        self.init(
            urls: join.split(separator: ",").map(String.init), addition: addition, token: configuration.adminToken,
            authority: configuration.adminAuthority)
        // Nodes that are started with the same options find their own address in the list.
        let others = without(["\(configuration.adminAdvertise)"])
        if !others.urls.isEmpty { self = others }
    }
}
