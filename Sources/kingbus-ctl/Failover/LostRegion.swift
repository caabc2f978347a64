import ClusterAPI
import Common
import Job

/// `failover --region-lost`: chooses the node with the newest log in the server's region, and takes it through the steps of
/// `POST /v1/recovery`.
struct LostRegion {
    private typealias Found = (endpoint: String, answer: RecoveryAnswer)

    /// For how long a node may read the archive for its plan.
    private static let planningTime: Duration = .seconds(120)

    private let client: AdminClient
    private var request: RecoveryRequest
    private let node: Found
    /// Nil if the region has a quorum already.
    let plan: RecoveryPlan?
    /// Whether a node of the other region has responded.
    let reachesOtherRegion: Bool

    /// Asks all nodes, and changes nothing. Afterwards, the client asks only the chosen node.
    init(promoting server: String, force: Bool, _ client: AdminClient) async throws(ToolError) {
        self.client = client
        request = RecoveryRequest(to: server)
        request.force = force ? true : nil
        let results = await Self.askAll(request, client)
        let found = results.compactMap { try? $0.get() }
        // Two operators must choose the same node, also if the logs are equal.
        func rank(_ answer: RecoveryAnswer) -> (Int, UInt64, String) {
            ([.withoutQuorum, .voting, .recovered].firstIndex(of: answer.stage) ?? 0, answer.index, answer.node)
        }
        guard let node = found.filter({ $0.answer.stage != .otherRegion }).max(by: { rank($0.answer) < rank($1.answer) }) else {
            throw Self.failure(among: results, toReachRegionOf: server)
        }
        var plan = node.answer.plan
        // This host may reach nodes that the chosen one does not.
        let others = found.filter { $0.answer.stage == .otherRegion }.map(\.answer.node)
        if !others.isEmpty, plan?.signsOfLife.isEmpty == true {
            plan?.signsOfLife = ["this host reaches \(Wording.list(others)) in the other region"]
        }
        (self.node, self.plan, request.accepts) = (node, plan, plan?.warnings)
        reachesOtherRegion = !others.isEmpty
        client.use([node.endpoint])
        request.withoutArchive = plan?.archiveProblem == nil ? nil : true
    }

