import Common
import LogFormat
import MySQLClient
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// What the log remembers about transactions that it has only as empty ones.
@Suite struct CoveredGTIDTests {
    private static let rolledBack = ServerSamples.set("db1:11-12")

    /// db1 has rolled back two transactions.
    private static func settings(_ level: FeatureLevel = .nine) -> ClusterSettings {
        ServerSamples.settings { settings in
            settings.featureLevel = level
            ServerSamples.replace(&settings)
            _ = settings.setStanding(.undone, of: "db1", surplus: rolledBack)
        }
    }

    private static func unchecked(_ settings: ClusterSettings) -> [String] {
        settings.failover.servers.filter { !$0.unchecked.isEmpty }.map(\.name)
    }

    @Test func `a rollback marks the other servers, and the marks survive a restart and a new password`() throws {
        var settings = Self.settings()
        #expect(Self.unchecked(settings) == ["db2", "db3"])
        settings.register(
            RegisteredServer(name: "db3", url: "mysql://k@db3", sealedPassword: [1], serverUUID: ServerSamples.uuid("db3")), at: 2)
        #expect(settings.failover["db3"]?.unchecked == Self.rolledBack)
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
        settings.featureLevel = .eight
        #expect(throws: ClusterSettings.LevelError.self) { try settings.checkLevel() }
    }

    @Test func `a server that is checked is not marked again when another one rolls back the same transactions`() {
        var settings = Self.settings()
        settings.recordCheck(of: Self.rolledBack, at: "db2")
        _ = settings.setStanding(.undone, of: "db3", surplus: Self.rolledBack)
        #expect(Self.unchecked(settings) == [])
    }

    @Test func `a rollback from before level 9 marks nobody later, because the binlogs may be purged by then`() throws {
        var settings = Self.settings(.eight)
        try settings.checkLevel()
        settings.raiseFeatureLevel(to: .nine)
        _ = settings.setStanding(.fenced, of: "db1", surplus: Self.rolledBack)
        #expect(Self.unchecked(settings) == [])
    }

    @Test func `the log remembers where they were rolled back after all servers are removed`() {
        var settings = Self.settings()
        for name in ["db1", "db3", "db2"] { _ = settings.unregister(name) }
        #expect(settings.failover.servers.isEmpty)
        #expect(settings.failover.covered(besides: ServerSamples.uuid("db3")) == Self.rolledBack)
        #expect(settings.failover.covered(besides: ServerSamples.uuid("db1")).isEmpty)
    }

    @Test func `the mark of a removed server stays until it is registered again`() throws {
        var settings = Self.settings()
        let server = RegisteredServer(name: "db3", url: "mysql://k@db3", sealedPassword: [], serverUUID: ServerSamples.uuid("db3"))
        _ = settings.unregister("db3")
        #expect(settings.failover.uncheckedAtRemoved == [server.serverUUID: Self.rolledBack])
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
        settings.register(server, at: 2)
        #expect(settings.failover.uncheckedAtRemoved.isEmpty)
    }

    @Test(arguments: [("db1:1-10", true), ("db1:1-11", false)])
    func `a marked server is used only while it lacks these GTIDs`(executed: String, isUsed: Bool) throws {
        var view = ServerSamples.overview(seen: ServerSamples.replaced).view
        (view.settings, view.log) = (Self.settings().failover, ServerSamples.set("db1:1-12"))
        view["db3"].facts?.executed = ServerSamples.set(executed)
        #expect(FailoverDecision(view).candidates(besides: ["db1", "db2"]) == (isUsed ? ["db3"] : []))
        let answer = ServerMonitor.Response(facts: try #require(view["db3"].facts), queriedAt: .now())
        let check = HealthCheck(settings: view.settings, log: view.log, response: answer)
        #expect((check.reasonNotToRead(from: "db3", maxLag: nil) == nil) == isUsed)
    }
}
