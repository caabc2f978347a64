import ClusterAPI
import Common
import MySQLClient
import Testing

@testable import kingbus_ctl

/// What `doctor` finds wrong with a server.
@Suite struct DiagnosisTests {
    /// A server on which nothing is to be done, with changes. A value of nil removes a variable.
    private func server(_ changes: [String: String?] = [:]) -> ObservedServer {
        var variables = [
            "version": "8.4.3", "gtid_mode": "ON", "enforce_gtid_consistency": "ON", "log_bin": "ON", "binlog_format": "ROW",
            "binlog_row_image": "FULL", "binlog_row_metadata": "FULL", "binlog_checksum": "CRC32", "log_replica_updates": "ON",
            "binlog_expire_logs_seconds": "2592000", "sync_binlog": "1", "innodb_flush_log_at_trx_commit": "1", "server_id": "1",
            "max_allowed_packet": "67108864", "rpl_semi_sync_source_enabled": "ON", "rpl_semi_sync_source_timeout": "4294967295",
            "rpl_semi_sync_source_wait_no_replica": "ON", "rpl_semi_sync_source_wait_for_replica_count": "1",
        ]
        for (name, value) in changes { variables[name] = value }
        var facts = ObservedServer()
        facts.variables = variables
        facts.version = variables["version"] ?? ""
        facts.waitsForACK = facts[Requirement.semiSyncSwitch] == "ON"
        facts.semiSyncReplicas = 1
        facts.persisted = [:]
        return facts
    }

    private func findings(_ server: ObservedServer) -> [Diagnosis.Finding] { Diagnosis(of: server).findings }

    @Test("on a server that is set up as it should be, nothing is to be done")
    func healthy() {
        #expect(findings(server()).isEmpty)
        #expect(Diagnosis(of: server()).script == "")
    }

    @Test(
        "each wrong setting is found, with the statements that correct it",
        arguments: [
            ("gtid_mode", "OFF_PERMISSIVE", true, ["SET PERSIST gtid_mode = ON_PERMISSIVE", "SET PERSIST gtid_mode = ON"]),
            ("enforce_gtid_consistency", "WARN", true, ["SET PERSIST enforce_gtid_consistency = ON"]),
            ("log_bin", "OFF", true, []),
            ("server_id", "0", true, ["SET PERSIST server_id = \(ObservedServer().unusedServerID)"]),
            ("binlog_format", "MIXED", true, ["SET GLOBAL binlog_format = ROW"]),
            ("binlog_row_image", "MINIMAL", false, ["SET PERSIST binlog_row_image = FULL"]),
            ("binlog_row_metadata", "MINIMAL", false, ["SET PERSIST binlog_row_metadata = FULL"]),
            ("binlog_checksum", "NONE", false, ["SET PERSIST binlog_checksum = CRC32"]),
            ("log_replica_updates", "OFF", false, ["SET PERSIST_ONLY log_replica_updates = ON"]),
            ("binlog_expire_logs_seconds", "3600", false, ["SET PERSIST binlog_expire_logs_seconds = 604800"]),
            ("sync_binlog", "0", true, ["SET PERSIST sync_binlog = 1"]),
            ("innodb_flush_log_at_trx_commit", "2", true, ["SET PERSIST innodb_flush_log_at_trx_commit = 1"]),
            ("max_allowed_packet", "1048576", false, ["SET PERSIST max_allowed_packet = 1073741824"]),
            ("rpl_semi_sync_source_timeout", "10000", true, ["SET PERSIST rpl_semi_sync_source_timeout = 4294967295"]),
            ("rpl_semi_sync_source_wait_point", "AFTER_COMMIT", true, ["SET PERSIST rpl_semi_sync_source_wait_point = AFTER_SYNC"]),
            ("version", "5.5.60", true, []),
            ("version", "10.11.6-MariaDB", true, []),
        ] as [(String, String, Bool, [String])])
    func wrong(name: String, value: String, isNecessary: Bool, statements: [String]) {
        let found = findings(server([name: value]))
        #expect(found.map(\.name) == [name] && found.first?.value == value)
        #expect(found.first?.necessary == isNecessary && found.first?.sql == statements)
    }

