import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeFailover

/// The registered MySQL servers as one node sees them, from its own log, its own polls and the other members' reports. ``ClusterObserver``
/// builds a new value for each request of the admin API, on any node. The value changes nothing: it provides the output of `kingbus-ctl
/// servers list`, the alerts about the servers, and the checks of a switchover or failover request.
package struct ServerOverview: Sendable {
    /// The input of the failover rules: the settings, the cluster log's GTIDs, and each server's last response (its `facts`).
    package var view: FailoverDecision.View
    var cluster: ClusterView
    /// The `server_uuid` with which the cluster serves replicas.
    var clusterUUID = ""
    /// Why a new login fails, by the server's name.
    var loginFailures: [String: ClientError] = [:]
    /// The servers at which the Kingbus account has some privileges only through a role.
    var withPrivilegedRoles: Set<String> = []
    /// The server that the running `servers add` has registered. Its last poll is older than that, so its settings raise no alert.
    package var justRegistered: String?
    var history = History()
    /// Whether Kingbus has a login with which it can make a server replicate from the nodes.
    var hasServerLogin = false
    /// The binlog clients of each server, apart from the nodes and the registered servers.
    var readers: [String: [DirectReader]] = [:]
    /// The transaction that the cluster log has stored only in part.
    var openRun: LogState.OpenRun?
    /// False after `upstream stop`.
    var isUpstreamStarted = true
    var tls = TLSSettings()

    package var settings: FailoverSettings { view.settings }
    package var decision: FailoverDecision { FailoverDecision(view) }

    /// The body of `GET /v1/servers`.
    package var answer: ServersAnswer {
        let successors = successors
        var answer = ServersAnswer(
            servers: settings.servers.map { status($0, isCandidate: successors.contains($0.name)) }, primary: PrimaryAnswer(settings),
            automatic: settings.isAutomatic, waitsFor: cluster.failover.waitsFor.nonEmpty)
        answer.next = nextPrimary
        answer.moveTo = settings.regions.move?.server
        answer.failoverSeconds = failoverSeconds
        answer.commitDelaySeconds = commitDelaySeconds
        answer.paused = settings.isAutomatic && settings.openPrimary != nil ? decision.reasonNotToReplace : nil
        answer.settings = FailoverSettingsAnswer(settings.policy)
        answer.maintenance = settings.maintenanceStatuses(at: view.now)
        answer.compareRows = settings.rows.policy == RowRecord.Policy() ? nil : RowSettings(settings.rows.policy)
        return answer
    }

    private func status(_ server: RegisteredServer, isCandidate: Bool) -> ServerStatus {
        let facts = view[server.name].facts
        let reachedBy = cluster.members(reaching: server.name)
        // A writable primary commits a transaction only after the cluster log has it. It would seem to lag, so it is compared with nothing.
        let log = isPrimary(server) && facts?.isReadOnly == false && !view.isBarred ? GTIDSet() : view.log
        let role: ServerStatus.Role =
            server.standing != .member ? .left : reachedBy.isEmpty ? .gone : isPrimary(server) ? .primary : .replica
        let standing: ServerStatus.Standing =
            switch server.standing {
            case .member: .member
            case .left: .left
            case .fenced: .fenced
            case .undoing: .undoing
            case .undone: .undone
            case .held: .held
            }
        let problems = problems(of: server)
        var status = ServerStatus(
            name: server.name, address: server.address, serverUUID: server.serverUUID, role: role,
            standing: standing, priority: server.priority, version: facts?.version,
            readOnly: facts?.isReadOnly, lagSeconds: lagSeconds(of: server.name, behind: log),
            missingGTIDSet: facts.map { "\(log.subtracting($0.executed))" },
            surplusGTIDSet: facts.map { "\(errantGTIDs(of: server, $0))" }, reachedBy: reachedBy, problems: problems.map(\.text))
        status.problemCodes = problems.map(\.code.rawValue)
        status.zone = server.zone.nonEmpty
        status.url = server.url
        status.issuer = server.issuer?.text
        status.replicationTLS = isPrimary(server) ? nil : facts?.channel?.tls.link.description
        status.isSuspect = server.mayLackRows(facts) ? true : nil
        if case let result = settings.rows[server.serverUUID], result.isMarked { status.rowFindings = result.findings }
        status.isChosen = isChosen(server) ? true : nil
        status.rows = settings.servers.count > 1 || settings.rows[server.serverUUID].isMarked ? rows(of: server) : nil
        status.isCandidate = isCandidate
        status.choice = isPrimary(server) ? nil : listedReason(for: server)
        return status
    }

    /// The transactions that a server has, but the cluster log does not. A follower's log may lag by some milliseconds, so the primary's
    /// newest transactions would look errant there. A follower leaves them out if the primary's commits wait for the cluster's ACK, because
    /// the leader's log then has all of them.
    private func errantGTIDs(of server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        let errant = server.errant(in: facts.executed, log: view.log)
        guard cluster.leader != cluster.own.name, server.standing == .member, let primary = settings.openPrimary else { return errant }
        let waitsForCluster = view[primary.name].facts.map { $0.waitsForACK && $0.weaknesses.isEmpty } == true
        guard waitsForCluster, cluster.upstream.state == .running, view.bypasses.isEmpty else { return errant }
        return errant.subtracting(errant.committed(at: primary.serverUUID))
    }

    func isPrimary(_ server: RegisteredServer) -> Bool { settings.openPrimary?.name == server.name }

    /// Whether a failover or switchover has chosen the server, and has not promoted it yet.
    func isChosen(_ server: RegisteredServer) -> Bool { settings.primary?.server == server.name && settings.primary?.step == .chosen }

    /// The role whose requirements a server must meet. A server that can be promoted needs the settings of a primary.
    func role(of server: RegisteredServer) -> Requirement.Role { server.priority > 0 || isPrimary(server) ? .primary : .registered }

    private func lagSeconds(of name: String, behind log: GTIDSet) -> UInt64? {
        // Lag is measured against the cluster log. If the primary is ahead of the log, as in a bypass, the lag of the replicas is unknown.
        guard name == settings.openPrimary?.name || !settings.mayClientsBeAhead(of: view.log, view.allFacts) else { return nil }
        return view[name].facts.flatMap { view[name].progress.lagSeconds(of: $0, behind: log) }
    }

    /// What `servers list` shows under a server: its alerts, the last failed task unless an alert already has it, and advice.
    private func problems(of server: RegisteredServer) -> [ServerProblem] {
        var problems = alerts(about: server).map(\.problem)
        if server.name != justRegistered, let failure = cluster.failover.problems[server.name],
            !problems.contains(where: { $0.text.contains(failure) })
        {
            problems.append(ServerProblem(.taskFailed, failure))
        }
        if isPrimary(server), withPrivilegedRoles.contains(server.name) {
            problems.append(
                ServerProblem(
                    .advice,
                    "advice: the Kingbus account has some privileges only through a role. If commits block while accounts are being "
                        + "changed, Kingbus may fail over. Grant the role's privileges directly to the account, and then restart the "
                        + "nodes one at a time."))
        }
        for advice in view[server.name].facts.map({ self.advice(in: $0, for: role(of: server)) }) ?? [] {
            let sentences: [String] = ["advice: \(advice.problem).", advice.meaning, advice.remedy.hint(at: server.name)]
            problems.append(ServerProblem(.advice, sentences.filter { !$0.isEmpty }.joined(separator: " ")))
        }
        return problems
    }
}

extension PrimaryAnswer {
    package init(_ settings: FailoverSettings) {
        let server = settings.openPrimary
        let step: Step =
            switch settings.primary?.step {
            case .open?: .open
            case .leaving?: .leaving
            case .closed?: .closed
            case .chosen?: .chosen
            case nil: .none
            }
        self.init(server: server?.name, address: server?.address, epoch: settings.epoch, step: step)
    }
}
