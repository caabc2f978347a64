/// The answer to every request that fails.
package struct ErrorAnswer: Codable, Hashable, Sendable {
    package struct Reason: Codable, Hashable, Sendable {
        /// For programs, in snake case; does not change between releases.
        package var code: String
        /// For people: what is wrong, and where.
        package var message: String
        /// For people: what to do. Empty if the message says everything.
        package var hint: String
    }

    package var error: Reason

    package init(code: String, message: String, hint: String) {
        error = Reason(code: code, message: message, hint: hint)
    }
}
