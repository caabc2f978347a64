/// A broken promise.
struct Violation: Error, CustomStringConvertible {
    enum Kind: String, Sendable {
        case lost = "a reported commit is lost"
        case vanished = "a row that was read has vanished"
        case missing = "healthy, but a server lacks a reported commit"
        case different = "healthy, but the rows differ"
        case writable = "healthy, but not exactly one server is writable"
        case noCommit = "healthy, but no commit ends"
        case silent = "healthy, but a server does not answer"
        case unannounced = "healthy before the fault, but writes do not come back without a person"
        case needlessForce = "the failover demands --force, although no confirmed commit can be lost"
        case failedRequests = "requests have failed while no fault was active"
        case unnamed = "no alert names the cause"
        case falseAlarm = "the comparison reports rows that do not differ"
        case stuck = "the hints do not lead back to healthy"
        case refused = "a job cannot be done"
        case untrue = "a command has ended with 0, but its result is wrong"
        case maintenance = "the primary has changed against a maintenance"
        case crash = "a program has ended by itself"
        case broken = "the test cannot go on"
    }

    var kind: Kind
    var evidence: String

    init(_ kind: Kind, _ evidence: String) {
        self.kind = kind
        self.evidence = evidence
    }

    /// Another error becomes a violation of this kind.
    init(_ error: any Error, otherwise kind: Kind) { self = error as? Violation ?? Violation(kind, "\(error)") }

    var description: String { "\(kind.rawValue): \(evidence)" }
}
