import Terminal

/// Notices that files were changed or replaced, also behind symbolic links. Call ``isDue(_:)`` once a second.
///
/// It compares the states of the files. Events of the kernel would not show that a link in the middle of a path leads elsewhere now, which
/// is how Kubernetes renews a secret.
struct FileWatch: Sendable {
    typealias States = [String: FileState]

    /// Files that were refused are tried again after so many calls, because a certificate may only be valid from a later time on.
    static let retryCalls = 10

    /// The states of the files whose contents are in use.
    private var used: States
    private var last: States
    /// The number of calls for which the files have not changed.
    private var calmCalls = 0

    init(using states: States) { (used, last) = (states, states) }

    /// The states of those files that exist and can be read more than once.
    static func states(of paths: [String]) -> States {
        paths.reduce(into: [:]) { states, path in
            if let state = FileState(path), state.isRegular { states[path] = state }
        }
    }

    /// Whether a file differs from the one in use. A file that was removed does not: there is nothing new to read.
    func differs(_ states: States) -> Bool { states.contains { used[$0.key] != $0.value } }

    /// Whether the files should be read now. They must be the same in two calls, so that a file is not read while it is written, and a
    /// certificate not before its key.
    mutating func isDue(_ states: States) -> Bool {
        calmCalls = states == last ? calmCalls + 1 : 0
        last = states
        return differs(states) && calmCalls % Self.retryCalls == 1
    }
}
