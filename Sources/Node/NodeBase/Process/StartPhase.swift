/// What a node is doing between its start and the time when it can serve. Clients that connect in the meantime get this as the reason.
package struct StartPhase: Hashable, Sendable {
    /// Completes the sentence "this node is starting: …".
    var text: String
    /// The current problems. They may contain addresses of the cluster, so only clients that have logged in get them.
    var problems: [String] = []
    /// Whether the phase is so short that clients should wait for its end.
    package var isShort = false
    /// Whether the data directory is empty.
    package var isEmpty: Bool = false

    /// Everything that depends neither on an operator nor on another member.
    package static let opening = StartPhase(text: "it is opening the cluster log", isShort: true)
    package static let repairing = StartPhase(text: "a log segment is damaged, and the node is waiting for a copy from another member")

    /// The data directory is empty.
    package static func founding(_ problems: [String], isShort: Bool) -> StartPhase {
        StartPhase(text: "it waits for its cluster", problems: problems, isShort: isShort, isEmpty: true)
    }

    /// The reason for a client that has not logged in.
    package var message: String { "this node is starting: \(text)" }
    package var fullMessage: String { ([message] + problems).joined(separator: "; ") }
}
