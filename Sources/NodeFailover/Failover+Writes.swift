import Common
import MySQLClient

extension Failover {
    /// Asks the primary for its long writes, on a thread of its own.
    ///
    /// - Returns: the oldest first, or the reason why they are not known.
    package func runningWrites() async -> (writes: [RunningWrite], failure: String?) {
        guard let server = view().settings.openPrimary else { return ([], nil) }
        guard watch.answers[server.name] != nil, var target = target(server) else { return ([], "it does not answer") }
        target.tools.stopper = Stopper()
        return await withCheckedContinuation { [target] continuation in
            WorkerThread {
                do throws(ServerTaskError) { continuation.resume(returning: (try RunningWrite.all(at: target), nil)) } catch {
                    continuation.resume(returning: ([], error.reason))
                }
            }.detach()
        }
    }
}
