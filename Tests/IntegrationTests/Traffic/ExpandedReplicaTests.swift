import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Real replicas of a consumer with `--expand-compressed`.
    @Suite("Expanded replicas", .serialized) struct ExpandedReplicas {
        @Test(
            "a replica gets many transactions in few relay logs, and continues after heartbeats",
            arguments: isLongRun ? MySQLRelease.allCases : [.default])
        func behaviour(of release: MySQLRelease) async throws {
            try await release.require()
            let scene = try await ExpansionScene(release)
            let (primary, replica) = (scene.primary, scene.replica)
            try await scene.write(transactions: 200, compressed: true)
            try await replica.replicate(
                fromPort: scene.node.mysqlPort, as: ExpansionScene.expanded, settings: ["SOURCE_HEARTBEAT_PERIOD = 1"])
            for round in 1...2 {
                let (executed, end) = (try await primary.executedGTIDSet(), try await primary.binlogEnd())
                try await replica.waitToApply(executed)
                let heartbeats = "SELECT count_received_heartbeats FROM performance_schema.replication_connection_status"
                let before = try await replica.value(heartbeats)
                try await eventually("a heartbeat") { try await replica.value(heartbeats) != before }
                // The columns are Read_Source_Log_Pos and Relay_Log_File.
                let status = try #require(try await replica.query(release.spelling(of: "SHOW REPLICA STATUS")).first)
                #expect(status[6] == "\(end.position)")
                #expect(try #require(status[7].split(separator: ".").last.flatMap { Int($0) }) < 50)
                #expect(try await replica.replicationProblems() == [])
                if round == 1 { try await scene.write(transactions: 20, compressed: true) }
            }
            let rows = "SELECT COUNT(*), SUM(CRC32(note)) FROM shop.t"
            #expect(try await replica.query(rows) == primary.query(rows))
        }

        /// MySQL 5.7 cannot read compressed transactions, so its time is compared with that for transactions which were never compressed.
        @Test("a replica needs at most 1.5 times as long as without expansion", arguments: isLongRun ? MySQLRelease.allCases : [.default])
        func speed(of release: MySQLRelease) async throws {
            try await release.require()
            let scene = try await ExpansionScene(release)
            let count = isLongRun ? 3000 : 300
            var times: [Bool: [Duration]] = [:]
            for isExpanded in [false, true, true, false, false, true] {
                try await scene.write(transactions: count, compressed: isExpanded || release > .v57)
                let account = isExpanded ? ExpansionScene.expanded : MySQLServer.Account()
                try await scene.replica.replicate(fromPort: scene.node.mysqlPort, as: account, starts: false)
                let executed = try await scene.primary.executedGTIDSet()
                let start = ContinuousClock.now
                try await scene.replica.execute(release.spelling(of: "START REPLICA ;"))
                try await scene.replica.waitToApply(executed, within: .seconds(600))
                times[isExpanded, default: []].append(.now - start)
                try await scene.replica.execute(release.spelling(of: "STOP REPLICA ;"))
            }
            let (plain, expanded) = (times[false, default: []].sorted()[1], times[true, default: []].sorted()[1])
            print(
                "MySQL \(release), \(count) transactions, medians of three: \(plain) plain, \(expanded) expanded, ratio \(expanded / plain)"
            )
            #expect(expanded <= (plain * 1.5).ifQuiet)
        }
    }
}

/// A primary, a node with a consumer that gets expanded transactions, and a replica that does not replicate yet.
private struct ExpansionScene {
    static let expanded = MySQLServer.Account(name: "expanded")

    let primary: MySQLServer
    let replica: MySQLServer
    let node: NodeProcess

    init(_ release: MySQLRelease) async throws {
        // MySQL 5.7 does not know the newer default collation.
        let options = ["--character-set-server=latin1", "--collation-server=latin1_swedish_ci"]
        async let starting = MySQLServer.start("replica", release: release, options: options)
        primary = try await MySQLServer.start("primary", release: max(release, .v80), options: options)
        try await primary.create()
        try await primary.execute(
            "SET NAMES latin1; CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note TEXT)")
        node = try await NodeProcess.start(upstreamPort: primary.port)
        replica = try await starting
        let folder = try TemporaryFolder("expansion")
        for arguments in [
            ["users", "add", Self.expanded.name, "--password-file", try folder.write(Self.expanded.password, to: "password")],
            ["consumers", "add", Self.expanded.name, "--expand-compressed"],
        ] {
            _ = try await Command.succeed(try Repository.program("kingbus-ctl"), arguments + ["--admin", node.adminURL])
        }
    }

    /// Returns when the node has them.
    func write(transactions count: Int, compressed: Bool) async throws {
        let insert = "INSERT INTO shop.t (note) VALUES (REPEAT(UUID(), 30));"
        try await primary.execute(
            "SET NAMES latin1, binlog_transaction_compression = \(compressed); \(String(repeating: insert, count: count))")
        let executed = try await primary.executedGTIDSet()
        try await eventually("the node to have everything") {
            String(decoding: try await node.get("/v1/status").body, as: UTF8.self).contains(#""executed_gtid_set":"\#(executed)""#)
        }
    }
}