    @Test("a variable that the server does not have is right, and one that never expires, too")
    func absent() {
        #expect(findings(server(["binlog_row_metadata": nil, "binlog_expire_logs_seconds": "0"])).isEmpty)
    }

    @Test("an older server gets statements that it knows, and the advice to change its file")
    func older() {
        let found = findings(server(["version": "5.7.44-log", "sync_binlog": "0"]))
        #expect(found.map(\.sql) == [["SET GLOBAL sync_binlog = 1"]] && found.first?.remark?.contains("my.cnf") == true)
    }

    @Test("privileges that the user lacks are granted to its account")
    func privileges() {
        var server = server()
        server.grants = Grants(["GRANT REPLICATION SLAVE, SUPER ON *.* TO 'repl'@'%'"])
        #expect(findings(server).isEmpty)
        server.grants = Grants(["GRANT USAGE ON *.* TO 'o''neill'@'10.0.0.%'"])
        #expect(findings(server).map(\.sql) == [["GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO 'o''neill'@'10.0.0.%'"]])
    }

    @Test("nothing that makes commits wait is suggested before a replica is connected that ends the wait")
    func semiSync() {
        let off: [String: String?] = ["rpl_semi_sync_source_enabled": "OFF", "rpl_semi_sync_source_timeout": "10000"]
        var server = server(off)
        #expect(
            findings(server).map(\.sql) == [
                ["SET PERSIST rpl_semi_sync_source_timeout = 4294967295", "SET PERSIST rpl_semi_sync_source_enabled = ON"]
            ])
        server.semiSyncReplicas = 0
        #expect(findings(server).map(\.sql) == [[]])
        #expect(findings(server).allSatisfy { !$0.necessary })
        // Another replica may confirm what Kingbus does not have.
        server = self.server()
        server.semiSyncReplicas = 2
        #expect(findings(server).map(\.name) == ["semi-sync replicas"])
    }

    @Test("a server without the plugin gets the one of its release", arguments: [("8.0.25", "master"), ("8.4.3", "source")])
    func plugin(version: String, name: String) {
        var settings = server()
        settings.variables = settings.variables.filter { !$0.key.hasPrefix("rpl_semi_sync") }
        settings.version = version
        #expect(findings(settings).map(\.sql) == [["INSTALL PLUGIN rpl_semi_sync_\(name) SONAME 'semisync_\(name).so'"]])
    }

    @Test("a replica must log what it receives")
    func replica() {
        var server = server(["log_replica_updates": "OFF"])
        server.channels = [ReplicationChannel()]
        #expect(findings(server).map(\.necessary) == [true])
    }

    @Test("with --failover, each finding comes once, and the script changes neither replication nor the next start")
    func failover() {
        var server = server(["sync_binlog": "0", "replica_exec_mode": "IDEMPOTENT"])
        server.channels = [ReplicationChannel(name: "other")]
        #expect(findings(server).map(\.name) == ["sync_binlog"])
        let found = Diagnosis(of: server, forFailover: true).findings
        #expect(found.map(\.name) == ["sync_binlog", "channels", "replica_exec_mode"] && found.allSatisfy { $0.necessary })
        #expect(found.flatMap(\.sql) == ["SET PERSIST sync_binlog = 1", "SET PERSIST replica_exec_mode = STRICT"])
        #expect(found.contains { $0.remark?.contains("RESET REPLICA ALL FOR CHANNEL 'other'") == true })
        #expect(Diagnosis(of: self.server(["version": "5.7.44-log"]), forFailover: true).findings.map(\.name) == ["version"])
    }

    @Test("a server that pads CHAR columns loses that mode, and the namespace that it has padded", arguments: ["kb1", "kb1  "])
    func padding(source: String) {
        var (server, channel) = (server(["sql_mode": "ANSI_QUOTES,PAD_CHAR_TO_FULL_LENGTH"]), ReplicationChannel())
        (channel.source.host, channel.isReceiving, channel.isApplying) = (source, true, true)
        server.channels = [channel]
        server.checkRequirements()
        let repair = source == "kb1" ? [] : ["CHANGE REPLICATION SOURCE TO NETWORK_NAMESPACE = ''"]
        let wanted: [String] = ["STOP REPLICA"] + repair + ["SET PERSIST sql_mode = 'ANSI_QUOTES'", "START REPLICA"]
        #expect(server.findings(for: .replica, .warning).flatMap(\.remedy.statements) == wanted)
    }

    @Test("accounts that an upgrade would lock out are named, and the script sets no password")
    func nativeAccounts() throws {
        var server = server(["version": "8.0.33"])
        (server.hasNativePassword, server.grants) = (true, Grants(["GRANT ALL PRIVILEGES ON *.* TO `kingbus`@`%`"]))
        #expect(findings(server).map(\.sql) == [[]])
        let plugins = ["app": ServerAccounts.nativePlugin, "root": "auth_socket"]
        server.accounts = ServerAccounts(
            activePlugins: Set(plugins.values), unlocked: plugins.map { ServerAccounts.Account(user: $0.key, host: "%", plugin: $0.value) })
        let found = try #require(findings(server).first)
        #expect(found.meaning.hasPrefix("These accounts use mysql_native_password: 'app'@'%'. ") && found.sql.isEmpty && !found.necessary)
    }

    @Test("the script grants no privilege that an older replica may lack")
    func newerPrivilege() throws {
        var server = server()
        server.grants = Grants(["GRANT PROCESS ON *.* TO `kingbus`@`%`"])
        let found = Diagnosis(of: server, forFailover: true).findings
        let statements = found.map { $0.sql.joined(separator: "\n") }.joined(separator: "\n")
        #expect(statements.contains("GRANT RELOAD ON *.* TO `kingbus`@`%`"))
        #expect(!statements.contains("TRANSACTION_GTID_TAG"))
        #expect(found.contains { $0.remark?.contains("GRANT TRANSACTION_GTID_TAG") == true })
    }

    @Test("the script has all explanations in comments, whatever the server sends")
    func script() {
        let lines = Diagnosis(of: server(["binlog_format": "x\nDROP DATABASE shop;", "sync_binlog": "0"])).script.split(separator: "\n")
        #expect(lines.filter { !$0.hasPrefix("-- ") } == ["SET GLOBAL binlog_format = ROW;", "SET PERSIST sync_binlog = 1;"])
        #expect(lines.first == "-- necessary: binlog_format is x?DROP DATABASE shop;")
    }

    @Test(
        "advice depends on the kind of server",
        arguments: [
            (["version": "5.7.20", "binlog_checksum": "NONE", "group_replication_group_name": "a"], []),
            (["binlog_checksum": "NONE", "group_replication_group_name": "a"], ["binlog_checksum"]),
            (["max_connect_errors": "100", "skip_name_resolve": "OFF"], ["max_connect_errors"]),
            (["max_connect_errors": "100", "skip_name_resolve": "ON"], []),
            (["rpl_semi_sync_source_enabled": nil, "rpl_semi_sync_master_enabled": "ON"], ["semi-sync plugin"]),
            (["version_comment": "Kingbus binlog server 0.4.0", "sync_binlog": "0"], ["version"]),
            (["aurora_version": "3.05.2"], ["binlog retention hours"]), (["basedir": "/rdsdbbin/mysql/"], ["binlog retention hours"]),
        ] as [([String: String?], [String])])
    func kinds(changes: [String: String?], names: [String]) {
        #expect(findings(server(changes)).map(\.name) == names)
    }
}
