/// The alerts of a status, sorted for people. ``CauseTable`` has the rules.
///
///     let triage = Triage(status, servers: answer.servers)
///     print(triage.causes.first?.hint ?? "healthy")
package struct Triage: APIObject {
    /// Whether the application can commit at the registered primary.
    package struct Commits: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let possible: Commits = Commits(rawValue: "possible")
        package static let stopped: Commits = Commits(rawValue: "stopped")
        /// The node cannot see it, for example because it reaches no leader and sees no waiting commits.
        package static let unknown: Commits = Commits(rawValue: "unknown")
        package static let allCases: [Commits] = [possible, stopped, unknown]
    }

    @Field("Whether the application can commit. Null if no server is registered.")
    package var commits: Commits?
    @Field("The alert that reports blocked commits, if it results from one of the causes. Otherwise null.")
    package var symptom: AlertAnswer?
    @Field("What an operator must fix, most urgent first.")
    package var causes: [TriageCause]
    @Field("The codes of the remaining alerts, which may result from the causes.")
    package var consequences: [String]

    package init() {}
}

/// Alerts that have the same code and the same advice.
package struct TriageCause: APIObject {
    @Field("The code of the alerts. Empty for an upstream state that has no alert.")
    package var code: String
    @Field("What is wrong. A message that applies to several subjects is listed once, with their names.")
    package var messages: [String]
    @Field("What to do. Empty if the messages are sufficient.")
    package var hint: String

    package init() {}

    package init(code: String, messages: [String], hint: String) {
        self.code = code
        self.messages = messages
        self.hint = hint
    }
}
