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

    /// Asks all nodes. This changes nothing.
    init(promoting server: String, force: Bool, _ client: AdminClient) async throws(ToolError) {
        self.client = client
        request = RecoveryRequest(to: server)
        request.force = force ? true : nil
        let results = await Self.askAll(request, client)
        let found = results.compactMap { try? $0.get() }
        func rank(_ answer: RecoveryAnswer) -> (Int, UInt64) {
            ([.withoutQuorum, .voting, .recovered].firstIndex(of: answer.stage) ?? 0, answer.index)
        }
        guard let node = found.filter({ $0.answer.stage != .otherRegion }).max(by: { rank($0.answer) < rank($1.answer) }) else {
            throw Self.failure(among: results, toReachRegionOf: server)
        }
        var plan = node.answer.plan
        // This host may reach nodes that the chosen one does not.
        let others = found.filter { $0.answer.stage == .otherRegion }.map(\.answer.node)
        if !others.isEmpty, plan?.signsOfLife.isEmpty == true { plan?.signsOfLife = ["this host reaches \(Wording.list(others))"] }
        (self.node, self.plan) = (node, plan)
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
    var refusal: ToolError? {
        guard let plan, !plan.signsOfLife.isEmpty, request.force != true else { return nil }
        let (message, hint) = RecoveryPlan.refusal(ofLost: plan.lostRegion, signs: plan.signsOfLife)
        return ToolError(.failure, message, hint: hint, apiCode: .regionRuns)
    }

    /// What the region has.
    var text: String {
        guard let plan else { return "the region of \(request.to) has a quorum, so it needs no recovery\n" }
        var table = Table(["continues", "region \(plan.region), with node \(node.answer.node) and server \(request.to)"])
        table.add(["newest commit", plan.lastCommit ?? Wording.absent])
        table.add(["last contact", plan.silentSeconds.map { "\(Wording.age($0)) ago" } ?? "none since the node's start"])
        let sets = [("from the archive", plan.archiveGTIDSet), ("from the servers", plan.serversGTIDSet)]
        for (label, set) in sets where !set.isEmpty { table.add([label, Wording.briefSet(set)]) }
        if !plan.abandonedGTIDSet.isEmpty {
            let place = "not known to be committed; saved in abandoned/ in the node's data directory"
            table.add(["discarded", "\(Wording.briefSet(plan.abandonedGTIDSet)) (\(place))"])
        }
        let warnings =
            plan.signsOfLife.map { "region \(plan.lostRegion) may still be running: \($0)" } + plan.warnings
            + [plan.archiveProblem].compactMap(\.self)
        return table.text + warnings.map { "warning: \($0)".onOneLine + "\n" }.joined()
    }

    /// What the operator agrees to; nil if nothing is given up.
    var change: String? {
        plan.map { plan in
            "Gives up region \(plan.lostRegion), and makes \(request.to) the primary. All later commits that \(plan.lostRegion) has "
                + "confirmed are lost to the application"
        }
    }

    // MARK: - The steps

    /// Returns once the region has the votes. From then on, the client asks only the chosen node.
    func recover(until deadline: ContinuousClock.Instant, report: (String) -> Void) async throws(ToolError) {
        client.use([node.endpoint])
        var (stage, last): (RecoveryAnswer.Stage, ToolError?) = (node.answer.stage, nil)
        if stage == .withoutQuorum { report("\(node.answer.node) restarts as the only member of a new cluster") }
        while stage != .voting {
            do throws(ToolError) { (stage, last) = (try await client.call(API.recover, request).stage, nil) } catch {
                guard error.isTemporary || error.has(.notReady, .changeInProgress) else { throw error }
                last = error
            }
            guard stage != .voting else { return }
            guard .now < deadline, await Deadline.pause(for: .milliseconds(150)) else {
                throw ToolError(
                    .timedOut, "\(node.answer.node) has not recovered yet" + (last.map { ": \($0.message)" } ?? ""),
                    hint: "run the command again; it continues")
            }
        }
    }
}

extension FailoverCommand.Now {
    /// Lets the region of a server continue alone, and waits until that server accepts writes.
    func continueRegion(of server: String, _ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let region = try await LostRegion(promoting: server, force: force, client)
        var dialogue = connection.dialogue
        dialogue.isConfirmed = options.yes
        if options.dryRun {
            try print(result: ["plan": region.plan]) { region.text }
            if let refusal = region.refusal { throw refusal }
            return .success
        }
        if let change = region.change {
            dialogue.show(text: region.text)
            if let refusal = region.refusal { throw refusal }
            _ = try dialogue.allows(change)
        }
        let begin = ContinuousClock.now
        let deadline = begin + (options.timeout?.duration ?? .seconds(60))
        try await region.recover(until: deadline, report: reportProgress)
        let primary = try await settledPrimary(client, until: deadline)
        // The region had its quorum, or the newest server has not handed over by itself.
        guard primary.server == server else {
            var ordinary = self
            ordinary.force = false
            return try await ordinary.changePrimary(client)
        }
        try await FailoverProgress.waitForWrites(to: server, client, until: deadline, report: reportProgress)
        try printResult(server: server, epoch: primary.epoch, isChange: region.plan != nil, since: begin)
        return .success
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
