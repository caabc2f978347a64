import Foundation
import TestSupport
import Testing

extension IntegrationTests.FlashbackAfterWrites {
    @Test("the threads that a new primary has logged as a replica select nothing", arguments: ["OFF", "ON"])
    func threadsOfReplica(compression: String) async throws {
        let source = try await MySQLServer.start("source")
        let replica = try await MySQLServer.start(
            "promoted", options: ["--replica-parallel-workers=1", "--binlog-transaction-compression=\(compression)"])
        let (former, promoted) = (RepairedServer(source), RepairedServer(replica))
        try await source.create()
        try await replica.replicate(fromPort: source.port)
        try await former.begin(with: RepairedServer.items(2))
        let thread = try await former.run("UPDATE t SET price=0; SELECT CONNECTION_ID()").joined()
        let other = try await former.run("CREATE TABLE other (id INT PRIMARY KEY); SELECT CONNECTION_ID()").joined()
        try await former.run("UPDATE t SET stock=4 WHERE id=1")
        try await former.run("UPDATE t SET stock=3 WHERE id=2")
        try await replica.waitToApply(try await source.executedGTIDSet())
        try await replica.execute("STOP REPLICA; RESET REPLICA ALL")

        let repair = ["--repair", promoted.url, "--table", "fb.t", "--yes"]
        let file = try #require(try replica.binlogFiles.last)
        let unnamed = try await Command.flashback(repair + ["--since", "-1h", "--changed", "stock"])
        #expect(unnamed.status == .code(64) && unnamed.errors.contains("select the bad transactions with --gtid;"), "\(unnamed.errors)")
        for number in [thread, other] {
            let refused = try await Command.flashback(repair + ["--thread", number])
            #expect(refused.status != .code(0) && (refused.text + refused.errors).contains("as a replica"), "\(refused.errors)")
        }
        let inspect = try Repository.program("binlog-inspect")
        for format in ["json", "summary"] {
            let refused = try await Command.run(inspect, ["--format", format, "--thread", other, file])
            #expect(refused.status == .code(1) && refused.errors.contains("as a replica"), "\(refused.errors)")
        }
        let lines = try await Command.run(inspect, ["--format", "transactions", file]).text.split(separator: "\n").suffix(4)
        #expect(lines.map { String($0.split(separator: " ")[2]) } == ["-", other, "-", "-"], "\(lines)")
        try await promoted.expect("SELECT * FROM t", ["1 0 4", "2 0 3"])

        let repaired = try await Command.flashback(repair + ["--thread", thread] + source.binlogFiles)
        #expect(repaired.status == .code(0), "\(repaired.errors)")
        try await promoted.expect("SELECT * FROM t", ["1 10 4", "2 20 3"])
    }

    @Test("connections to two primaries are not one because they have one number")
    func threadsOfTwoServers() async throws {
        let server = RepairedServer(try await MySQLServer.start("primaries"))
        try await server.begin(with: RepairedServer.items(1))
        for (id, change) in [(71, "price=0"), (72, "stock=4")] {
            try await server.run("SET GLOBAL server_id=\(id)")
            try await server.run("SET pseudo_thread_id=4000; UPDATE t SET \(change)")
        }
        let repair = ["--repair", server.url, "--table", "fb.t", "--type", "update", "--since", "-1h", "--yes"]
        let unnamed = try await Command.flashback(repair)
        #expect(unnamed.status == .code(64) && unnamed.errors.contains("legitimate application writes"), "\(unnamed.errors)")
        let refused = try await Command.flashback(repair + ["--thread", "4000"])
        #expect(refused.status == .code(3) && refused.errors.contains("71 and 72; add --server-id"), "\(refused.errors)")
        let unconfirmed = try await Command.flashback(repair.dropLast() + ["--thread", "4000"])
        let printed = try await Command.flashback([
            "--thread", "4000", "--type", "update", "--since", "-1h", "--schema", server.url, server.url,
        ])
        for result in [refused, unconfirmed, printed] {
            #expect(result.status == .code(3) && result.errors.contains("add --server-id"), "\(result.errors)")
            #expect(!result.errors.contains("from a backup") && !(result.text + result.errors).contains("THREAD"))
        }
        let repaired = try await Command.flashback(repair + ["--thread", "4000", "--server-id", "71"])
        #expect(repaired.status == .code(0), "\(repaired.errors)")
        try await server.expect("SELECT * FROM t", ["1 10 4"])
    }

