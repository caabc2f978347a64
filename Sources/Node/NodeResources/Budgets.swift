import CMalloc
import Logging
import NIOCore
import NodeAdmin
import NodeBase
import NodeServing
import Synchronization

/// The connections, files and memory that clients may take from a node.
///
///     let budgets = Budgets(files: OpenFileBudget(limit: 1024), otherFiles: 50, userConnections: nil, logger: logger)
///     // Once a second:
///     budgets.check()
package final class Budgets: Sendable {
    /// Large buffers are often all in use for a moment. It counts as a reached limit only after this time.
    static let busyTime = TimeAmount.seconds(10)
    /// How often freed memory is given back to the system.
    private static let trimInterval = TimeAmount.seconds(10)
    /// Half of the spare files may be in use before replicas are disconnected, so that a passing need of the node disconnects none.
    private static let margin = OpenFileBudget.spareFiles / 2

    package let files: OpenFileBudget
    package let serving: ServingBudget
    package let admin: ConnectionBudget
    package let reached: ReachedLimits
    /// Since when all large buffers are in use; nil if some are free.
    private let busySince = Mutex<NIODeadline?>(nil)
    private let lastTrim = Mutex(NIODeadline.now())

    /// Logs a warning if there are too few files for all connections.
    ///
    /// - Parameters:
    ///   - otherFiles: the files that the node will have open without any client.
    ///   - userConnections: the most connections of one user; nil for the default.
    package init(files: OpenFileBudget, otherFiles: Int, userConnections: Int?, logger: Logger) {
        let reached = ReachedLimits(logger: logger)
        let connections = ConnectionBudget(limit: files.mysqlConnections(otherFiles: otherFiles)) { outcome, limit in
            let effect = outcome == .refused ? "new clients are refused" : "the oldest unauthenticated connections are closed"
            reached.note(.mysqlConnections, "all \(limit) connections of the MySQL port are in use: \(effect)")
        }
        self.files = files
        self.reached = reached
        serving = ServingBudget(connections: connections, userConnections: userConnections) { user, limit in
            reached.note(.userConnections, "the user '\(user)' has \(limit) connections to the MySQL port: further logins are refused")
        }
        admin = AdminLimits.budget(limit: files.adminConnections) { _, limit in
            reached.note(.adminConnections, "all \(limit) connections of the admin port are in use: the oldest without a token are closed")
        }
        if connections.limit < ServingBudget.maxConnections || admin.limit < AdminLimits.maxConnections {
            logger.warning(
                """
                the open files limit is only \(files.limit), so the node accepts \(connections.limit) connections on the MySQL port \
                and \(admin.limit) on the admin port
                """,
                metadata: ["hint": "\(ReachedLimits.Limit.openFiles.hint)"])
        }
    }

    package func notePeerLimit() {
        reached.note(.peerConnections, "the peer port has too many connections: connections not identified as a node are closed")
    }

    /// Call this about once a second.
    package func check() {
        // Count before and after the files: a connection that opens or closes meanwhile must not look like one of the node's own files.
        let before = serving.connections.count + admin.count
        if let open = ProcessUsage.openFiles { divide(otherFiles: open - max(before, serving.connections.count + admin.count)) }
        checkLargeBuffers(at: .now())
        trimMemory(at: .now())
    }

    /// Gives the MySQL port the files that the node does not need.
    func divide(otherFiles: Int) {
        let limit = files.mysqlConnections(otherFiles: otherFiles)
        let count = serving.connections.count
        serving.connections.setLimit(limit, tolerating: Self.margin)
        guard limit < ServingBudget.maxConnections, limit - count < Self.margin else { return }
        reached.note(
            .openFiles,
            "the open files limit is only \(files.limit) and the node itself needs \(otherFiles), "
                + "so the MySQL port is limited to \(limit) connections; \(count) are in use"
        )
    }

    func checkLargeBuffers(at now: NIODeadline) {
        let isBusy = serving.largeBuffers.count == LargeBuffers.maxDumps
        let since = busySince.withLock { since in
            since = isBusy ? since ?? now : nil
            return since
        }
        guard let since, now - since >= Self.busyTime else { return }
        reached.note(
            .readerMemory,
            "\(LargeBuffers.maxDumps) lagging binlog clients are using all large buffers: other clients get small buffers, which is slower",
            at: now)
    }

    /// glibc keeps freed memory if something in use lies after it, as it does after a crowd of readers has left.
    private func trimMemory(at now: NIODeadline) {
        let isDue = lastTrim.withLock { last in
            guard now - last >= Self.trimInterval else { return false }
            last = now
            return true
        }
        if isDue { malloc_trim(0) }
    }
}