    private static func askAll(_ request: RecoveryRequest, _ client: AdminClient) async -> [Result<Found, ToolError>] {
        var request = request
        request.dryRun = true
        return await withTaskGroup(of: Result<Found, ToolError>.self) { [request] group in
            for endpoint in client.endpoints {
                group.addTask {
                    let deadline = Deadline(after: planningTime)
                    do throws(ToolError) {
                        repeat {
                            let answer = try await client.request(API.recover, request, to: endpoint).decoded()
                            if answer.stage != .planning { return .success((endpoint, answer)) }
                        } while await deadline.pause()
                        return .failure(ToolError(.timedOut, "\(endpoint) is still reading the archive", hint: "run the command again"))
                    } catch { return .failure(error) }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }

    private static func failure(among results: [Result<Found, ToolError>], toReachRegionOf server: String) -> ToolError {
        let errors = results.compactMap { if case .failure(let error) = $0 { error } else { nil } }
        return errors.first { $0.code != .unreachable }
            ?? ToolError(
                .unreachable, (["no node in the region of \(server) responds"] + errors.map(\.message).sorted()).joined(separator: "; "),
                hint: "start one, or specify it with --admin; if all are lost, see kingbus-ctl recover --help")
    }

    // MARK: - The question

    /// The error if the plan needs `--force`, and the command lacks it.
    ///
    /// `--yes` is given before the plan is known, so it cannot accept an unreadable archive. An answer to the question can: the archive is often
    /// lost with its region, and `--force` would also overrule a sign of life.
    ///
    /// - Parameter isConfirmed: whether the command has `--yes`.
    func refusal(of plan: RecoveryPlan, isConfirmed: Bool) -> ToolError? {
        guard request.force != true else { return nil }
        guard plan.signsOfLife.isEmpty else {
            let (message, hint) = plan.refusal(isRecovered: node.answer.stage == .recovered)
            return ToolError(.failure, message, hint: hint, apiCode: .regionRuns)
        }
        guard isConfirmed, let problem = plan.archiveProblem else { return nil }
        return ToolError(
            .failure, "nothing was changed: \(problem)",
            hint: "make the archive readable for \(node.answer.node); to continue without it, omit --yes and confirm, or add --force")
    }

    /// What the region has.
    func text(of plan: RecoveryPlan) -> String {
        var table = Table(["continues", "region \(plan.region), with node \(node.answer.node) and server \(request.to)"])
        let later = plan.serversGTIDSet.isEmpty ? "" : ", and later ones at a server"
        table.add(["newest commit", (plan.lastCommit ?? Wording.absent) + later])
        table.add(["last contact", plan.silentSeconds.map { "\(Wording.age($0)) ago" } ?? "none since the node's start"])
        let sets = [("from the archive", plan.archiveGTIDSet), ("from the servers", plan.serversGTIDSet)]
        for (label, set) in sets where !set.isEmpty { table.add([label, Wording.briefSet(set)]) }
        if !plan.abandonedGTIDSet.isEmpty {
            let place = "not known to be committed; saved in abandoned/ in the node's data directory"
            table.add(["discarded", "\(Wording.briefSet(plan.abandonedGTIDSet)) (\(place))"])
        }
        let warnings =
            plan.signsOfLife.map { "the cluster may still be running: \($0)" } + plan.warnings
            + [plan.archiveProblem].compactMap(\.self)
        return table.text + warnings.map { "warning: \($0)".onOneLine + "\n" }.joined()
    }

    // MARK: - The steps

    /// Takes the node through its steps.
    ///
    /// - Returns: true once the region has the votes; false if continuing would give up more than the plan has shown.
    func recover(until deadline: ContinuousClock.Instant, report: (String) -> Void) async throws(ToolError) -> Bool {
        if node.answer.stage == .withoutQuorum { report("\(node.answer.node) restarts as the only member of a new cluster") }
        var last: ToolError?
        repeat {
            do throws(ToolError) {
                if try await client.call(API.recover, request).stage == .voting { return true }
                last = nil
            } catch {
                if error.has(.changeInProgress), .now < deadline { return false }
                guard error.isTemporary || error.has(.notReady) else { throw error }
                last = error
            }
        } while await Deadline.pause(for: .milliseconds(150)) && .now < deadline
        throw ToolError(
            .timedOut, "\(node.answer.node) has not recovered yet" + (last.map { ": \($0.message)" } ?? ""),
            hint: "run the command again; it continues")
    }
}

extension FailoverCommand.Now {
    /// Lets the region of a server continue alone, and waits until that server accepts writes.
    func continueRegion(of server: String, _ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        var dialogue = connection.dialogue
        dialogue.isConfirmed = options.yes
        let timeout = options.timeout?.duration ?? .seconds(60)
        var begin: ContinuousClock.Instant?
        while true {
            let region = try await LostRegion(promoting: server, force: force, client)
            guard let plan = region.plan else {
                // A typo must not move the primary of a healthy cluster.
                if begin == nil, region.reachesOtherRegion, try await client.call(API.servers).primary.server != server {
                    throw ToolError(
                        .failure, "no region is lost: the region of \(server) has the votes, and the other one responds",
                        hint: "for a planned change, run kingbus-ctl switchover --to \(server)", apiCode: .regionRuns)
                }
                return try await promoteWithQuorum(client)
            }
            let text = region.text(of: plan)
            if options.dryRun { try print(result: plan) { text } } else { dialogue.show(text: text) }
            if let refusal = region.refusal(of: plan, isConfirmed: options.yes) { throw refusal }
            guard !options.dryRun else { return .success }
            _ = try dialogue.allows(
                "Gives up region \(plan.lostRegion), and makes \(server) the primary. The application loses all later commits of that region"
                    + (plan.archiveProblem == nil ? "" : ", even those in the archive")
            )
            if begin == nil || dialogue.asks { begin = .now }
            if try await region.recover(until: (begin ?? .now) + timeout, report: reportProgress) { break }
        }
        let deadline = (begin ?? .now) + timeout
        let primary = try await settledPrimary(client, until: deadline)
        // The newest server has not handed over by itself.
        guard primary.server == server else { return try await promoteWithQuorum(client) }
        try await FailoverProgress.waitForWrites(to: server, client, until: deadline, report: reportProgress)
        try printResult(server: server, epoch: primary.epoch, isChange: true, since: begin ?? .now)
        warn("all commits depend on one node until others have joined; kingbus-ctl status shows them")
        return .success
    }

    /// An ordinary change of the primary. `--force` was given for the region, so it must not cost the commits of a primary that responds.
    private func promoteWithQuorum(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let servers = try await client.call(API.servers)
        var ordinary = self
        ordinary.force = force && servers.servers.first { $0.name == servers.primary.server }?.reachedBy.isEmpty != false
        return try await ordinary.changePrimary(client)
    }

    /// Waits until no change of the primary is under way.
    private func settledPrimary(_ client: AdminClient, until deadline: ContinuousClock.Instant) async throws(ToolError) -> PrimaryAnswer {
        while true {
            let answer = try await client.call(API.servers)
            if answer.primary.step == .open, answer.moveTo == nil { return answer.primary }
            guard .now < deadline, await Deadline.pause(for: .milliseconds(50)) else {
                throw ToolError(
                    .timedOut, "no new primary has been promoted yet" + (answer.waitsFor.map { ": it waits for \($0)" } ?? ""),
                    hint: "the cluster keeps trying; kingbus-ctl servers list shows the progress")
            }
        }
    }
}
