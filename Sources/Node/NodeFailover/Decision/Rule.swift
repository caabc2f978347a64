import LogFormat
import MySQLClient

/// One named rule of the failover decision.
struct Rule<Subject>: Sendable {
    /// What the leader does, for the node's log and the tests.
    let name: String
    /// Nil if the rule does not apply. ``FailoverDecision/Action/idle`` ends the rule's list without an action.
    let action: @Sendable (Subject) -> FailoverDecision.Action?

    init(_ name: String, _ action: @escaping @Sendable (Subject) -> FailoverDecision.Action?) {
        self.name = name
        self.action = action
    }
}

/// The rules for one situation, in the order of their priority. Each rule can assume that no earlier one applies.
protocol RuleList {
    typealias Action = FailoverDecision.Action

    static var rules: [Rule<Self>] { get }
    var decision: FailoverDecision { get }
}

extension RuleList {
    var view: FailoverDecision.View { decision.view }

    /// The action of the first rule that applies; nil if there is nothing to do.
    var action: Action? {
        for rule in Self.rules {
            guard let action = rule.action(self) else { continue }
            decision.trace?.applied.append((rule.name, action))
            return action == .idle ? nil : action
        }
        return nil
    }
}

/// The rules for one server that responds.
protocol ServerRuleList: RuleList {
    var server: RegisteredServer { get }
    var facts: ObservedServer { get }
}

extension ServerRuleList {
    var name: String { server.name }
    var record: ServerRecord { view[name] }

    func perform(_ task: ServerTask) -> Action { .perform(task, on: name) }

    func holdForCopy(_ problem: String) -> Action { decision.holdForCopy(server, facts, problem) }
}

/// The rules that have applied in a decision. A rule that leads to another list comes after that list's rule.
final class RuleTrace {
    fileprivate(set) var applied: [(rule: String, action: FailoverDecision.Action)] = []

    /// The names of the rules that have given this action, the most specific one first.
    func rules(of action: FailoverDecision.Action) -> [String] { applied.filter { $0.action == action }.map(\.rule) }
}
