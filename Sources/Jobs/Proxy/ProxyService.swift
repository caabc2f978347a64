import ClusterAPI
import Common
import Glibc
import NIOCore
import NIOPosix
import Networking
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
    /// After SIGTERM, connections have this long to end. A pool never ends its own. New clients are served meanwhile.
    private static let stopTime = Duration.seconds(3)

    private let writers: HostPort
    private let readers: HostPort
    private let rules: ClusterKnowledge.ReaderRules
    private let keepsOneReplica: Bool
    private let wait: Duration
    private let statePath: String
    private let logLevel: LogLevel

    /// - Parameters:
    ///   - writers: the address that leads to the primary.
    ///   - readers: the address that leads to a replica, or else to the primary.
    ///   - maxLag: a replica that is further behind gets no new connections. Lags are known in whole seconds.
    ///   - zone: the replicas of this zone are preferred; nil for none.
    ///   - keepsOneReplica: whether all readers go to one replica while it fits.
    ///   - wait: how long a new connection waits while it has no server.
    ///   - statePath: the file that keeps the primary through a restart. Its folder is made if it is missing.
    package init(
        writers: HostPort, readers: HostPort, maxLag: Duration, zone: String?, keepsOneReplica: Bool, wait: Duration, statePath: String,
        logLevel: LogLevel
    ) {
        (self.writers, self.readers, self.wait, self.statePath, self.logLevel) = (writers, readers, wait, statePath, logLevel)
        self.keepsOneReplica = keepsOneReplica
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
        // Without a service manager that keeps the ports, new clients would be refused during that time.
        let timeouts = RequestHold.Timeouts(youngest: NotifySocket.shared == nil ? .zero : TimeAmount(Self.stopTime))
        let switchboard = Switchboard(limit: max(files - Self.reservedFiles, files / 2) / 2, timeouts: timeouts)
        // These threads end with the process, and so do the connections that are left.
        let threads = MultiThreadedEventLoopGroup(numberOfThreads: min(System.coreCount, Self.maxThreads))
        let wanted = [try? await ClientPort.resolve(writers), try? await ClientPort.resolve(readers)].compactMap(\.self)
        var sockets = ListeningSockets(inheritedFor: wanted)
        let writing = try await ClientPort(writers, for: .writer, switchboard, from: &sockets, wait: TimeAmount(wait), on: threads)
        let reading = try await ClientPort(readers, for: .reader, switchboard, from: &sockets, wait: TimeAmount(wait), on: threads)
        log(.notice, "writers connect to \(writing.address), and readers to \(reading.address); connection limit: \(switchboard.limit)")
        let name = "\(AdminClient.person.split(separator: "@").last ?? ""):\(writing.address.port)"
        var rules = rules
        if keepsOneReplica { rules.replicaSeed = name.utf8.reduce(0) { ($0 * 31 + Int($1)) % 1_000_003 } }
        let follower = ClusterFollower(client, name: name, rules: rules, statePath: statePath, switchboard, log: log)
        let failure = await withTaskGroup(of: ToolError?.self) { group in
            group.addTask { await follower.run() }
            group.addTask {
                while !isAskedToStop.load(ordering: .relaxed), !Task.isCancelled { try? await Task.sleep(for: .milliseconds(100)) }
                if !Task.isCancelled { await stop([writing, reading], switchboard, follower) }
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        if let failure { throw failure }
    }

    /// The ports stay open for as long as possible, because the next process can only begin after this one.
    private func stop(_ ports: [ClientPort], _ switchboard: Switchboard, _ follower: ClusterFollower) async {
        log(.notice, "stopping")
        let deadline = ContinuousClock.now + Self.stopTime
        while switchboard.count > 0, .now < deadline, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(20)) }
        switchboard.stop()
        for port in ports { await port.close() }
        await switchboard.waitUntilSettled(within: .seconds(6))
        // Not earlier, because a switchover does not wait for a proxy that stops.
        await follower.reportStop()
    }

    @Sendable private func log(_ level: LogLevel, _ message: String) { level.logLine(message, tool: "kingbus-ctl", threshold: logLevel) }
}
