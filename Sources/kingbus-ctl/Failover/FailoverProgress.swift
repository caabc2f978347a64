import ClusterAPI
import Common
import LogFormat

/// The progress of a requested change of the primary, according to the answers of the nodes.
struct FailoverProgress {
    enum Outcome: Hashable {
        case waiting(for: String)
        case done(String, epoch: UInt64)
        /// The former primary remains.
        case aborted(primary: String, problems: [String])
    }

    /// A node may not know of the request yet. If the primary is still the same after this time, the change was aborted.
    private static let startTimeout = Duration.seconds(3)

    /// A usual change is over within this time, and needs no report of its steps.
    private static let quietTime: Duration = .seconds(3)

    /// The epoch of the primary that is to be left.
    let epoch: UInt64
    let beganAt: ContinuousClock.Instant
    private var hasBegun = false
    /// What the change last waited for.
    private var waitedFor: String?
    /// The last ``waitedFor`` that was reported to the user.
    private var reported: String?
    /// Whether the leader has given the change up.
    private(set) var isAborted: Bool = false
    /// Whether the change has begun with a move of the votes to the other region.
    private(set) var hasMoved: Bool = false

    private var reason: String { waitedFor.map { "it waited for \($0)" } ?? "the former primary is still in use" }

    init(epoch: UInt64, beganAt: ContinuousClock.Instant) {
        self.epoch = epoch
        self.beganAt = beganAt
    }

    mutating func take(_ answer: ServersAnswer, at now: ContinuousClock.Instant) -> Outcome {
        let primary = answer.primary
        if primary.epoch > epoch, primary.step == .open, let name = primary.server { return .done(name, epoch: primary.epoch) }
        if let target = answer.moveTo {
            (hasBegun, hasMoved, waitedFor) = (true, true, "the move to the region of \(target)")
            return .waiting(for: reason)
        }
        if primary.epoch <= epoch, primary.step == .open {
            guard hasBegun || now - beganAt > Self.startTimeout else { return .waiting(for: reason) }
            let problems = answer.servers.first { $0.name == primary.server }?.codedProblems ?? []
            // The server's last answer may be from before it was opened again.
            let causes = problems.filter { $0.code != .advice && $0.code != .primaryReadOnly }.map(\.text)
            isAborted = true
            return .aborted(primary: primary.server ?? "the former primary", problems: causes)
        }
        hasBegun = true
        // After each task, the leader waits a moment for the old primary's answer. That must not replace the real reason.
        let isMoment = primary.step == .leaving && answer.waitsFor == primary.server && waitedFor != nil
        if let waitsFor = answer.waitsFor, !isMoment { waitedFor = waitsFor }
        return .waiting(for: reason)
    }

    /// What a slow change waits for; nil if the user knows that already.
    mutating func news(at now: ContinuousClock.Instant) -> String? {
        guard now - beganAt >= Self.quietTime, let waitedFor, exchange(&reported, with: waitedFor) != waitedFor else { return nil }
        return "waiting for \(waitedFor)"
    }

    /// The error for ``Outcome/aborted(primary:problems:)``.
    ///
    /// - Parameter history: the last events. Only the leader knows the cause: what the change last waited for may be the abort itself.
    func abortError(primary: String, problems: [String], history: [HistoryEventAnswer]) -> ToolError {
        let steps = [HistoryEvent.Kind.leaving, .cancelled].map(\.rawValue)
        let last = history.last { $0.epoch == epoch && steps.contains($0.kind.rawValue) }
        let cause = last?.kind.rawValue == HistoryEvent.Kind.cancelled.rawValue ? last?.message : nil
        // The history that the client could read may lack the event.
        let fallback = "the switchover was aborted" + (waitedFor.map { "; it last waited for \($0)" } ?? "")
        return ToolError(
            .failure, "\(primary) is still the primary: " + ([cause ?? fallback] + problems).joined(separator: "; "),
            hint: "kingbus-ctl history shows each step")
    }
}

extension FailoverProgress {
    private static let pollInterval = Duration.milliseconds(50)

