import Common
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import NodeFailover

/// What counts as a sign of life of a MySQL server.
@Suite struct ServerMonitorTests {
    private static let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private static func target(_ name: String, _ url: String) throws -> ServerTarget {
        ServerTarget(
            name: name, url: try MySQLURL(parsing: url + "?ssl-mode=disabled"), password: SecretBytes([]),
            tools: ServerTools(directory: "", logger: logger))
    }

    @Test func `a task changes nothing at another server than the registered one`() async throws {
        let port = try await SourcePort(ScriptedSource())
        var target = try Self.target("db1", port.url)
        target.serverUUID = "5e11fa47-71ca-11e1-9e33-c80aa9429562"
        let reason: String = await withCheckedContinuation { [target] continuation in
            WorkerThread {
                do throws(ServerTaskError) {
                    _ = try ServerSession(at: target)
                    continuation.resume(returning: "")
                } catch { continuation.resume(returning: error.reason) }
            }.detach()
        }
        #expect(reason == "a different server responds at this address (server_uuid \(ScriptedSource().serverUUID))")
        try await port.close()
    }

    @Test(.enabled(if: runsAllTests))
    func `a server that answers, or refuses a login, lives; a closed port, and an open one without a greeting, do not`() async throws {
        var source = ScriptedSource()
        let answering = try await SourcePort(source)
        source.refusesLogins = true
        let refusing = try await SourcePort(source)
        let gone = try await SourcePort(source)
        try await gone.close()
        let stopped = try await RawServer(answer: [])
        let watch = ServerMonitor(logger: Self.logger) { LogMoment(required: GTIDSet()) }
        defer { watch.stop() }
        let changes = Mutex(0)
        watch.onChange { changes.withLock { $0 += 1 } }
        watch.setServers([
            try Self.target("answering", answering.url), try Self.target("refusing", refusing.url), try Self.target("gone", gone.url),
            try Self.target("stopped", "mysql://r@\(stopped.address)"),
        ])
        #expect(watch.unreachable.isEmpty)
        try await eventually { watch.unreachable == ["gone", "stopped"] && watch.responses.keys.sorted() == ["answering"] }
        #expect(watch.loginFailures.mapValues(\.code) == ["refusing": .refused(.accessDenied)])
        #expect(changes.withLock { $0 } > 0)
        // Other nodes must not think that this one has reached these servers lately.
        #expect(watch.secondsSinceContact.filter { $0.value > 3600 }.keys.sorted() == ["gone", "stopped"])

        let before = NIODeadline.now()
        watch.pollNow("answering")
        try await eventually { watch.responses["answering"].map { $0.queriedAt > before } ?? false }
        try await answering.close()
        watch.setServers([])
        #expect(watch.unreachable.isEmpty && watch.responses.isEmpty)
        await stopped.close()
    }

    @Test func `another semi-synchronous replica counts if the server still names it after two seconds`() {
        var count = SemiSyncReplicaCount()
        func value(_ answer: Int, atSecond second: Int64) -> Int {
            count.value(after: answer, at: .uptimeNanoseconds(0) + .seconds(second))
        }
        #expect([(1, 0), (2, 60), (2, 61), (1, 62), (0, 63)].map { value($0, atSecond: $1) } == [1, 1, 1, 1, 0])
        #expect([(2, 70), (3, 72), (2, 73), (1, 74)].map { value($0, atSecond: $1) } == [1, 3, 2, 1])
    }

    @Test func `a server that stands still for a day gets far fewer connections than MySQL allows errors`() {
        var rateLimiter = LoginRateLimiter()
        var (now, attempts) = (NIODeadline.uptimeNanoseconds(0), 0)
        while now < .uptimeNanoseconds(0) + .hours(24) {
            (now, attempts) = (now + rateLimiter.timeouts.greeting, attempts + 1)
            rateLimiter.recordFailure(ClientError(.silent, at: "db1", ""), wasGreeted: false, at: now)
        }
        #expect(attempts < 50)
        // A server that is down refuses at once, and may be back at any moment.
        rateLimiter.recordFailure(ClientError(.unreachable, at: "db1", ""), wasGreeted: false, at: now)
        #expect(rateLimiter.timeouts.greeting == .seconds(1) && rateLimiter.next <= now)
    }

    @Test func `a login that the server delays is not given up and repeated all the time`() {
        var rateLimiter = LoginRateLimiter()
        var (now, attempts) = (NIODeadline.uptimeNanoseconds(0), 0)
        while now < .uptimeNanoseconds(0) + .hours(1) {
            (now, attempts) = (now + rateLimiter.timeouts.login, attempts + 1)
            rateLimiter.recordFailure(ClientError(.silent, at: "db1", ""), wasGreeted: true, at: now)
        }
        #expect(attempts <= 6)
    }
}
