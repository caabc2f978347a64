import ClusterAPI
import Common
import Job

/// Asks the cluster whether the server of `--into` is one of its replicas. No other server would get the tables then.
///
/// `read_only` does not show that: after a failover, a playbook may have made the former primary writable again.
struct TargetRole {
    private enum Role: Equatable {
        case primary, stranger
        /// With the words that complete "it is …".
        case refused(String)
    }

    private let target: CopyTarget
    private let client: AdminClient
    /// `--spare` has always accepted a writable replica that is not registered.
    private let allowsUnregistered: Bool
    /// Whether the server was the registered primary at the beginning, so that the cluster may replace it.
    private var wasPrimary = false

    /// If no node with a leader answers, it only reports that, because `--spare` needs no cluster.
    ///
    /// - Throws: `failure` for a replica or a former primary.
    init(of target: CopyTarget, _ client: AdminClient, allowsUnregistered: Bool, _ dialogue: Dialogue) async throws(ToolError) {
        (self.target, self.client, self.allowsUnregistered) = (target, client, allowsUnregistered)
        guard let role = try? await role() else {
            dialogue.report("the cluster cannot be asked whether \(target.name) is its primary")
            return
        }
        try accept(role)
        wasPrimary = role == .primary
    }

    /// Asks again.
    ///
    /// - Throws: `failure` if the server is a replica or a former primary. If the cluster confirmed it as the primary at the beginning,
    ///   this also throws when the cluster cannot confirm that again within ``PitrWatch/giveUpTime``.
    func confirm() async throws(ToolError) {
        let deadline = Deadline(after: PitrWatch.giveUpTime, pollingEvery: .seconds(1))
        while true {
            let present: Role
            do throws(ToolError) { present = try await role() } catch {
                guard wasPrimary else { return }
                if error.isTemporary, await deadline.pause() { continue }
                throw ToolError(
                    error.code, "nothing was changed: it is not known whether \(target.name) is still the primary: \(error.message)",
                    hint: error.hint)
            }
            return try accept(present)
        }
    }

    private func accept(_ role: Role) throws(ToolError) {
        guard case .refused(let words) = role else { return }
        throw ToolError(.failure, "nothing was changed: \(target.name) is \(words)", hint: "name the primary with --into")
    }

    private func role() async throws(ToolError) -> Role {
        let status = try await client.call(API.status)
        if status.hasServers, case let answer = try await client.call(API.servers),
            let server = answer.servers.first(where: { $0.serverUUID == target.serverUUID })
        {
            guard server.name == answer.primary.server else { return .refused("the server \(server.name), which is not the primary now") }
            // The other nodes may have replaced it.
            guard status.hasLeader else {
                throw ToolError(.unreachable, "no node that answers has a leader", hint: "kingbus-ctl status shows which nodes are missing")
            }
            return .primary
        }
        guard !allowsUnregistered, let replica = status.replicas.first(where: { $0.serverUUID == target.serverUUID }) else {
            return .stranger
        }
        return .refused("the replica \(replica.shownName)")
    }
}
