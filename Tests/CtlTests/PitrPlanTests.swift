import ClusterAPI
import Common
import MySQLClient
import Terminal
import Testing

@testable import DataRecovery
@testable import kingbus_ctl

/// The decisions of `pitr`. The log has the transactions 1 to 23, the backup 1 to 10, and the cut is before 20.
@Suite struct PitrPlanTests {
    private static let source = SampleStatus.source
    private static let own = "4e11fa47-71ca-11e1-9e33-c80aa9429562"
    private static let node = HostPort(host: "kb1", port: 3307)

    private func set(_ ranges: String) throws -> GTIDSet { try GTIDSet(parsing: ranges.isEmpty ? "" : "\(Self.source):\(ranges)") }

    private func server(_ executed: String = "1-10", note: PitrNote? = nil) throws -> RestoredServer {
        var facts = ObservedServer()
        (facts.version, facts.serverID, facts.serverUUID) = ("8.4.3", 7, Self.own)
        facts.executed = try set(executed)
        let values = ["replica_parallel_workers": "4", "replica_preserve_commit_order": "ON", "sync_binlog": "1"]
        return RestoredServer(replica: ReplicaServer(facts: facts), values: values, noteText: note?.text ?? "", hasDatabases: true)
    }

    private func plan(_ server: RestoredServer, skip: String = "") throws -> PitrPlan {
        PitrPlan(server: server, before: try GTID(parsing: "\(Self.source):20"), goal: try set("1-19"), skip: try set(skip))
    }

    private func refusal(_ plan: PitrPlan, purged: String = "1-5") throws -> String {
        let (log, purged) = (try set("1-23"), try set(purged))
        do throws(ToolError) { try plan.check(log: log, purged: purged) } catch { return error.message }
        return "accepted"
    }

    @Test("a backup with one transaction after the cut is refused, also if it lacks earlier ones")
    func gaps() throws {
        #expect(try refusal(plan(server("1-7:9-10"))) == "accepted")
        #expect(try refusal(plan(server("1-10:21"))).hasSuffix("after the recovery point: \(Self.source):21"))
        #expect(try refusal(plan(server("1-10")), purged: "1-11").hasSuffix("has purged: \(Self.source):11"))
        #expect(try refusal(plan(server("1-10"), skip: "11"), purged: "1-11") == "accepted")
    }

    @Test("a later run may skip more, and remembers what earlier runs have skipped")
    func skips() throws {
        let note = try plan(server(), skip: "15").note
        #expect(try refusal(plan(server("1-12:15", note: note), skip: "15:17")) == "accepted")
        let ended = String(try #require(try plan(server(), skip: "15").ending.last).drop { $0 != "'" }.dropFirst().dropLast())
        let request = PitrRequest(
            time: nil, until: nil, timeZone: nil, before: nil, skip: [], databases: [], acceptedErrant: [], workers: 1, isWithoutSync: false
        )
        var end = LocateAnswer()
        end.previous = LocatedTransaction(
            gtid: "\(Self.source):22", time: "", microseconds: 0, file: "", position: 4, serverID: 1, summary: "")
        for earlier in [note, try #require(PitrNote(parsing: ended))] {
            let log = PitrNodes.Log(executed: try set("1-23"), purged: GTIDSet())
            let next = try request.plan(for: server("1-12:15", note: earlier), to: end, beforePoint: set("1-22"), log)
            #expect(try next.skip == set("15"))
            // The server must not get transactions that the plan has not checked.
            #expect(next.beginning(from: Self.node, user: "repl", password: nil).joined().contains("repl+before=\(Self.source):24"))
        }
        let executed = try refusal(plan(server("1-12:15", note: note), skip: "12:15"))
        #expect(executed.hasSuffix("already executed GTIDs listed in --skip: \(Self.source):12"))
        // The server must remember a skipped transaction even if it needs no other one.
        #expect(try !plan(server("1-18"), skip: "19").isAtRecoveryPoint)
        // It was interrupted before it skipped anything.
        #expect(try refusal(plan(server(note: note))) == "accepted")
    }

    @Test("an older release, a member of a group, and a server that the cluster knows are refused")
    func servers() throws {
        var status = try SampleStatus.status(SampleStatus.json())
        var registered: [ServerStatus] = []
        func refusal(_ change: (inout ObservedServer) -> Void = { _ in }) throws -> String {
            var server = try server()
            change(&server.replica.facts)
            do throws(ToolError) { try server.check(in: status, registered: registered, log: GTIDSet()) } catch { return error.message }
            return "accepted"
        }
        #expect(try refusal() == "accepted")
        #expect(try refusal { $0.version = "5.6.51" }.hasSuffix("MySQL 5.6.51"))
        #expect(try refusal { $0.variables["group_replication_group_name"] = Self.source }.hasSuffix("Group Replication member"))
        // Without a note, the channel is somebody else's.
        #expect(try refusal { $0.channels = [ReplicationChannel(name: PitrPlan.channel)] }.contains("a stopped replication"))
        var gone = try #require(status.replicas.first)
        gone.serverUUID = Self.own
        status.goneReplicas = [GoneReplica(gone, lastSeen: "")]
        #expect(try refusal().contains("server_uuid as the replica"))
        registered = [
            ServerStatus(
                name: "db2", address: "db2:3306", serverUUID: Self.own, role: .replica, standing: .member, priority: 100, version: nil,
                readOnly: nil, lagSeconds: nil, missingGTIDSet: nil, surplusGTIDSet: nil, reachedBy: [], problems: [])
        ]
        #expect(try refusal().contains("server_uuid as the registered server db2"))
    }

    @Test("a server that minds the letter case of names is refused if the primary ignores it")
    func letterCase() throws {
        var restored = try server()
        try restored.check(lowerCaseTableNames: 0)
        #expect(throws: ToolError.self) { try restored.check(lowerCaseTableNames: 1) }
        restored.ignoresLetterCase = true
        try restored.check(lowerCaseTableNames: 1)
    }

    @Test("InnoDB's threads for the redo log are off only while the recovery runs")
    func logWriterThreads() throws {
        var restored = try server()
        restored.values = ["innodb_log_writer_threads": "ON"]
        #expect(
            try plan(restored).beginning(from: Self.node, user: "repl", password: nil).contains(
                "SET GLOBAL innodb_log_writer_threads = OFF"))
        #expect(try plan(restored).ending.contains("SET GLOBAL innodb_log_writer_threads = ON"))
    }

