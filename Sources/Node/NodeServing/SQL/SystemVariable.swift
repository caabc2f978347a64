import Common
import LogFormat
import MySQLWire

/// One `@@variable`: where it exists, its value, and whether a session may set it.
struct SystemVariable: Sendable {
    enum Scope: Hashable, Sendable { case global, session, both }

    enum Kind: Hashable, Sendable {
        /// 1 or 0 in SELECT, ON or OFF in SHOW.
        case boolean
        case integer
        case text
    }

    let name: String
    let scope: Scope
    let kind: Kind
    /// Whether a session may set it. Mostly this has no other effect.
    var isSettable = false
    /// The first MySQL version that has it, as 80026 for 8.0.26, and the first that no longer has it. MariaDB counts as 5.7.
    var since = 0
    var until = Int.max
    /// Whether it is a setting of the upstream. It does not exist here until the upstream has reported it.
    var isUpstreams = false
    /// Whether clients compare it with another server's; see ``SQLFacts/isCaughtUp``.
    var isCompared = false
    /// The server's value.
    let value: @Sendable (SQLFacts) -> SQLValue

    func exists(in facts: SQLFacts) -> Bool {
        if isUpstreams { return facts.upstream[name] != nil }
        let version = facts.version
        let number = version.isMariaDB ? 50799 : version.number
        return since <= number && number < until
    }

    /// As SHOW VARIABLES prints it.
    func shown(_ value: SQLValue) -> SQLValue {
        guard kind == .boolean, let truth = value.truth else { return .text(value.text ?? "") }
        return .text(truth ? "ON" : "OFF")
    }
}

extension SystemVariable {
    static func boolean(
        _ name: String, _ scope: Scope, since: Int = 0, until: Int = .max, _ value: @escaping @Sendable (SQLFacts) -> Bool
    ) -> SystemVariable {
        SystemVariable(name: name, scope: scope, kind: .boolean, since: since, until: until) { SQLValue(value($0)) }
    }

    static func integer(
        _ name: String, _ scope: Scope, since: Int = 0, until: Int = .max, _ value: @escaping @Sendable (SQLFacts) -> UInt64
    ) -> SystemVariable {
        SystemVariable(name: name, scope: scope, kind: .integer, since: since, until: until) { SQLValue(value($0)) }
    }

    static func text(
        _ name: String, _ scope: Scope, since: Int = 0, until: Int = .max, _ value: @escaping @Sendable (SQLFacts) -> String?
    ) -> SystemVariable {
        SystemVariable(name: name, scope: scope, kind: .text, since: since, until: until) { value($0).map(SQLValue.text) ?? .null }
    }

    /// A setting of the upstream by which tools decide whether they can rely on its events. A made-up value would let them lose changes.
    static func upstream(_ name: String, _ scope: Scope, _ kind: Kind = .text) -> SystemVariable {
        var variable = SystemVariable(name: name, scope: scope, kind: kind) { facts in
            guard let text = facts.upstream[name] else { return .null }
            switch kind {
            case .boolean: return SQLValue(text.uppercased() == "ON")
            case .integer: return UInt64(text).map { SQLValue($0) } ?? .text(text)
            case .text: return .text(text)
            }
        }
        variable.isUpstreams = true
        return variable
    }

    var settable: SystemVariable {
        var copy = self
        copy.isSettable = true
        return copy
    }

    var compared: SystemVariable {
        var copy = self
        copy.isCompared = true
        return copy
    }
}

extension SystemVariable {
    /// All variables, by name.
    static let table: [String: SystemVariable] = Dictionary(
        uniqueKeysWithValues: (replicationVariables + serverVariables + sessionVariables).map { ($0.name, $0) })

    /// In the order of SHOW VARIABLES.
    static let sorted: [SystemVariable] = table.values.sorted { $0.name < $1.name }

    /// - Throws: 1193 if there is no such variable. Replicas recognise old servers by this error.
    static func named(_ name: String, in facts: SQLFacts) throws(SQLError) -> SystemVariable {
        if let variable = table[name], variable.exists(in: facts) { return variable }
        throw SQLError(1193, "HY000", "Unknown system variable '\(name.prefix(SQLLimits.maxQuotedCharacters))'")
    }
}
