import ClusterAPI
import Common
import NodeBase

/// Asks a cluster, through any of its nodes, to add this node: `--join`.
struct Joining: Sendable {
    /// `http://host:port` or `https://host:port` of a node's admin port, without a slash at the end.
    let url: String
    let addition: MemberAddition
    /// The token of the admin port, which is the same on all nodes.
    let token: SecretBytes?
    /// The file of the CA that signs the admin ports' certificates; nil for the CAs that the system trusts.
    let authority: String?

    /// Asks once. This also succeeds if the node is a member already.
    ///
    /// - Throws: the reason for a refusal. The exit code is 77 if it does not help to ask again.
    func ask() async throws(NodeError) {
        do throws(ClusterError) {
            _ = try await AdminClient.with(
                [url], token: token?.withBytes { String(decoding: $0, as: UTF8.self) }, authority: authority, tool: "kingbus-node",
                option: "--join"
            ) { client async throws(ClusterError) in try await client.post("/v1/members", addition) }
        } catch {
            throw NodeError("this node cannot join the cluster: \(error)", exitCode: error.code == .notPermitted ? 77 : 1)
        }
    }
}