    @Test("a number stands for one connection in the next binlog file, but not after a restart")
    func threadsOfRestartedServer() async throws {
        let mysql = try await MySQLServer.start("restarted")
        let server = RepairedServer(mysql)
        try await mysql.create()
        let node = try await NodeProcess.start(upstreamPort: mysql.port)
        try await server.begin(with: RepairedServer.items(2))
        let repair = ["--repair", server.url, "--table", "fb.t", "--type", "update", "--since", "-1h", "--yes"]
        // The log of a node shows that an entry is committed only in the next one.
        func write(_ sql: String) async throws {
            for statement in ["SET pseudo_thread_id=4000; \(sql)", "ANALYZE TABLE t"] {
                try await server.run(statement)
                try await node.waitToHold(try await mysql.executedGTIDSet())
            }
        }

        try await write("UPDATE t SET stock=4 WHERE id=1; FLUSH BINARY LOGS; UPDATE t SET stock=3 WHERE id=2")
        for inputs in [[], try mysql.binlogFiles, [node.dataDirectory]] {
            let plan = try await Command.flashback(repair + ["--thread", "4000", "--dry-run"] + inputs)
            #expect(plan.status == .code(0), "\(inputs): \(plan.errors)")
        }
        try await mysql.restart(options: [])
        try await write("UPDATE t SET price=0")
        for inputs in [[], try mysql.binlogFiles, [node.dataDirectory]] {
            let unnamed = try await Command.flashback(repair + inputs)
            #expect(unnamed.status == .code(64) && unnamed.errors.contains("legitimate application writes"), "\(inputs): \(unnamed.errors)")
            let refused = try await Command.flashback(repair + ["--thread", "4000"] + inputs)
            #expect(refused.status == .code(3) && refused.errors.contains("after a restart"), "\(inputs): \(refused.errors)")
        }
        let repaired = try await Command.flashback(
            ["--repair", server.url, "--type", "update", "--thread", "4000", "--yes"] + mysql.binlogFiles.suffix(1))
        #expect(repaired.status == .code(0), "\(repaired.errors)")
        try await server.expect("SELECT * FROM t", ["1 10 4", "2 20 3"])
    }

    @Test("a member of Group Replication knows the threads of its own clients")
    func threadsOfGroup() async throws {
        let mysql = try await MySQLServer.start("member")
        let server = RepairedServer(mysql)
        try await server.begin(with: RepairedServer.items(1))
        try await mysql.execute(
            """
            INSTALL PLUGIN group_replication SONAME 'group_replication.so';
            SET GLOBAL group_replication_group_name=UUID(), group_replication_communication_stack='XCOM',
                group_replication_local_address='127.0.0.1:\(FreePort.next())', group_replication_ip_allowlist='127.0.0.1',
                group_replication_bootstrap_group=ON;
            START GROUP_REPLICATION
            """)
        let isOpen = "SELECT MEMBER_STATE='ONLINE' AND NOT @@read_only FROM performance_schema.replication_group_members"
        try await eventually("the member accepts writes") { try await mysql.value(isOpen) == "1" }
        let thread = try await server.run("UPDATE t SET price=0; SELECT CONNECTION_ID()").joined()
        try await server.run("UPDATE t SET stock=4")

        let inspect = try Repository.program("binlog-inspect")
        let listed = try await Command.run(inspect, ["--format", "transactions", "--thread", thread] + mysql.binlogFiles)
        #expect(listed.status == .code(0) && listed.text.contains(" \(thread) "), "\(listed.text) \(listed.errors)")
        let repaired = try await Command.flashback(["--repair", server.url, "--thread", thread, "--yes"])
        #expect(repaired.status == .code(0), "\(repaired.errors)")
        try await server.expect("SELECT * FROM t", ["1 10 4"])
    }
}
