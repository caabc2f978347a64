import Common

/// One thing that Kingbus needs from a MySQL server: a row of ``all``.
package struct Requirement: Sendable {
    /// What the server is used for.
    package enum Role: CaseIterable, Sendable {
        /// Kingbus reads its binlog.
        case upstream
        /// It replicates from Kingbus.
        case replica
        /// It is registered with the priority 0.
        case registered
        /// It is registered, and is the primary or may become it.
        case primary
    }

    package enum Level: String, Sendable {
        /// The server cannot be used in this role.
        case obstacle
        /// The server can be used, but commits can be lost or rows can differ.
        case warning
        /// Kingbus sets it, and sets it again if somebody changes it.
        case restored
        /// Nothing is lost, but something is harder or slower.
        case advice
    }

    /// The name of a variable in the newest MySQL, or of another condition.
    package let name: String
    /// What is needed, for the manual.
    package let wanted: String
    /// A role is missing if the requirement does not matter for it.
    package let levels: [Role: Level]
    /// What can happen otherwise, as sentences.
    package let meaning: String
    /// The variables that ``check`` reads, by their names in the newest MySQL.
    let reads: [String]
    /// Returns what is wrong. Its findings get the requirement's levels and meaning.
    let check: @Sendable (ObservedServer) -> [Finding]
    /// Whether a server is refused when it is registered as a candidate, although the level is only a warning. An obstacle would also take
    /// away the failover of a running cluster.
    package var refusesNewServers: Bool = false

    /// The same requirement with ``refusesNewServers``.
    var refusingNewServers: Self {
        var requirement = self
        requirement.refusesNewServers = true
        return requirement
    }

    func findings(in facts: ObservedServer) -> [Finding] {
        check(facts).map { finding in
            var finding = finding
            (finding.requirement, finding.levels, finding.meaning) = (name, levels, meaning)
            finding.refusesNewServers = refusesNewServers
            return finding
        }
    }

    /// The variables that a server is asked for, by their names in the newest MySQL.
    package static let variables: [String] = all.flatMap(\.reads)
}

/// A ``Requirement`` that a server does not meet.
package struct Finding: Hashable, Sendable {
    /// The name of a variable at this server, or of another condition.
    package var name: String
    /// Nil if it is not a variable.
    package var value: String?
    /// What is wrong, as a clause: "sync_binlog is 0".
    package var problem: String
    package var remedy: Remedy
    /// ``Requirement/name``.
    package var requirement = ""
    package var levels: [Requirement.Role: Requirement.Level] = [:]
    /// What can happen, as sentences.
    package var meaning = ""
    /// ``Requirement/refusesNewServers``.
    package var refusesNewServers: Bool = false

    package init(_ name: String, _ problem: String, _ remedy: Remedy) {
        self.name = name
        self.problem = problem
        self.remedy = remedy
    }

    /// A variable or an option has the wrong value.
    package init(_ name: String, is value: String, _ remedy: Remedy) {
        self.init(name, "\(name) is \(value.isEmpty ? "empty" : value)", remedy)
        self.value = value
    }
}

/// What a person can do about a ``Finding``, in the order of the properties.
package struct Remedy: Hashable, Sendable {
    /// A change of the server's my.cnf, which needs a restart.
    package enum Option: Hashable, Sendable {
        /// A line such as `log_bin=binlog`.
        case write(String)
        /// The name of an option.
        case remove(String)
    }

    /// Statements for an administrator, without semicolons.
    package var statements: [String]
    /// Whether the statements replicate, so that they must be run on the primary.
    package var isForPrimary: Bool
    package var option: Option?
    /// Whether the server's rows may differ already, so that it needs a new copy of the data.
    package var needsCopy: Bool
    /// What must be done or known besides, as sentences.
    package var remark: String?
    /// The oldest release that can apply the statements, if they replicate and some supported release cannot.
    package var oldestRelease: ServerVersion?

    package init(
        _ statements: [String] = [], isForPrimary: Bool = false, option: Option? = nil, needsCopy: Bool = false, remark: String? = nil
    ) {
        self.statements = statements
        self.isForPrimary = isForPrimary
        self.option = option
        self.needsCopy = needsCopy
        self.remark = remark
    }

    /// The steps as sentences.
    ///
    /// - Parameter server: the server's name; nil if the reader knows which one is meant.
    package func hint(at server: String?) -> String {
        var steps: [String] = []
        let place = isForPrimary ? "on the primary" : server.map { "on \($0)" } ?? "on that server"
        if !statements.isEmpty { steps.append("Run \(place): \(statements.joined(separator: "; ")).") }
        let file = server.map { "the my.cnf of \($0)" } ?? "its my.cnf"
        switch option {
        case .write(let line): steps.append("Add \(line) to \(file), and restart the server.")
        case .remove(let name): steps.append("Remove \(name) from \(file), and restart the server.")
        case nil: break
        }
        if needsCopy { steps.append("Re-clone \(server ?? "the server"): it needs a new copy of another server's data.") }
        return (steps + [remark].compactMap(\.self)).joined(separator: " ")
    }
}

