/// Why a task was not carried out.
struct ServerTaskError: Error, Hashable, Sendable {
    var reason: String
    /// Whether trying again is useless before a person has done something.
    var needsPerson = false
}
