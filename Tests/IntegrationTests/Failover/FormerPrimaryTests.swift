import Foundation
import TestSupport
import Testing

/// How a former primary becomes a replica, and what happens to the transactions that only it has.
extension IntegrationTests.LongFailover {
    private static let cloning = "--plugin-load-add=mysql_clone.so"

    @Test("undoing that is interrupted by the leader's death is finished, and each change is undone once")
    func undoingEnds() async throws {
        let servers = try await Site.forFailover()
        let clients = servers.failoverClients()
        let rows = 5000
        for _ in 0..<(isLongRun ? 3 : 1) {
            let former = try await servers.settleServers()
            try await clients.write {
                try await clients.nextCommit(after: .now)
                let begin = ContinuousClock.now
                servers.link(to: former).cut()
                // The statement must have no answer before the cluster fences the server.
                async let large = servers[former].query(
                    """
                    SET cte_max_recursion_depth = \(rows);
                    INSERT INTO safe.t WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < \(rows)) SELECT -i, 0 FROM n
                    """, as: "app")
                try await clients.nextCommit(after: begin, notAt: former)
                // With this delay, the undoing takes seconds.
                servers.link(to: former).setDelay(.milliseconds(40))
                servers.link(to: former).repair()
                try await servers.interruptUndoing(at: former)
                servers.link(to: former).setDelay(.zero)
                let answer = try? await large
                #expect(answer == nil)
            }
            try await servers.expectAll(clients)
            #expect(try await servers[former].query("SELECT id FROM safe.t WHERE id < 0").isEmpty)
        }
    }

    @Test("a former primary that created a table while it was cut off waits for a person, and replicates again with a copy of the data")
    func needsCopy() async throws {
        let servers = try await Site.forFailover(options: [Self.cloning])
        let clients = servers.failoverClients()
        try await clients.write {
            try await clients.nextCommit(after: .now)
            let begin = ContinuousClock.now
            servers.link(to: "db1").cut()
            async let statement: Void = servers["db1"].execute("CREATE TABLE safe.lost (id INT PRIMARY KEY)")
            try await clients.nextCommit(after: begin, notAt: "db1")
            servers.link(to: "db1").repair()
            _ = try? await statement
            try await servers.waitToHold("db1", because: "DDL")
            try await servers.copyData(to: "db1", from: "db2")
            try await servers.settleServers()
        }
        try await servers.expectAll(clients)
    }

    @Test("what a former primary did alone before it crashed, also to tables, is cut before its start")
    func trims() async throws {
        let servers = try await Site.forFailover()
        let clients = servers.failoverClients()
        try await clients.write {
            try await clients.nextCommit(after: .now)
            let begin = ContinuousClock.now
            servers.link(to: "db1").cut()
            async let statement: Void = servers["db1"].execute("CREATE TABLE safe.lost (id INT PRIMARY KEY)")
            try await clients.nextCommit(after: begin, notAt: "db1")
            await servers["db1"].kill()
            _ = try? await statement
            servers.link(to: "db1").repair()
            try await servers.cluster.control("servers", "trim", servers["db1"].folder.path("data"))
            try await servers["db1"].start()
            try await servers.settleServers()
        }
        try await servers.expectAll(clients)
    }

    @Test("a primary that restarts without its last transactions gets them back from the cluster, and stays the primary")
    func losesTransactions() async throws {
        let servers = try await Site.forFailover()
        let clients = servers.failoverClients()
        try await clients.write { try await clients.nextCommit(after: .now) }
        try await servers.cluster.control("failover", "auto", "off")
        let primary = servers["db1"]
        let end = try await primary.binlogEnd()
        // The cluster gets the transaction, and the server gets no ACK for it. So its tables do not have it yet.
        servers.link(to: "db1").cut(.deafness)
        async let last: Void = primary.execute("INSERT INTO safe.t VALUES (-1, 0)")
        try await eventually("the cluster to have the transaction") {
            try await servers["db2"].value("SELECT COUNT(*) FROM safe.t WHERE id = -1") == "1"
        }
        await primary.kill()
        let answer: Void? = try? await last
        #expect(answer == nil)
        // With sync_binlog=0, a machine that fails can lose the end of the file.
        let file = try FileHandle(forWritingTo: URL(filePath: primary.folder.path("data/\(end.file)")))
        try file.truncate(atOffset: end.position)
        try file.close()
        servers.link(to: "db1").repair()
        try await primary.start()
        try await eventually("the primary to have its lost transaction") {
            try await primary.value("SELECT COUNT(*) FROM safe.t WHERE id = -1") == "1"
        }
        try await clients.write { try await clients.nextCommit(after: .now) }
        #expect(try await servers.currentPrimary() == "db1")
        try await servers.expectAll(clients)
    }

    @Test(
        "a commit that waits while no node answers is reported by a shutdown, unless clients are disconnected before, and a person decides about it",
        arguments: [false, true])
    func shutDown(isOffline: Bool) async throws {
        let servers = try await Site.forFailover()
        let clients = servers.failoverClients()
        try await clients.write { try await clients.nextCommit(after: .now) }
        try await servers.cluster.control("failover", "auto", "off")
        let primary = servers["db1"]
        servers.link(to: "db1").cut()
        async let last = primary.query("INSERT INTO safe.t VALUES (-1, 0)", as: "app")
        try await primary.waitForWaitingCommit()
        if isOffline { try await primary.execute("SET GLOBAL offline_mode = ON") }
        try await primary.stop()
        let answer = try? await last
        #expect((answer == nil) == isOffline)
        servers.link(to: "db1").repair()
        try await servers.cluster.control("failover", "auto", "on")
        try await servers.waitForPrimary(otherThan: "db1")
        try await primary.start()
        try await servers.waitToHold("db1", because: "it was shut down while commits waited")
        #expect(try await primary.value("SELECT COUNT(*) FROM safe.t WHERE id = -1") == "1")
        try await servers.cluster.control("servers", "rejoin", "db1", "--yes")
        try await clients.write { try await clients.nextCommit(after: .now, notAt: "db1") }
        try await servers.expectAll(clients)
        #expect(try await primary.value("SELECT COUNT(*) FROM safe.t WHERE id = -1") == "0")
    }
}
