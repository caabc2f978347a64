import Foundation
import Synchronization
import TestSupport

/// Clients that write numbers to the server that the cluster reports as the primary. They record each number whose commit was reported to them.
final class FailoverClients: Sendable {
    private struct Notes {
        var next = 1
        var reported: Set<Int> = []
        /// When the last commits were sent and reported, and by which server.
        var commits: [(sent: ContinuousClock.Instant, time: ContinuousClock.Instant, server: String)] = []
        var primary: String?
        var isStopped = false
    }

    private static let writers = 4
    /// The pause between two requests for the name of the primary. It adds to each measured time, but a shorter one needs more processor time.
    private static let pause = Duration.milliseconds(isLongRun ? 50 : 200)
    /// A client waits this long for the answer of a primary that is cut off. Then it writes to the server that is the primary now.
    private static let timeout = Duration.seconds(1)
    /// A client of a load balancer notices that its server is lost only when the balancer closes the connection.
    private static let patienceWithBalancer = Duration.seconds(60)

    private let notes = Mutex(Notes())
    private let servers: FailoverServers
    private let balancer: Int?

    /// - Parameter balancer: the port of a load balancer that leads to the primary; nil for clients that ask the nodes.
    init(of servers: FailoverServers, through balancer: Int? = nil) {
        self.servers = servers
        self.balancer = balancer
    }

    var reported: Set<Int> { notes.withLock { $0.reported } }

    /// Lets clients write while `body` runs, and waits for the end of their last statements.
    func write(during body: () async throws -> Void) async throws {
        notes.withLock { $0.isStopped = false }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await self.follow() }
            for _ in 0..<Self.writers { group.addTask { await self.write() } }
            let result: Result<Void, any Error>
            do { result = .success(try await body()) } catch { result = .failure(error) }
            notes.withLock { $0.isStopped = true }
            try await group.waitForAll()
            try result.get()
        }
    }

    /// Waits until a commit that was sent after `time` is reported, and returns how long after it that was.
    ///
    /// - Parameter former: a server whose commits do not count, because they may have begun before `time`.
    @discardableResult
    func nextCommit(after time: ContinuousClock.Instant, notAt former: String? = nil) async throws -> Duration {
        var next: ContinuousClock.Instant?
        try await eventually("a commit at another server than \(former ?? "none")") {
            next = notes.withLock { $0.commits.first { $0.sent > time && $0.server != former }?.time }
            return next != nil
        }
        return time.duration(to: next ?? time)
    }

    private func follow() async {
        while !notes.withLock({ $0.isStopped }) {
            if let primary = try? await servers.primary() { notes.withLock { $0.primary = primary } }
            try? await Task.sleep(for: Self.pause)
        }
    }

    /// A statement that fails, or is not answered, was not reported as committed.
    private func write() async {
        while true {
            let (number, server, isStopped) = notes.withLock { notes -> (Int, String?, Bool) in
                notes.next += 1
                return (notes.next, notes.primary, notes.isStopped)
            }
            if isStopped { return }
            let sent = ContinuousClock.now
            guard let server = try? await insert(number, at: server) else {
                try? await Task.sleep(for: .milliseconds(50))
                continue
            }
            notes.withLock { notes in
                notes.reported.insert(number)
                notes.commits.append((sent, .now, server))
                if notes.commits.count > 10_000 { notes.commits.removeFirst(5000) }
            }
        }
    }

    /// Writes a row in a new session.
    ///
    /// - Returns: the server that has reported the commit; nil if none is known.
    private func insert(_ number: Int, at server: String?) async throws -> String? {
        let insert = "INSERT INTO safe.t VALUES (\(number), 0)"
        guard let balancer else {
            guard let server else { return nil }
            _ = try await servers[server].query(insert, as: "app", within: Self.timeout)
            return server
        }
        let rows = try await MySQLServer.run("SELECT @@port; \(insert)", as: "app", at: balancer, within: Self.patienceWithBalancer)
        return servers.names.first { "\(servers[$0].port)" == rows.first?.first }
    }
}
