import ArgumentParser
import ClusterAPI
import Common
import MySQLClient
import MySQLWire
import Testing

@testable import ClusterSetup
@testable import kingbus_ctl

/// Which servers can replicate from the cluster, and how they are attached.
@Suite struct AttachmentTests {
    private static let source = SampleStatus.source
    private static let own = "4e11fa47-71ca-11e1-9e33-c80aa9429562"

    private func replica(_ executed: String = "\(source):1-20", version: String = "8.4.3") throws -> ReplicaServer {
        var facts = ObservedServer()
        (facts.version, facts.serverID, facts.serverUUID) = (version, 7, Self.own)
        facts.variables = ["gtid_mode": "ON"]
        facts.executed = try GTIDSet(parsing: executed)
        return ReplicaServer(facts: facts)
    }

    /// A cluster of two nodes with transactions 1 to 23, of which 1 to 10 are purged. A replica reads from the first node.
    private func status() throws -> StatusAnswer {
        var status = try SampleStatus.status(SampleStatus.json())
        status.purgedGTIDSet = "\(Self.source):1-10"
        var other = status.members[0]
        other.name = "n2"
        other.mysql = "kb2:3307"
        status.members.append(other)
        return status
    }

    private func refusal(_ replica: ReplicaServer) throws -> String? {
        let attachment = Attachment(replica: replica, status: try status())
        do throws(ToolError) { try attachment.check() } catch { return error.message }
        return nil
    }

    @Test("the primary of another replica set gets no advice that destroys")
    func otherPrimary() throws {
        var server = try replica("\(Self.own):1-5")
        server.replicas = ["another"]
        let error = #expect(throws: ToolError.self) { try Attachment(replica: server, status: try status()).check() }
        #expect(error?.message.hasSuffix("primary of another replica set: 1 replica reads from it") == true)
        #expect(error?.hint == "check that you specified the right server and the right cluster")
    }

    @Test("a former upstream is served although it still lists the cluster as a replica")
    func formerUpstream() throws {
        var server = try replica()
        server.replicas = ["cluster"]
        var attachment = Attachment(replica: server, status: try status())
        attachment.status.serverUUID = "cluster"
        attachment.status.upstream.state = .running
        attachment.status.upstream.serverUUID = Self.own
        #expect(#expect(throws: ToolError.self) { try attachment.check() }?.message.hasSuffix("it is the cluster's upstream") == true)
        attachment.status.upstream.serverUUID = Self.source
        try attachment.check()
    }

    @Test("a server with a part of the log's transactions is served, unless what it lacks is purged")
    func sets() throws {
        #expect(try refusal(replica()) == nil)
        #expect(try refusal(replica("\(Self.source):1-5"))?.hasSuffix("the cluster has purged: \(Self.source):6-10") == true)
    }

    @Test("a node without a leader is no reason to copy a replica again")
    func noLeader() throws {
        var status = try status()
        status.leader = nil
        let error = #expect(throws: ToolError.self) { try Attachment(replica: replica("\(Self.source):1-24"), status: status).check() }
        #expect(error?.message == "n1 has no leader, so it cannot verify that the cluster has these transactions: \(Self.source):24")
    }

    @Test("a server with transactions of its own is refused, and they are named")
    func ownTransactions() throws {
        let replica = try replica("\(Self.source):1-20,\(Self.own):1-2")
        #expect(try refusal(replica)?.hasSuffix("does not have: \(Self.own):1-2") == true)
        #expect(try Attachment(replica: replica, status: status()).unknown().isOwn)
        // The cluster may still get these.
        let ahead = Attachment(replica: try self.replica("\(Self.source):1-24"), status: try status())
        #expect(try ahead.unknown().isOwn == false)
    }

    @Test("a server that cannot replicate by GTID, has the cluster's number, or is the cluster's source is refused")
    func unsuitable() throws {
        for change: (inout ReplicaServer) -> Void in [
            { $0.facts.variables["gtid_mode"] = "OFF" }, { $0.facts.serverID = 1 }, { $0.facts.serverID = 0 },
            { $0.replicas = [Self.source] },
        ] {
            var replica = try replica()
            change(&replica)
            #expect(try refusal(replica) != nil)
        }
    }

    private func statements(_ replica: ReplicaServer, password: String? = nil) throws -> [String] {
        Attachment(replica: replica, status: try status()).statements(user: "repl", password: password)
    }

