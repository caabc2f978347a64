import ClusterAPI
import Common
import Glibc
import NIOCore
import NIOPosix
import Synchronization
import Terminal

/// Whether SIGTERM or SIGINT has come.
private let isAskedToStop = Atomic(false)

/// `kingbus-ctl proxy`: leads the application's connections to the primary and to the replicas. It forwards bytes, and reads no SQL.
///
/// ``ClusterFollower`` asks the nodes, and ``ClusterKnowledge`` turns their answers into ``Directions``. The ``Switchboard`` gives these to each
/// ``ForwardedConnection``. Both sockets of a connection belong to one thread, which serves many connections and never blocks.
package struct ProxyService: Sendable {
    /// The most threads that forward. The application on the same machine needs the other cores.
    private static let maxThreads = 4
    /// The files that are not for clients: those of the threads, the nodes, name lookups, and clients that are being refused.
    private static let reservedFiles = 128
    /// After SIGTERM, connections have this long to end. A pool never ends its own, and the next process can only listen after that.
    private static let drainTime = Duration.seconds(3)

    private let writers: HostPort
    private let readers: HostPort
    private let rules: ClusterKnowledge.ReaderRules
    private let wait: Duration
    private let statePath: String
    private let logLevel: LogLevel

    /// - Parameters:
    ///   - writers: the address that leads to the primary.
    ///   - readers: the address that leads to a replica, or else to the primary.
    ///   - maxLag: a replica that is further behind gets no new connections. Lags are known in whole seconds.
    ///   - zone: the replicas of this zone are preferred; nil for none.
    ///   - wait: how long a new connection waits while it has no server.
    ///   - statePath: the file that keeps the primary through a restart. Its folder is made if it is missing.
    package init(
        writers: HostPort, readers: HostPort, maxLag: Duration, zone: String?, wait: Duration, statePath: String, logLevel: LogLevel
    ) {
        (self.writers, self.readers, self.wait, self.statePath, self.logLevel) = (writers, readers, wait, statePath, logLevel)
        rules = ClusterKnowledge.ReaderRules(maxLagSeconds: UInt64(clamping: maxLag.components.seconds), zone: zone)
    }

    /// Serves clients until SIGTERM or SIGINT.
    ///
    /// - Throws: ``ToolError`` if a port cannot be opened, or if all nodes refuse the token and no primary is known.
    package func run(_ client: AdminClient) async throws(ToolError) {
        // A global is initialised at its first use, which must not be in a signal handler.
        isAskedToStop.store(false, ordering: .relaxed)
        for number in [SIGTERM, SIGINT] { signal(number) { _ in isAskedToStop.store(true, ordering: .relaxed) } }
        let files = Int(clamping: OpenFiles.raiseLimit())
        let switchboard = Switchboard(limit: max(files - Self.reservedFiles, files / 2) / 2)
        // These threads end with the process, and so do the connections that are left.
        let threads = MultiThreadedEventLoopGroup(numberOfThreads: min(System.coreCount, Self.maxThreads))
        let writing = try await ClientPort(writers, for: .writer, switchboard, wait: TimeAmount(wait), on: threads)
        let reading = try await ClientPort(readers, for: .reader, switchboard, wait: TimeAmount(wait), on: threads)
        log(.notice, "writers connect to \(writing.address), and readers to \(reading.address); at most \(switchboard.limit) at a time")
        let machine = AdminClient.person.split(separator: "@").last ?? ""
        let follower = ClusterFollower(
            client, name: "\(machine):\(writing.address.port)", rules: rules, statePath: statePath, switchboard, log: log)
        let failure = await withTaskGroup(of: ToolError?.self) { group in
            group.addTask { await follower.run() }
            group.addTask {
                while !isAskedToStop.load(ordering: .relaxed), !Task.isCancelled { try? await Task.sleep(for: .milliseconds(100)) }
                await writing.close()
                await reading.close()
                await drain(switchboard)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        if let failure { throw failure }
        await follower.reportStop()
    }

    private func drain(_ switchboard: Switchboard) async {
        guard !Task.isCancelled else { return }
        log(.notice, "stopping")
        let deadline = ContinuousClock.now + Self.drainTime
        while switchboard.count > 0, .now < deadline, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(20)) }
    }

    @Sendable private func log(_ level: LogLevel, _ message: String) { level.logLine(message, tool: "kingbus-ctl", threshold: logLevel) }
}