extension [Finding] {
    /// All problems, as one text.
    package var problems: String { map(\.problem).joined(separator: "; ") }

    /// The steps that correct all of them. A new copy of the data comes last, and only once.
    ///
    /// - Parameter server: see ``Remedy/hint(at:)``.
    package func hint(at server: String?) -> String {
        var remedies = map(\.remedy)
        for index in remedies.indices { remedies[index].needsCopy = false }
        if contains(where: \.remedy.needsCopy) { remedies.append(Remedy(needsCopy: true)) }
        return remedies.map { $0.hint(at: server) }.filter { !$0.isEmpty }.joined(separator: " ")
    }
}

// MARK: - Kinds of rows

extension Requirement {
    /// A variable that must have a value. A server that does not have the variable needs nothing.
    ///
    /// - Parameter isDynamic: whether it can be changed while the server runs.
    static func variable(_ name: String, is wanted: String, isDynamic: Bool = true, _ levels: [Role: Level], _ meaning: String) -> Self {
        variable(name, wanted, levels, meaning) { value, facts in
            guard value.uppercased() != wanted.uppercased() else { return nil }
            return isDynamic ? facts.setting(name, to: wanted) : Remedy(option: .write("\(facts.name(of: name))=\(wanted)"))
        }
    }

    /// A variable that must be a number of at least `minimum`.
    static func variable(_ name: String, atLeast minimum: UInt64, better: UInt64, _ levels: [Role: Level], _ meaning: String) -> Self {
        variable(name, "at least \(minimum)", levels, meaning) { value, facts in
            UInt64(value) ?? .max < minimum ? facts.setting(name, to: "\(better)") : nil
        }
    }

    /// - Parameters:
    ///   - others: more variables that `remedy` reads.
    ///   - remedy: gets the variable's value; returns nil if that is right.
    static func variable(
        _ name: String, _ wanted: String, _ levels: [Role: Level], _ meaning: String, reads others: [String] = [],
        remedy: @escaping @Sendable (String, ObservedServer) -> Remedy?
    ) -> Self {
        Self(name: name, wanted: wanted, levels: levels, meaning: meaning, reads: [name] + others) { facts in
            guard let value = facts[name], let remedy = remedy(value, facts) else { return [] }
            return [Finding(facts.name(of: name), is: value, remedy)]
        }
    }

    /// Global privileges of Kingbus's user.
    ///
    /// - Parameter oldest: the first release that has them.
    static func privileges(
        _ name: String, _ wanted: [String], from oldest: ServerVersion? = nil, _ levels: [Role: Level], _ meaning: String
    ) -> Self {
        Self(name: name, wanted: wanted.joined(separator: ", "), levels: levels, meaning: meaning, reads: []) { facts in
            guard let grants = facts.grants, facts.release >= oldest ?? facts.release else { return [] }
            // SUPER allows the same statements.
            let wanted = wanted.filter { $0 != "REPLICATION CLIENT" || !grants.has("SUPER") }
            let missing = wanted.filter { !grants.has($0) }.joined(separator: ", ")
            guard let statement = grants.statement(for: wanted) else { return [] }
            var remedy = Remedy([statement], isForPrimary: true)
            remedy.oldestRelease = oldest
            return [Finding("privileges", "the Kingbus account is missing \(missing)", remedy)]
        }
    }
}

extension ObservedServer {
    /// The remedy that gives a variable a value, also after the next start.
    func setting(_ variable: String, to values: String...) -> Remedy { setting(variable, toEach: values) }

    /// The same for a variable that MySQL refuses to change during replication, or that takes effect only when replication starts.
    func settingForApplier(_ variable: String, to value: String) -> Remedy {
        var remedy = setting(variable, to: value)
        let replica = ReplicationWords(of: release).replica
        if isReplicating { remedy.statements = ["STOP \(replica)"] + remedy.statements + ["START \(replica)"] }
        return remedy
    }

    func setting(_ variable: String, toEach values: [String]) -> Remedy {
        // See the requirement "saved binlog_format".
        let canPersist = release >= ServerVersion(8, 0, 11) && variable != "binlog_format"
        return Remedy(
            values.map { "SET \(canPersist ? "PERSIST" : "GLOBAL") \(name(of: variable)) = \($0)" },
            remark: canPersist ? nil : "Also change it in my.cnf, or the next restart reverts it.")
    }
}