    @Test("a replica gets all nodes with the same weight, and begins with the one that has fewer readers")
    func allNodes() throws {
        #expect(
            try statements(replica()) == [
                "SELECT asynchronous_connection_failover_add_source('', 'kb2', 3307, '', 60)",
                "SELECT asynchronous_connection_failover_add_source('', '127.0.0.1', 3307, '', 60)",
                "CHANGE REPLICATION SOURCE TO SOURCE_HOST='kb2', SOURCE_PORT=3307, SOURCE_USER='repl', SOURCE_PASSWORD='…', "
                    + "SOURCE_AUTO_POSITION=1, SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=1, SOURCE_CONNECTION_AUTO_FAILOVER=1, "
                    + "SOURCE_HEARTBEAT_PERIOD=1, "
                    + "SOURCE_SSL=1, GET_SOURCE_PUBLIC_KEY=1", "START REPLICA",
            ])
    }

    @Test("a replica that has sources already loses those that are no nodes")
    func otherSources() throws {
        var replica = try replica()
        replica.facts.channels = [ReplicationChannel()]
        replica.sources = [
            .init(address: HostPort(host: "kb2", port: 3307), weight: 60), .init(address: HostPort(host: "db1", port: 3306), weight: 60),
        ]
        #expect(
            try statements(replica).filter { !$0.hasPrefix("CHANGE") } == [
                "STOP REPLICA", "SELECT asynchronous_connection_failover_delete_source('', 'db1', 3306, '')",
                "SELECT asynchronous_connection_failover_add_source('', '127.0.0.1', 3307, '', 60)", "START REPLICA",
            ])
    }

    @Test("the primary of the registered servers gets the settings, and is not started")
    func primary() throws {
        var server = ServerStatus(
            name: "db1", address: "db1:3306", serverUUID: Self.own, role: .primary, standing: .member, priority: 100, version: nil,
            readOnly: false, lagSeconds: nil, missingGTIDSet: "", surplusGTIDSet: "", reachedBy: [], problems: [])
        // It is ahead of the cluster, which pulls from it.
        var replica = try replica("\(Self.source):1-23,\(Self.own):1-5")
        replica.replicas = [Self.source]
        replica.facts.channels = [ReplicationChannel()]
        var attachment = Attachment(replica: replica, status: try status(), registered: server, primary: "db1")
        try attachment.check()
        let statements = attachment.statements(user: "repl", password: nil)
        #expect(statements.count == 3 && statements[2].hasPrefix("CHANGE REPLICATION SOURCE TO "))
        #expect(attachment.warnings(host: HostPort(host: "db1", port: 3306)).first?.contains("START REPLICA is omitted") == true)

        // Kingbus starts former primaries itself, and nobody knows which server is next while there is no primary.
        server.standing = .undoing
        for primary in ["db2", nil] {
            var former = try self.replica()
            former.facts.channels = [ReplicationChannel()]
            attachment = Attachment(replica: former, status: try status(), registered: server, primary: primary)
            #expect(throws: ToolError.self) { try attachment.check() }
        }
        // Without settings, Kingbus could never start it.
        attachment = Attachment(replica: try self.replica(), status: try status(), registered: server, primary: "db2")
        try attachment.check()
        #expect(attachment.statements(user: "repl", password: nil).last?.hasPrefix("CHANGE REPLICATION SOURCE TO ") == true)
        // Nor could it with an old password.
        var refused = try self.replica()
        refused.facts.channels = [ReplicationChannel()]
        refused.facts.channels[0].receiverErrorCode = .accessDenied
        attachment = Attachment(replica: refused, status: try status(), registered: server, primary: "db2")
        try attachment.check()
        let repair = attachment.statements(user: "repl", password: nil)
        #expect(repair.first == "STOP REPLICA" && repair.last?.hasPrefix("CHANGE REPLICATION SOURCE TO ") == true)
        server.standing = .member
        attachment = Attachment(replica: try self.replica(), status: try status(), registered: server, primary: "db2")
        try attachment.check()
        #expect(attachment.statements(user: "repl", password: nil).last == "START REPLICA")
    }

    @Test("transactions that a server committed itself and lost are found")
    func lost() throws {
        var status = try status()
        status.executedGTIDSet += ",\(Self.own):1-9"
        let attachment = Attachment(replica: try replica("\(Self.source):1-20,\(Self.own):1-7"), status: status)
        #expect("\(try attachment.lost())" == "\(Self.own):8-9")
        #expect(try Attachment(replica: replica(), status: self.status()).lost().isEmpty)
    }

    @Test("an older replica gets the words that it knows, and a warning that it uses one node")
    func olderReplica() throws {
        let old = try replica(version: "5.7.44-log")
        #expect(
            try statements(old) == [
                "CHANGE MASTER TO MASTER_HOST='kb2', MASTER_PORT=3307, MASTER_USER='repl', MASTER_PASSWORD='…', MASTER_AUTO_POSITION=1, "
                    + "MASTER_CONNECT_RETRY=1", "START SLAVE",
            ])
        let warnings = Attachment(replica: old, status: try status()).warnings(host: HostPort(host: "db5", port: 3306))
        #expect(warnings.count == 3 && warnings[0].contains("127.0.0.1:3307") && warnings[1].contains("8.0.23"))
        #expect(warnings.last?.hasSuffix("CHANGE MASTER TO MASTER_SSL=1") == true)
    }

    @Test("a password is quoted in the statement that is run")
    func password() throws {
        #expect(try statements(replica(), password: #"a'b\c"#).contains { $0.contains(#"SOURCE_PASSWORD='a''b\\c', "#) })
    }

    @Test("the table of replicas says since when each reads")
    func table() throws {
        let json = String(decoding: SampleStatus.json(), as: UTF8.self).replacing(
            "\"lag_transactions\"", with: "\"since\":\"2026-01-31T10:20:30Z\",\"lag_transactions\"")
        let lines = ReplicaTable.text(try SampleStatus.status(Array(json.utf8)).replicas, hasTimes: true).split(separator: "\n")
        #expect(lines.count == 2 && lines[0].hasSuffix("SINCE") && lines[1].hasSuffix("2026-01-31T10:20:30Z"))
    }

    @Test("a server with the server_id of the upstream or of another replica is refused")
    func sameServerID() throws {
        var status = try status()
        (status.upstream.serverID, status.upstream.serverUUID) = (9, Self.source)
        func message(serverID: UInt32) throws -> String? {
            var replica = try replica()
            replica.facts.serverID = serverID
            do throws(ToolError) { try Attachment(replica: replica, status: status).check() } catch { return error.message }
            return nil
        }
        #expect(try message(serverID: 9)?.contains("the upstream has the same server_id 9") == true)
        #expect(try message(serverID: 2)?.contains("the replica at 127.0.0.1:5555 has the same server_id 2") == true)
        // The server itself is connected already.
        status.replicas[0].serverUUID = Self.own
        #expect(try message(serverID: 2) == nil)
    }

    @Test("if a transaction cannot be applied, the hint corrects the settings that can be the cause")
    func stoppedApplier() throws {
        var replica = try replica()
        replica.facts.variables.merge(["binlog_format": "STATEMENT", "log_bin": "ON", "log_replica_updates": "OFF"]) { $1 }
        #expect(replica.hintForStoppedApplier.hasPrefix("fix the error on the replica"))
        replica.facts.variables["log_replica_updates"] = "ON"
        #expect(replica.hintForStoppedApplier.contains("Run on that server: SET GLOBAL binlog_format = ROW."))
        replica.waitingFilters = ["replicate_do_db": "shop"]
        #expect(replica.hintForStoppedApplier.contains("Remove replicate_do_db from its my.cnf"))
    }

    @Test("a reset is advised only for transactions that the upstream lacks, too")
    func resetAdvice() throws {
        var status = try status()
        (status.upstream.lagBytes, status.upstream.lagSeconds, status.upstream.serverUUID) = (0, 0, Self.source)
        func advisesReset(_ executed: String, _ change: (inout UpstreamStatusAnswer) -> Void = { _ in }) throws -> Bool {
            var status = status
            change(&status.upstream)
            let attachment = Attachment(replica: try replica(executed), status: status)
            let error = #expect(throws: ToolError.self) { try attachment.check() }
            return error?.hint?.contains("RESET") == true
        }
        let own = "\(Self.source):1-20,\(Self.own):1"
        #expect(try advisesReset(own))
        #expect(try !advisesReset("\(Self.source):1-24"))
        #expect(try !advisesReset(own) { $0.state = .stopped })
        #expect(try !advisesReset(own) { $0.lagSeconds = 60 })
        #expect(try !advisesReset(own) { $0.serverUUID = Self.own })
        // The upstream may be a replica that is behind the primary, or behind this server.
        #expect(try !advisesReset("\(Self.source):1-20,5e11fa47-71ca-11e1-9e33-c80aa9429562:1"))
        status.executedGTIDSet += ",\(Self.own):1"
        #expect(try !advisesReset("\(Self.source):1-20,\(Self.own):1-2"))
    }

    @Test("a reset keeps the primary's transactions that are on their way, and waits until replication is stopped")
    func resetStatements() throws {
        var status = try status()
        (status.upstream.lagBytes, status.upstream.lagSeconds, status.upstream.serverUUID) = (0, 0, Self.source)
        func hint(isApplying: String) throws -> String {
            var replica = try replica(channel: ["Channel_Name": "", "Replica_SQL_Running": isApplying])
            replica.facts.executed = try GTIDSet(parsing: "\(Self.source):1-24,\(Self.own):1")
            let error = #expect(throws: ToolError.self) { try Attachment(replica: replica, status: status).check() }
            return error?.hint ?? ""
        }
        #expect(try hint(isApplying: "No").hasSuffix("SET GLOBAL gtid_purged = '\(Self.source):1-24'"))
        let running = try hint(isApplying: "Yes")
        #expect(running.contains("STOP REPLICA") && !running.contains("RESET"))
    }

    @Test(
        "TLS is switched on, unless that would activate old options without need",
        arguments: [
            (["Source_SSL_Allowed": "No"], true), (["Source_SSL_Allowed": "Yes", "Source_SSL_CA_File": "ca.pem"], true),
            (["Source_SSL_Allowed": "No", "Source_SSL_CA_File": "ca.pem"], false),
            (["Source_SSL_Allowed": "No", "Source_SSL_CA_File": "ca.pem", "Last_IO_Errno": "3159"], true),
        ])
    func tls(channel: [String: String], isOn: Bool) throws {
        let attachment = Attachment(replica: try replica(channel: channel), status: try status())
        #expect(attachment.statements(user: "repl", password: nil).joined().contains("SOURCE_SSL=1") == isOn)
        #expect(attachment.warnings(host: HostPort(host: "::1", port: 3306)).joined().contains("[::1]:3306 connects without TLS") == !isOn)
    }

    @Test func `a user that needs TLS gets it, without the unused options`() throws {
        var attachment = Attachment(
            replica: try replica(channel: ["Source_SSL_Allowed": "No", "Source_SSL_CA_File": "ca.pem"]), status: try status())
        attachment.userNeedsTLS = true
        #expect(attachment.statements(user: "repl", password: nil).joined().contains("SOURCE_SSL=1, SOURCE_SSL_CA=''"))
    }

    private func replica(channel: [String: String]) throws -> ReplicaServer {
        var replica = try replica()
        let columns = channel.sorted { $0.key < $1.key }
        replica.facts.channels = ReplicationChannel.all(
            in: ResultSet(columns: columns.map { .text($0.key) }, rows: [columns.map { Array($0.value.utf8) }]))
        return replica
    }

    @Test("a named channel is refused before anything is stopped")
    func namedChannel() throws {
        #expect(try refusal(replica(channel: ["Channel_Name": "main"]))?.contains("the replication channel 'main'") == true)
    }

    @Test("the filters of a server without a source get a warning, too")
    func waitingFilters() throws {
        var replica = try replica()
        replica.waitingFilters = ["replicate_do_db": "shop"]
        #expect(replica.findings.map(\.problem) == ["replicate_do_db is shop"])
    }

    @Test("filters, a delay and skipped errors get a warning, and only threads that ran are started again after a failure")
    func unusualReplica() throws {
        var replica = try replica(channel: [
            "Channel_Name": "", "Replica_IO_Running": "Connecting", "Replica_SQL_Running": "No", "SQL_Delay": "3600",
            "Replicate_Do_DB": "", "Replicate_Ignore_Table": "shop.audit",
        ])
        replica.facts.variables["replica_skip_errors"] = "1062"
        let attachment = Attachment(replica: replica, status: try status())
        let warnings = attachment.warnings(host: HostPort(host: "127.0.0.1", port: 3306))
        try #require(warnings.count == 3)
        #expect(
            warnings[0].contains("replicate_ignore_table is shop.audit") && warnings[1].contains("SOURCE_DELAY is 3600")
                && warnings[2].contains("1062"))
        #expect(attachment.resumption == "START REPLICA IO_THREAD")
        #expect(Attachment(replica: try self.replica(), status: try status()).resumption == nil)
    }

    @Test func `the statements are run only with --run, and never in a dry run`() throws {
        func isDryRun(_ options: String...) throws -> Bool { try AttachCommand.parse(["mysql://root@db5"] + options).isDryRun }
        let results = try [isDryRun(), isDryRun("--yes"), isDryRun("--run", "--dry-run"), isDryRun("--run"), isDryRun("--run", "--yes")]
        #expect(results == [true, true, true, false, false])
    }
}