    /// The error if the change has not done what the user asked for; nil if it has.
    ///
    /// - Parameters:
    ///   - wanted: the server that the user has named.
    ///   - former: the primary that was to be left.
    static func failure(primary: String, wanted: String?, former: String?) -> ToolError? {
        guard primary != wanted else { return nil }
        let hint = "kingbus-ctl history shows why"
        if primary == former { return ToolError(.failure, "the primary change was aborted: \(primary) is still the primary", hint: hint) }
        return wanted.map { ToolError(.failure, "\(primary) is the primary instead of \($0)", hint: hint, apiCode: .otherPrimary) }
    }

    /// - Parameter endpoint: the node that has accepted the request. Others may not know of it yet.
    mutating func waitForPrimary(
        _ client: AdminClient, _ endpoint: String, until deadline: ContinuousClock.Instant, report: (String) -> Void
    ) async throws(ToolError) -> (name: String, epoch: UInt64) {
        while true {
            let answer = try await Self.ask(client, endpoint)
            switch take(try answer.decoded(), at: .now) {
            case .done(let name, let epoch): return (name, epoch)
            case .aborted(let name, let problems):
                let history = try? await client.request(API.history(limit: 20), from: answer.endpoint, within: .seconds(2)).decoded()
                throw abortError(primary: name, problems: problems, history: history?.events ?? [])
            case .waiting(let reason):
                if let line = news(at: .now) { report(line) }
                guard .now < deadline else {
                    throw ToolError(
                        .timedOut, "no new primary has been promoted yet: \(reason)",
                        hint: "the cluster keeps trying; kingbus-ctl servers list shows the progress")
                }
            }
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    private static func ask(_ client: AdminClient, _ endpoint: String) async throws(ToolError) -> AdminClient.Reply<ServersAnswer> {
        do throws(ToolError) {
            // The node may have gone silent, or be cut off.
            let answer = try await client.request(API.servers, from: endpoint, within: .seconds(client.endpoints.count > 1 ? 2 : 10))
            if answer.hasLeader { return answer }
        } catch { guard error.isTemporary else { throw error } }
        return try await client.request(API.servers)
    }

    /// Waits until one node reports that the server accepts writes. All nodes are asked, because each checks the server at other times.
    ///
    /// - Parameter isNew: false if the server was the primary before. No change is then under way that could bring it back.
    static func waitForWrites(
        to name: String, isNew: Bool = true, _ client: AdminClient, until deadline: ContinuousClock.Instant, report: (String) -> Void
    ) async throws(ToolError) {
        var reportTime: ContinuousClock.Instant? = .now + quietTime
        while true {
            for endpoint in client.endpoints {
                if (try? await client.request(API.primaryCheck(name), from: endpoint, within: .seconds(1))) != nil { return }
            }
            guard .now < deadline else { break }
            if let time = reportTime, .now >= time {
                reportTime = nil
                if !isNew, let servers = try? await client.call(API.servers).servers, isUnreached(name, among: servers) {
                    var error = notWritable(name, among: servers)
                    error.code = .failure
                    throw error
                }
                report("waiting for \(name) to accept writes")
            }
            try? await Task.sleep(for: Self.pollInterval)
        }
        for endpoint in client.endpoints {
            guard let answer = try? await client.request(API.servers, from: endpoint, within: .seconds(1)).decoded() else { continue }
            throw notWritable(name, among: answer.servers)
        }
        throw notWritable(name, among: nil)
    }

    private static func isUnreached(_ name: String, among servers: [ServerStatus]) -> Bool {
        servers.first { $0.name == name }?.reachedBy.isEmpty == true
    }

    /// - Parameter servers: nil if no node has listed them.
    static func notWritable(_ name: String, among servers: [ServerStatus]?) -> ToolError {
        guard isUnreached(name, among: servers ?? []) else {
            return ToolError(
                .timedOut, "\(name) is the primary, but does not accept writes yet", hint: "kingbus-ctl servers list shows its problems")
        }
        return ToolError(
            .timedOut, "\(name) is the primary, but no node can reach it", hint: "to replace it, run kingbus-ctl failover without --to")
    }
}
