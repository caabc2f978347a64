import NIOCore

/// The changes of servers that this node makes for a person. Their sessions hold the ``TaskLock``, and must not be taken for those of an
/// earlier task.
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

    /// The servers that are being changed, or whose answer may still show the session of such a change.
    func servers(in answers: [String: ServerMonitor.Answer]) -> Set<String> {
        Set(running).union(endedAt.filter { name, end in answers[name].map { $0.askedAt <= end } ?? false }.keys)
    }
}
