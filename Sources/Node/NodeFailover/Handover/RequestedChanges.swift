import NIOCore

/// Tracks the servers that this node is changing at an operator's request, as for `servers add` or `leave`. Such a change holds the
/// ``TaskLock``. The leader normally kills a holder of that lock as the leftover of an earlier task, and must spare these sessions.
struct RequestedChanges {
    /// A server's name is here once for each change.
    private var running: [String] = []
    private var endedAt: [String: NIODeadline] = [:]

    mutating func begin(at name: String) { running.append(name) }

    mutating func end(at name: String, _ now: NIODeadline) {
        if let index = running.firstIndex(of: name) { running.remove(at: index) }
        endedAt[name] = now
    }

    func isRunning(at name: String) -> Bool { running.contains(name) }

    /// The servers that are being changed, or whose last poll began before a change ended, and so may still show its session.
    func servers(in responses: [String: ServerMonitor.Response]) -> Set<String> {
        Set(running).union(endedAt.filter { name, end in responses[name].map { $0.queriedAt <= end } ?? false }.keys)
    }
}
