import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import MySQLClient
import NodeAdmin
import NodeFailover

/// The registered MySQL servers as one node sees them: from its own log, its own questions to the servers, and the members' reports.
package struct ServerOverview: Sendable {
    package var view: FailoverDecision.View
    var cluster: ClusterView
    /// The `server_uuid` with which the cluster serves replicas.
    var clusterUUID = ""
    /// Why a new login fails, by the server's name.
    var loginFailures: [String: ClientError] = [:]
    /// See ``ServerMonitor/withPrivilegedRoles``.
    var withPrivilegedRoles: Set<String> = []
    /// The server that was registered just now. Its facts are from before Kingbus changed its settings.
    package var added: String?
    var history = History()
    /// Whether Kingbus can give a server the nodes as its source.
    var hasServerLogin = false
    /// The readers of each server, apart from the nodes and the registered servers.
    var readers: [String: [DirectReader]] = [:]
    /// The transaction of which the log has only a part.
    var openRun: LogState.OpenRun?
    /// False after `upstream stop`.
    var isUpstreamStarted = true
    var tls = TLSSettings()

    package var settings: FailoverSettings { view.settings }
    package var decision: FailoverDecision { FailoverDecision(view) }

    package var answer: ServersAnswer {
        let waitsFor = cluster.failover.waitsFor
        let (successors, first, next) = (successors, firstChoice, next)
        let servers = settings.servers.map { server in
            var status = status(server)
            status.zone = server.zone.isEmpty ? nil : server.zone
            status.url = server.url
            status.replicationTLS = isPrimary(server) ? nil : view[server.name].facts?.channel?.tls.link.description
            status.isSuspect = server.mayLackRows(view[server.name].facts) ? true : nil
            status.isChosen = isChosen(server) ? true : nil
            status.isCandidate = successors.contains(server.name)
            status.choice =
                isPrimary(server)
                ? nil
                : lagChoice(of: server, first: first, next: next) ?? zoneChoice(of: server) ?? choice(of: server, next: successors.first)
            return status
        }
        var answer = ServersAnswer(
            servers: servers, primary: PrimaryAnswer(settings), automatic: settings.isAutomatic, waitsFor: waitsFor.isEmpty ? nil : waitsFor
        )
        answer.next = next
        (answer.failoverSeconds, answer.commitDelaySeconds) = (failoverSeconds, commitDelaySeconds)
        answer.paused = settings.isAutomatic && settings.openPrimary != nil ? decision.reasonNotToReplace : nil
        answer.settings = FailoverSettingsAnswer(settings.policy)
        answer.maintenance = settings.maintenanceStatuses(at: view.now)
        return answer
    }

    private func status(_ server: RegisteredServer) -> ServerStatus {
        let facts = view[server.name].facts
        let reachedBy = cluster.members(reaching: server.name)
        // The primary executes a transaction only after the log has it.
        let log = isPrimary(server) && facts?.isReadOnly == false && !view.isBarred ? GTIDSet() : view.log
        let role: ServerStatus.Role =
            server.standing != .member ? .left : reachedBy.isEmpty ? .gone : isPrimary(server) ? .primary : .replica
        let problems = problems(of: server)
        var status = ServerStatus(
            name: server.name, address: server.address, serverUUID: server.serverUUID, role: role,
            standing: ServerStatus.Standing(server.standing), priority: server.priority, version: facts?.version,
            readOnly: facts?.isReadOnly, lagSeconds: lagSeconds(of: server.name, behind: log),
            missingGTIDSet: facts.map { "\(log.subtracting($0.executed))" },
            surplusGTIDSet: facts.map { "\(surplus(of: server, $0))" }, reachedBy: reachedBy, problems: problems.map(\.text))
        status.problemCodes = problems.map(\.code.rawValue)
        return status
    }

    /// The log of a follower may be some milliseconds behind. But a primary whose commits wait has executed nothing that the cluster lacks.
    private func surplus(of server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        let surplus = server.errant(in: facts.executed, log: view.log)
        guard cluster.leader != cluster.own.name, cluster.upstream.state == .running, view.bypasses.isEmpty,
            server.standing == .member, let primary = settings.openPrimary, let seen = view[primary.name].facts, seen.waitsForACK,
            seen.weaknesses.isEmpty
        else { return surplus }
        return surplus.subtracting(surplus.committed(at: primary.serverUUID))
    }

    func isPrimary(_ server: RegisteredServer) -> Bool { settings.openPrimary?.name == server.name }

    /// Whether a change has chosen the server, and has not opened it yet.
    func isChosen(_ server: RegisteredServer) -> Bool { settings.primary?.server == server.name && settings.primary?.step == .chosen }

    /// The column of the table of requirements for a server.
    func role(of server: RegisteredServer) -> Requirement.Role { server.priority > 0 || isPrimary(server) ? .primary : .registered }

    private func lagSeconds(of name: String, behind log: GTIDSet) -> UInt64? {
        // The primary has no lag.
        guard name == settings.openPrimary?.name || !settings.isAhead(of: view.log, view.allFacts) else { return nil }
        return view[name].facts.flatMap { view[name].progress.lagSeconds(of: $0, behind: log) }
    }

    /// The alerts about a server with their hints, a failure that they do not name, and advice.
    private func problems(of server: RegisteredServer) -> [ServerProblem] {
        var problems = alerts(about: server).map(\.problem)
        if server.name != added, let failure = cluster.failover.problems[server.name],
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
        let advice = view[server.name].facts?.findings(for: role(of: server), .advice) ?? []
        return problems
            + advice.map {
                let sentences: [String] = ["advice: \($0.problem).", $0.meaning, $0.remedy.hint(at: server.name)]
                return ServerProblem(.advice, sentences.filter { !$0.isEmpty }.joined(separator: " "))
            }
    }

    // MARK: - A person's request for another primary

    /// The longest lag of the next primary in a planned change, in seconds, as Kingbus measures it. Writers have to wait for that
    /// long. `Seconds_Behind_Source` may be one higher.
    private static let maxLag: UInt64 = 1

    /// Checks whether a request can be met now.
    ///
    /// - Throws: 404 or 409 with the reason.
    package func check(_ request: FailoverRequest) throws(AdminError) {
        guard let primary = settings.primary else { throw .noServers }
        guard settings.openPrimary != nil || request.to != nil else {
            throw AdminError(
                .conflict, code: .changeInProgress, message: "a primary change is already in progress",
                hint: "kingbus-ctl servers list shows what it is waiting for. To promote a different server, specify it with --to.")
        }
        try checkBypass(request)
        if let name = settings.openPrimary?.name, request.force != true, view.isPrimarySilent, let risk = view.lossRisk {
            throw AdminError(
                .conflict, code: .lacksTransactions, message: "\(name) may have commits that no other server has: \(risk)",
                hint: "Start \(name) again. Or accept their loss with --force.")
        }
        if let rival = rival(of: request) {
            throw AdminError(
                .conflict, code: .changeInProgress, message: "a primary change to \(rival) is already in progress",
                hint: "kingbus-ctl history shows who requested it. Try again when it has finished.")
        }
        if settings.openPrimary != nil, request.force != true, !view.isPrimarySilent, decision.changeable(primary.server) == nil,
            view.maintenance(of: primary.server) == nil || view[primary.server].facts == nil,
            loginFailures[primary.server] != nil || view[primary.server].facts != nil
        {
            throw AdminError(
                .conflict, code: .serverRefuses, message: "Kingbus cannot make \(primary.server) read-only",
                hint: "kingbus-ctl servers list shows why. kingbus-ctl failover --force proceeds without making it read-only.")
        }
        try checkCandidates(for: request, after: primary)
    }

    private func checkCandidates(for request: FailoverRequest, after primary: PrimaryStep) throws(AdminError) {
        var wanted = settings.servers.filter { $0.name != primary.server }
        if let name = request.to {
            guard let server = settings[name] else { throw .unknownServer(name) }
            try checkReset(of: server, request)
            wanted = [server]
        }
        let reasons = wanted.compactMap { server in
            reason(not: server, isForced: request.force == true || settings.openPrimary == nil, isNamed: request.to != nil).map {
                "\(server.name): \($0)"
            }
        }
        guard reasons.count == wanted.count else { return }
        throw AdminError(
            .conflict, code: .noCandidate,
            message: wanted.isEmpty
                ? "no other server is registered"
                : "no server can take over from \(settings.openPrimary?.name ?? primary.former): "
                    + reasons.joined(separator: "; "),
            hint: wanted.isEmpty
                ? "Add one with kingbus-ctl servers add."
                : settings.openPrimary.map { "\($0.name) remains the primary." } ?? "The primary change in progress continues.")
    }

    private func checkReset(of server: RegisteredServer, _ request: FailoverRequest) throws(AdminError) {
        guard request.force != true, decision.needsReset(server), decision.reasonNotToChoose(server, isNamed: true) == nil else { return }
        throw AdminError(
            .conflict, code: .noCandidate,
            message: "\(server.name) has rolled-back transactions, and there is no primary to inject empty transactions for their GTIDs",
            hint: "If the primary does not return, run \(Self.resetCommand(for: server.name))")
    }

    private func checkBypass(_ request: FailoverRequest) throws(AdminError) {
        guard !view.bypasses.isEmpty, request.force != true else { return }
        if let old = settings.openPrimary.flatMap({ view[$0.name].facts }), view.hasBypassedCommits(of: old) { return }
        throw .bypassRunning
    }

    func reason(not server: RegisteredServer, isForced: Bool, isNamed: Bool) -> String? {
        let decision = decision
        if let reason = decision.reasonNotToChoose(server, isNamed: isForced && isNamed) { return reason }
        guard let primary = settings.openPrimary else { return nil }
        // If the primary is lost, its clients wait anyway.
        guard !isForced, view[primary.name].facts != nil else { return decision.obstacleToOpening(server.name) }
        if let reason = decision.reasonNotToSwitch(to: server) { return reason }
        guard !decision.canCatchUp(server.name) else { return nil }
        let record = view[server.name]
        // It reports no lag then, and writers would wait until the switchover is aborted. A target lag must prevent even the chance of that.
        if let facts = record.facts, facts.channel?.isApplying == false,
            settings.policy.targetLagSeconds != nil || !view.required.isSubset(of: facts.executed)
        {
            return "its applier is stopped"
        }
        // If the primary is ahead of the log, the lag is at least this.
        guard let facts = record.facts, let lag = record.progress.lagSeconds(of: facts, behind: view.log) else { return nil }
        // Seconds_Behind_Source is computed from whole seconds, and can be 2 on a replica that is less than one behind.
        return record.progress.behindSeconds > Self.maxLag || lag > Self.maxLag + 1 ? "it is \(lag) s behind" : nil
    }

    /// The server to which another request leads, if that goes on without a fault. Naming another one would have no effect then.
    private func rival(of request: FailoverRequest) -> String? {
        guard let primary = settings.primary else { return nil }
        if primary.step == .leaving { return request.force == true ? nil : primary.target.isEmpty ? "the best candidate" : primary.target }
        guard primary.step == .chosen, let name = request.to, name != primary.server, !decision.isPromotedByHand(name),
            cluster.failover.problems[primary.server] == nil, let chosen = settings[primary.server],
            decision.reasonNotToChoose(chosen) == nil,
            view[chosen.name].facts.map({ view.required.isSubset(of: $0.executed) }) == true
        else { return nil }
        return chosen.name
    }
}

extension ServerStatus.Standing {
    fileprivate init(_ standing: RegisteredServer.Standing) {
        switch standing {
        case .member: self = .member
        case .left: self = .left
        case .fenced: self = .fenced
        case .undoing: self = .undoing
        case .undone: self = .undone
        case .held: self = .held
        }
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
