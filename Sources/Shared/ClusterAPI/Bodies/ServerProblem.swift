import LogFormat

/// One of the problems of a registered server, with its code.
package struct ServerProblem: Hashable, Sendable {
    /// The code of the alert that reports the problem, or one of the constants. A newer node may send others.
    package struct Code: Hashable, Sendable {
        package let rawValue: String

        fileprivate init(rawValue: String) { self.rawValue = rawValue }
        package init(_ alert: AlertCode) { rawValue = alert.rawValue }

        /// Nothing is wrong yet.
        package static let advice: Code = Code(rawValue: "advice")
        /// The last attempt of Kingbus to change the server has failed.
        package static let taskFailed: Code = Code(rawValue: "task_failed")
        /// One cause of the alert `primary_closed`.
        package static let primaryReadOnly: Code = Code(rawValue: "primary_read_only")
    }

    package let code: Code
    package let text: String

    package init(_ code: Code, _ text: String) {
        self.code = code
        self.text = text
    }
}

extension ServerStatus {
    /// ``problems`` and ``problemCodes`` as pairs.
    package var codedProblems: [ServerProblem] {
        zip(problemCodes, problems).map { ServerProblem(.init(rawValue: $0), $1) }
    }

    /// The problems that none of the alerts reports.
    ///
    /// - Parameter alerts: from the same node.
    package func problems(besides alerts: [AlertAnswer]) -> [String] {
        codedProblems.filter { problem in
            let code: ServerProblem.Code = problem.code == .primaryReadOnly ? .init(.primaryClosed) : problem.code
            return !alerts.contains { $0.subject == name && $0.code == code.rawValue }
        }.map(\.text)
    }
}
