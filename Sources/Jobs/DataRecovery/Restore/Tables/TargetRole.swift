import ClusterAPI
import Common
import Job

/// Asks the cluster whether the server of `--into` is one of its replicas. No other server would get the tables then.
///
/// `read_only` does not show that: after a failover, a playbook may have made the former primary writable again.
struct TargetRole {
    private enum Role: Equatable {
        case primary, stranger
        /// It is the registered primary for a node that has no leader. The other nodes may have replaced it.
        case unconfirmed
        /// With the words that complete "it is …".
        case refused(String)
    }

    /// At the beginning, the command waits this long for an election.
    private static let electionTime = Duration.seconds(10)

    private let target: CopyTarget
    private let client: AdminClient
    /// `--spare` has always accepted a writable replica that is not registered.
    private let allowsUnregistered: Bool
    /// Whether the user knows that it is the primary, so that no leader has to confirm that.
    private let isTrusted: Bool
    /// Whether the server was the registered primary at the beginning, so that the cluster may replace it.
    private var wasPrimary = false

    /// If no node answers, it only reports that, because `--spare` needs no cluster.
    ///
    /// - Throws: `failure` for a replica or a former primary; `unreachable` if no leader confirms the registered primary.
    init(of target: CopyTarget, _ client: AdminClient, for request: RestoreRequest) async throws(ToolError) {
        (self.target, self.client) = (target, client)
        (allowsUnregistered, isTrusted) = (request.backup == nil, request.claims.trusted.contains(.primary))
        let role = try await check(within: Self.electionTime)
        if role == nil || role == .unconfirmed {
            request.dialogue.report("cannot confirm with the cluster that \(target.name) is the primary")
        }
        wasPrimary = role == .primary
    }

    /// Asks again.
    ///
    /// - Throws: as the initializer. If the cluster confirmed the primary at the beginning, this also throws when no node answers within
    ///   ``PitrWatch/giveUpTime``.
    func confirm() async throws(ToolError) { try await check(within: PitrWatch.giveUpTime) }

    /// - Returns: nil if no node answers, and that is accepted.
    @discardableResult
    private func check(within time: Duration) async throws(ToolError) -> Role? {
        let deadline = Deadline(after: time, pollingEvery: .seconds(1))
        while true {
            let present: Role
            do throws(ToolError) { present = try await role() } catch {
                guard wasPrimary, !isTrusted else { return nil }
                if error.isTemporary, await deadline.pause() { continue }
                throw unknown(because: error)
            }
            switch present {
            case .refused(let words):
                throw ToolError(.failure, "nothing was changed: \(target.name) is \(words)", hint: "specify the primary with --into")
            case .unconfirmed where !isTrusted:
                if await deadline.pause() { continue }
                throw unknown(
                    because: ToolError(
                        .unreachable, "no reachable node has a leader", hint: "kingbus-ctl status shows which nodes are missing"))
            default: return present
            }
        }
    }

    private func unknown(because error: ToolError) -> ToolError {
        ToolError(
            error.code, "nothing was changed: cannot confirm that \(target.name) is still the primary: \(error.message)",
            hint: (error.hint.map { "\($0); " } ?? "") + "if you know that it is the primary, add --trust primary")
    }

    private func role() async throws(ToolError) -> Role {
        let status = try await client.call(API.status)
        let answer = try await client.call(API.servers)
        if let server = answer.servers.first(where: { $0.serverUUID == target.serverUUID }) {
            guard server.name == answer.primary.server else { return .refused("the server \(server.name), not the current primary") }
            return status.hasLeader ? .primary : .unconfirmed
        }
        guard !allowsUnregistered, let replica = status.replicas.first(where: { $0.serverUUID == target.serverUUID }) else {
            return .stranger
        }
        return .refused("the replica \(replica.shownName)")
    }
}
