import Common
import LogFormat
import MySQLClient

/// Decides what the leader does next with the registered servers. It is a value without IO or a clock.
///
///     switch FailoverDecision(view).next {
///     case .change(let change): …        // one entry of the log
///     case .perform(let task, let on): … // at one server
///     case .wait, .idle: …
///     }
///
/// The first rule that applies gives the action. ``ClusterRules`` come first, and then ``StepRules``, which lead to the rules for each
/// ``ServerRecord/State``.
///
/// Everything that must survive a change of the leader is in ``FailoverSettings``. So a new leader gets the same answer, and repeats at most one
/// task at each server.
package struct FailoverDecision {
    enum Action: Hashable, Sendable {
        /// There is nothing to do.
        case idle
        /// The text completes "waiting for …".
        case wait(for: String)
        case change(Change)
        case perform(ServerTask, on: String)
    }

    let view: View
    /// Nil unless the caller asks which rules apply.
    let trace: RuleTrace?

    package init(_ view: View) { self.init(view, trace: nil) }

    init(_ view: View, trace: RuleTrace?) {
        self.view = view
        self.trace = trace
    }

    var next: Action { ClusterRules(decision: self).action ?? wanted }

    /// What ``next`` would be without maintenance of the cluster.
    var wanted: Action {
        guard let primary = view.settings.primary else { return .wait(for: "a registered server") }
        return StepRules(decision: self, primary: primary).action ?? .idle
    }

    /// The current facts of a server, unless another server responds at its address, or it is not Kingbus's to manage. Maintenance does not hide
    /// them: Kingbus must still see that a server accepts writes.
    func observed(_ name: String) -> ObservedServer? {
        view[name].facts.flatMap { view.settings[name]?.reasonToLeaveAlone($0) == nil ? $0 : nil }
    }

    /// The ``observed(_:)`` facts of a server that Kingbus may change or choose.
    package func changeable(_ name: String) -> ObservedServer? { view.isLeftAlone(name) ? nil : observed(name) }

    static let anyCandidate = "a server that can be promoted"

    /// Whether a primary is needed, and this node knows no server that can become it.
    var lacksCandidate: Bool {
        // A server that has not answered since its last task is no reason to look for another leader.
        guard view.servers.values.allSatisfy({ !$0.awaitsAnswer || $0.isBackingOff }) else { return false }
        guard view.settings.openPrimary != nil else { return view.settings.primary != nil && candidates(besides: []).isEmpty }
        return view.isPrimaryOverdue && reasonNotToReplace == nil && automaticCandidates.isEmpty
    }

    /// Nil unless an adoption is under way.
    var waitForAdopted: Action? {
        adopted.map { .wait(for: "\($0), which was promoted manually, or for an operator to specify another server") }
    }

    /// Nil if no task is under way for the server.
    func waitForTask(of name: String) -> Action? { view[name].task.map { .wait(for: "\(name) to \($0.goal)") } }

    // MARK: - The present primary

    func replace(because cause: PrimaryStep.Cause, hasCrashed: Bool = false) -> Action? {
        let isPossible =
            cause == .request
            ? obstacleToOpening(nil) == nil && !candidates(besides: primaryName).isEmpty
            : reasonNotToReplace == nil && !automaticCandidates.isEmpty
        return isPossible ? .change(.close(cause, lossRisk: view.lossRisk, answeredAt: view.answeredAt, hasCrashed: hasCrashed)) : nil
    }

    /// Why only a person may replace the primary; nil if Kingbus may do it. This does not depend on whether another server can take its place.
    package var reasonNotToReplace: String? {
        if !view.settings.isAutomatic { return "automatic failover is disabled" }
        if let maintenance = view.settings.maintenanceOfPrimary(at: view.now) { return "\(maintenance.subject) is in maintenance" }
        guard view.settings.mayChangeAutomatically(at: view.now) else {
            return "\(view.settings.policy.limitReached), so an operator must decide"
        }
        if let obstacle = obstacleToOpening(nil) { return "\(obstacle), so an operator must decide" }
        return reasonOfLoss
    }

    /// Why only `failover --force` may replace the primary while it does not answer; nil if no commit can be lost.
    package var reasonOfLoss: String? {
        view.lossRisk.map { "commits that it confirmed to clients could be lost (\($0)), so an operator must decide" }
    }

    /// The server of the present step, as a set.
    package var primaryName: Set<String> { Set([view.settings.primary?.server].compactMap(\.self)) }

    // MARK: - Only one server accepts writes

    /// The replicas that accept writes, and may be taken for the primary. Former primaries are not among them: their commits wait, and Kingbus
    /// closes them. Nor is a server with the priority 0 that still replicates, such as one for reports with tables of its own.
    func writableServers(besides excluded: Set<String>) -> [String] {
        view.settings.servers.filter { server in
            guard !excluded.contains(server.name), [.member, .held].contains(server.standing),
                let facts = observed(server.name) ?? view[server.name].unsettledFacts
            else { return false }
            return !facts.isReadOnly && (server.priority > 0 || !facts.isReplicating)
        }
        .map(\.name)
    }

    /// Whether clients may use a writable replica as their primary. Then it is not for Kingbus to end their writes.
    package func isPromotedByHand(_ name: String) -> Bool {
        guard let facts = observed(name), !facts.isReadOnly else { return false }
        return !facts.isReplicating || !facts.executed.subtracting(view.log).isSubset(of: view[name].evidence.harmless)
    }

    private func staysWritable(_ name: String) -> Bool { isPromotedByHand(name) || view.isLeftAlone(name) }

    /// The writable replicas that have commits which the cluster does not have.
    var serversWithClients: [String] { writableServers(besides: []).filter { observed($0)?.executed.isSubset(of: view.log) != true } }

    /// Why a server could not be opened after the primary is closed, as a clause; nil if nothing outside it prevents that. Every way to close a
    /// primary asks this first.
    ///
    /// - Parameter name: nil for any server.
    package func obstacleToOpening(_ name: String?) -> String? {
        writableServers(besides: primaryName).first { $0 != name && staysWritable($0) }.map { "\($0) is writable" }
    }

    /// What must happen before a server is opened; nil if no other one accepts writes.
    func closeOthers(besides name: String) -> Action? {
        // Going back only restores what was there seconds ago, unless clients have moved to the other server since.
        let isBack = name == wayBack && serversWithClients.allSatisfy { $0 == name }
        guard let other = writableServers(besides: [name]).first(where: { !isBack || !staysWritable($0) }) else { return nil }
        guard staysWritable(other) || view[other].isBackingOff else {
            return waitForTask(of: other) ?? .perform(.makeReadOnly, on: other)
        }
        return reconcileReplicas() ?? .wait(for: "\(other) to become read-only")
    }
}

extension FailoverPolicy {
    /// Why automatic failover pauses, as a clause.
    package var limitReached: String {
        maxPerHour == 1 ? "a primary was replaced within the last hour" : "the primary was replaced \(maxPerHour) times within an hour"
    }
}

extension FailoverDecision.Action {
    /// Completes "waiting for …" in the status; empty if there is nothing to wait for.
    var waitsFor: String {
        switch self {
        case .wait(let reason): reason
        case .idle, .change: ""
        case .perform(let task, let name): "\(name) to \(task.goal)"
        }
    }
}
