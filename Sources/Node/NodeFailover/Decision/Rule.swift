import LogFormat
import MySQLClient

/// One named rule of the ``FailoverDecision``. The subject is the ``RuleList`` that the rule belongs to.
struct Rule<Subject>: Sendable {
    /// What the leader does, for the node's log and the tests.
    let name: String
    /// The action, or nil if the rule does not apply; see ``RuleList``.
    let action: @Sendable (Subject) -> FailoverDecision.Action?

    init(_ name: String, _ action: @escaping @Sendable (Subject) -> FailoverDecision.Action?) {
        self.name = name
        self.action = action
    }
}

/// The rules for one situation, in the order of their priority. The first rule that does not return nil decides, so each rule can assume
/// that no earlier rule of its list applies. A rule returns one of four things:
/// - `nil`: the rule does not apply, and the next rule is tried.
/// - `.idle`: the rule applies, and the later rules of this list must not run. The list's ``action`` is then nil, so the calling list
///   continues with its own next rule. For example, a server that backs off after a failed task gets no new task, but other servers do.
/// - `.wait`: the whole decision ends without a step, and the status shows what the leader waits for.
/// - `.change` or `.perform`: the whole decision ends with this step.
///
/// A rule can call another list by returning that list's ``action``. With `action ?? .idle`, it ends its own list in any case.
protocol RuleList {
    typealias Action = FailoverDecision.Action

    static var rules: [Rule<Self>] { get }
    var decision: FailoverDecision { get }
}

extension RuleList {
    var view: FailoverDecision.View { decision.view }

    /// The action of the first rule that applies; nil if no rule applies, or if that rule returns `.idle`.
    var action: Action? {
        for rule in Self.rules {
            guard let action = rule.action(self) else { continue }
            decision.trace?.applied.append((rule.name, action))
            return action == .idle ? nil : action
        }
        return nil
    }
}

/// The rules for one server that responds to polls. The ``facts`` are its last response.
protocol ServerRuleList: RuleList {
    var server: RegisteredServer { get }
    var facts: ObservedServer { get }
}

extension ServerRuleList {
    var name: String { server.name }
    var record: ServerRecord { view[name] }

    func perform(_ task: ServerTask) -> Action { .perform(task, on: name) }

    func holdForReclone(_ problem: String) -> Action { decision.holdForReclone(server, facts, problem) }
}

/// Records which rules have applied in one decision, for the debug log and the tests. A rule of an inner list precedes its caller.
final class RuleTrace {
    fileprivate(set) var applied: [(rule: String, action: FailoverDecision.Action)] = []

    /// The names of the rules that have given this action, the most specific one first.
    func rules(of action: FailoverDecision.Action) -> [String] { applied.filter { $0.action == action }.map(\.rule) }
}
