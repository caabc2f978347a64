import Common
import DataRecovery
import LogFormat
import LogStore
import Logging
import NIOPosix
import NodeBase
import NodeConsensus
import NodePeers

/// Carries out `--force-new-cluster`: after the loss of most members, this node continues as the only member of a new cluster.
///
/// This happens at most once for each data directory, because the option may stay in the options of a service. `kingbus-ctl recover` does it as
/// often as necessary.
struct ForcedCluster: Sendable {
    let configuration: NodeConfiguration
    let logger: Logger

    /// - Parameter log: the node's log, which is not started.
    /// - Returns: whether the log was changed. It is stopped then, and must be opened again.
    /// - Throws: ``NodeError`` if the log is empty, the cluster has a majority, a member refuses this data directory, the archive
    ///   cannot be read, or the log cannot be written.
    func carryOut(on log: Log) async throws -> Bool {
        let recovered = log.recovered
        guard let state = recovered.state else {
            // If the node joined a cluster now, the option would stay in force. At a later start at which no other member answers, the node would
            // leave that cluster.
            throw NodeError(
                "--force-new-cluster is refused: the data directory \(log.directory) has no cluster log. Start the node without the option",
                exitCode: 64)
        }
        guard recovered.formerMembers.isEmpty else {
            logger.notice(
                """
                --force-new-cluster is ignored: it was already applied, and the option can be removed. To force a new cluster again, run: \
                kingbus-ctl recover --force-new-cluster \(ShellText.word(log.directory))
                """
            )
            return false
        }
        let others = state.membership.members.filter { memberID($0) != memberID(recovered.identity) }
        let running = try await running(others, log, state.clusterID)
        guard !Self.hasMajority(running, of: state.membership, with: recovered.identity) else {
            throw NodeError(
                "--force-new-cluster is refused: the cluster has a quorum, because \(running.map(\.name).joined(separator: " and ")) can "
                    + "be reached. Start the node without the option. If this is a copy of a member's data for another cluster, first run: "
                    + "kingbus-ctl recover --force-new-cluster \(ShellText.word(log.directory))",
                exitCode: 64)
        }
        var request = RecoverRequest(directory: log.directory)
        request.secretFile = configuration.secretFile
        do throws(NodeError) { try await recover(log, by: request) } catch { throw NodeError("--force-new-cluster failed: \(error)") }
        return true
    }

    /// Stops the log, and makes its node the only member of a new cluster.
    func recover(_ log: Log, by request: RecoverRequest) async throws(NodeError) {
        log.stop()
        let others = log.recovered.state?.membership.members.filter { memberID($0) != memberID(log.recovered.identity) } ?? []
        let plan: RecoverPlan
        do {
            plan = try await NIOThreadPool.singleton.runIfActive {
                let plan = try RecoverPlan(request)
                try plan.carryOut()
                return plan
            }
        } catch { throw NodeError("\(error)") }
        logger.warning(
            "this node continues as the only member of a new cluster. Transactions that only the former members have stored are missing, unless the upstream still has them",
            metadata: [
                "former_members": "\(others.map(\.name).joined(separator: ","))", "last_entry": "\(plan.state.index)",
                "term": "\(plan.state.term)",
                "executed": "\(plan.state.executed)", "from_archive": "\(plan.taken)", "abandoned": "\(plan.givenUp)",
            ])
        if plan.state.settings.archive != nil, plan.state.settings.failover.servers.isEmpty {
            logger.warning("the archive is paused until you run kingbus-ctl archive resume")
        }
    }

    /// Whether the running voters and this node can continue the cluster.
    ///
    /// - Parameter running: members other than this node.
    static func hasMajority(_ running: [LogFormat.Member], of membership: Membership, with identity: MemberIdentity) -> Bool {
        let voters = membership.members.filter { $0.role != .learner }
        let count = voters.count { voter in memberID(voter) == memberID(identity) || running.contains { $0.isSame(as: voter) } }
        return !running.isEmpty && 2 * count > voters.count
    }

    /// The members that answer, and belong to the same cluster as this node's log.
    ///
    /// - Throws: ``NodeError`` if one of them remembers a newer state of this data directory, or has begun a new cluster itself. A second new
    ///   cluster beside that one would store other transactions, and could choose another primary.
    private func running(_ members: [LogFormat.Member], _ log: Log, _ clusterID: SourceID) async throws -> [LogFormat.Member] {
        guard !members.isEmpty else { return [] }
        let peers = Peers(
            listen: configuration.peerListen, tls: try configuration.peerTLS.map { try PeerTLS($0) },
            local: Peers.Local(configuration, log.recovered.identity, clusterID, PeerRun(log)), catalog: log.catalog,
            spoolDirectory: log.spoolDirectory, group: MultiThreadedEventLoopGroup.singleton, logger: logger, takesPart: false)
        let (running, refusal) = await withTaskGroup(of: (member: LogFormat.Member, refusal: PeerError?)?.self) { group in
            for member in members {
                guard let address = HostPort(parsing: member.peerAddress) else { continue }
                group.addTask {
                    do { _ = try await peers.probe(address, expecting: (member.name, member.incarnation)) } catch {
                        // This node refuses members of an old release, but they may have a quorum of their own.
                        guard let refusal = error as? PeerError, [.olderCopy, .oldRelease].contains(refusal.code) else { return nil }
                        return (member, refusal.code == .olderCopy ? refusal : nil)
                    }
                    return (member, nil)
                }
            }
            var found: [LogFormat.Member] = []
            var refusal: PeerError?
            for await answer in group {
                if let answer { found.append(answer.member) }
                refusal = refusal ?? answer?.refusal
            }
            return (found, refusal)
        }
        await peers.close()
        if let refusal { throw NodeError("--force-new-cluster is refused: \(refusal.message)", exitCode: 65) }
        return members.filter(running.contains)
    }
}