    @Test(
        "a release that can hang with limited relay logs gets no workers",
        arguments: [("8.0.37", 8), ("8.0.38", 0), ("8.4.2", 0), ("9.7.4", 8)])
    func limitedRelayLogs(version: String, workers: Int) throws {
        var restored = try server()
        (restored.replica.facts.version, restored.limitsRelayLogs) = (version, true)
        let statements = try plan(restored).beginning(from: Self.node, user: "repl", password: nil)
        #expect(statements.contains("SET GLOBAL replica_parallel_workers = \(workers)"))
    }

    @Test("a later run restores the values from before the first run, and the user's own text")
    func formerValues() throws {
        var first = try server()
        first.noteText = "SET @a = 'it''s */'"
        var begun = try plan(first)
        begun.isWithoutSync = true
        #expect(PitrNote(parsing: begun.note.text) == begun.note)
        var second = try server(note: begun.note)
        second.values.merge(["replica_parallel_workers": "8", "sync_binlog": "0"]) { $1 }
        #expect(try plan(second).beginning(from: Self.node, user: "repl", password: nil).contains("SET GLOBAL sync_binlog = 1"))
        #expect(try plan(second).ending == begun.ending)
        #expect(begun.ending.contains("SET GLOBAL replica_parallel_workers = 4, sync_binlog = 1"))
        #expect(begun.ending.last == "SET GLOBAL init_replica = 'SET @a = ''it''''s */'''")
    }

    @Test(
        "a text that the command has not written is not a note",
        arguments: ["", "before= skip= saved=no general_log=ON", "before= skip= saved=no sync_binlog=1;DROP", "before=x skip= saved=no"])
    func foreignNote(fields: String) { #expect(PitrNote(parsing: "/* kingbus_pitr \(fields) */") == nil) }

    // MARK: - Watching

    private func sample(
        _ executed: String, received: String = "", position: UInt64 = 4, _ change: (inout ReplicationChannel) -> Void = { _ in }
    ) throws -> PitrWatch.Sample {
        var channel = ReplicationChannel(name: PitrPlan.channel)
        (channel.source, channel.isReceiving, channel.isConnected, channel.isApplying) = (Self.node, true, true, true)
        change(&channel)
        return PitrWatch.Sample(executed: try set(executed), channel: channel, received: try set(received), position: position)
    }

    /// The actions as letters: wait, end, change the node, applier error, or the exit code of a failure.
    private func actions(_ samples: [(seconds: Int, sample: PitrWatch.Sample)]) throws -> String {
        var watch = PitrWatch(try plan(server()), clusterUUID: "cluster", nodeCount: 2)
        return samples.map { seconds, sample in
            switch watch.take(sample, at: .seconds(seconds)) {
            case .wait: "w"
            case .finish: "e"
            case .changeNode: "c"
            case .reportApplierError: "a"
            case .fail(let error): "\(error.code.exitCode)"
            }
        }.joined(separator: " ")
    }

    @Test("a silent node is left, but not during a large transaction, or if the server has received everything")
    func silence() throws {
        let (idle, receiving, full) = (try sample("1-10"), try sample("1-10", position: 900), try sample("1-10", received: "11-19"))
        #expect(try actions([(0, idle), (29, idle), (30, idle), (31, idle), (120, idle)]) == "w w c w 69")
        #expect(try actions([(0, idle), (29, receiving), (58, receiving)]) == "w w w")
        #expect(try actions([(0, full), (500, full), (501, sample("1-19"))]) == "w w e")
    }

    @Test("a refusal ends the recovery after all nodes were tried, and after the relay log is applied")
    func refusals() throws {
        let refuse: (inout ReplicationChannel) -> Void = { ($0.isReceiving, $0.isConnected, $0.receiverError) = (false, false, "purged") }
        let (idle, busy) = (try sample("1-10", refuse), try sample("1-10", received: "11", refuse))
        #expect(try actions([(0, idle), (2, idle), (4, idle), (6, idle)]) == "w c c 1")
        #expect(try actions([(0, busy), (2, busy), (4, busy), (200, busy)]) == "w c c c")
    }

    @Test("a stopped applier, another source, and a transaction after the cut end the recovery")
    func failures() throws {
        #expect(try actions([(0, sample("1-10") { ($0.isApplying, $0.applierError) = (false, "no row") })]) == "a")
        #expect(try actions([(0, sample("1-10") { $0.isApplying = false })]) == "1")
        #expect(try actions([(0, sample("1-10") { $0.sourceUUID = Self.source })]) == "1")
        #expect(try actions([(0, sample("1-20"))]) == "1")
    }

    @Test("the progress shows the share and the time that is left")
    func progress() {
        let text = PitrRun.progress(done: 50, of: 200, ProgressRate())
        #expect(text.hasPrefix("[#####---------------] 50 of 200 transactions, ") && text.hasSuffix(" left"))
    }
}
