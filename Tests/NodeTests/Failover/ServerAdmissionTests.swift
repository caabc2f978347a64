import ClusterAPI
import Common
import LogFormat
import MySQLClient
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import NodeFailover
@testable import NodeOperations
@testable import NodeStatus

/// Which MySQL servers can be registered, and what may be cut from the binary log of one.
@Suite struct ServerAdmissionTests {
    private static let sealer = Sealer(key: [UInt8](repeating: 7, count: Sealer.keyBytes))
    private static let clusterUUID = "00000000-0000-0000-0000-0000000000c1"

    /// Only db1 and db2 are registered.
    private static func settings() -> ClusterSettings { ServerSamples.settings { _ = $0.unregister("db3") } }

    private func admission(
        _ name: String, url: String? = nil, password: String? = nil, to settings: ClusterSettings = Self.settings(), source: String = ""
    ) throws -> ServerAdmission {
        try ServerAdmission(
            ServerAddition(name: name, url: url ?? "mysql://k@\(name):3306", password: password), to: settings,
            clusterUUID: Self.clusterUUID, sourceUUID: source, sealer: Self.sealer)
    }

    private func code(_ body: () throws -> Void) -> String? {
        do { try body() } catch { return (error as? AdminError)?.code }
        return nil
    }

    private static func pool(oversubscribe: Int) -> [String: String] {
        ["thread_handling": "pool-of-threads", "thread_pool_oversubscribe": "\(oversubscribe)", "max_connections": "151"]
    }

    struct Case: Sendable {
        var title: String
        var name = "db3"
        var change: @Sendable (inout ObservedServer) -> Void
        var code: String?
    }

    @Test(arguments: [
        Case(title: "a replica of the cluster") { $0.channels[0].sourceUUID = clusterUUID },
        Case(title: "a setting is wrong", change: { $0.variables["log_bin"] = "OFF" }, code: "server_settings"),
        Case(title: "it has a filter", change: { $0.channels[0].filters = ["replicate_do_db": "a"] }, code: "server_settings"),
        Case(title: "it is delayed", change: { $0.channels[0].delaySeconds = 60 }, code: "server_settings"),
        Case(title: "it has the server_id of db2", change: { $0.serverID = 2 }, code: "server_settings"),
        Case(title: "it is in a group", change: { $0.variables["group_replication_group_name"] = "a" }, code: "server_settings"),
        Case(title: "it ignores binlog errors", change: { $0.variables["binlog_error_action"] = "IGNORE_ERROR" }, code: "server_settings"),
        Case(title: "it truncates values", change: { $0.variables["replica_type_conversions"] = "ALL_LOSSY" }, code: "server_settings"),
        Case(title: "its clients write no binlog", change: { $0.variables["init_connect"] = "SET SQL_LOG_BIN=0" }, code: "server_settings"),
        Case(title: "it audits logins") { $0.variables["init_connect"] = "SET sql_log_bin = 0; CALL audit.login(); SET sql_log_bin = ON" },
        Case(title: "it has Percona's thread pool", change: { $0.variables.merge(pool(oversubscribe: 3)) { $1 } }, code: "server_settings"),
        Case(title: "its pool has a thread for each connection") { $0.variables.merge(pool(oversubscribe: 151)) { $1 } },
        Case(title: "a registered server that truncates values gets a new password", name: "db2") {
            $0.variables["replica_type_conversions"] = "ALL_LOSSY"
        },
        Case(title: "it has the old plugin") { $0.variables["rpl_semi_sync_master_enabled"] = "OFF" },
        Case(title: "a registered server with a filter gets a new password", name: "db2") {
            $0.channels[0].filters = ["replicate_do_db": "a"]
        },
        Case(title: "it has another channel", change: { $0.channels.append(.init(name: "other")) }, code: "other_channel"),
        Case(
            title: "it replicates from another server", change: { $0.channels[0].sourceUUID = ServerSamples.uuid("db1") },
            code: "other_source"),
        Case(
            title: "it has transactions of its own", change: { $0.executed = ServerSamples.set("db1:1-10,db3:1") },
            code: "own_transactions"),
        Case(title: "it lacks transactions") { $0.executed = ServerSamples.set("db1:1-3") },
        Case(title: "it is another server's copy", change: { $0.serverUUID = ServerSamples.uuid("db2") }, code: "server_exists"),
        Case(
            title: "the name belongs to another server", name: "db2", change: { $0.serverUUID = ServerSamples.uuid("db3") },
            code: "server_exists"),
        Case(title: "the primary again, which is ahead", name: "db1") { $0.executed = ServerSamples.set("db1:1-12") },
    ])
    func `a server is registered if it could become the primary`(given: Case) throws {
        var facts = ServerSamples.facts(given.name)
        given.change(&facts)
        facts.checkRequirements()
        let admission = try admission(given.name)
        #expect(
            code { try admission.check(facts, Self.settings(), log: ServerSamples.set("db1:1-10"), serverIDs: ["db1": 1, "db2": 2]) }
                == given.code)
    }

    @Test(arguments: [("db1:1-12", "The cluster may be lagging"), ("db1:1-10,db3:1", "If it were promoted")])
    func `a new copy is advised without a condition only for a server's own transactions`(executed: String, hint: String) throws {
        var facts = ServerSamples.facts("db3")
        facts.executed = ServerSamples.set(executed)
        facts.checkRequirements()
        let admission = try admission("db3")
        let error = #expect(throws: AdminError.self) {
            try admission.check(facts, Self.settings(), log: ServerSamples.set("db1:1-10"), serverIDs: [:])
        }
        #expect(error?.hint.hasPrefix(hint) == true)
    }

    @Test func `two servers cannot have the same address, and there is a limit`() throws {
        var settings = Self.settings()
        let place = { (admission: ServerAdmission) in code { try admission.checkPlace(settings, serverUUID: ServerSamples.uuid("db3")) } }
        #expect(place(try admission("db3", url: "mysql://other@db2")) == "server_exists")
        #expect(place(try admission("db3")) == nil)
        for number in settings.failover.servers.count..<FailoverSettings.maxServers {
            let server = RegisteredServer(name: "s\(number)", url: "mysql://k@s\(number)", sealedPassword: [], serverUUID: "\(number)")
            settings.register(server, at: 1)
        }
        #expect(place(try admission("db3")) == "too_many_servers")
    }

    @Test func `the first server must be the one that is pulled from`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        func place(_ name: String, source: String = "") throws -> String? {
            let admission = try admission(name, to: settings, source: source)
            return code { try admission.checkPlace(settings, serverUUID: ServerSamples.uuid(name)) }
        }
        #expect(try place("db1") == nil)
        settings.upstream.urls = ["mysql://repl@db1:3306"]
        #expect(try place("db1") == nil && place("db2") == "not_upstream")
        // The server's own UUID counts more than its name.
        #expect(try place("db1", source: ServerSamples.uuid("db2")) == "not_upstream")
        #expect(try place("db2", source: ServerSamples.uuid("db2")) == nil)
    }

    @Test(arguments: [
        ("8.0.25", "server_version"), ("5.7.44-log", "server_version"), ("8.0.26", nil), ("9.7.4", nil), ("11.4.2-MariaDB", "mariadb"),
        ("5.5.5-10.11.6-MariaDB", "mariadb"),
    ])
    func `only versions with the needed variables are accepted`(version: String, expected: String?) {
        #expect(code { try ServerAdmission.checkVersion(version) } == expected)
    }

    @Test(arguments: ["", "a b", "a/b", "..", "ä", String(repeating: "a", count: 65)])
    func `a name must fit into a path`(name: String) {
        #expect(code { _ = try admission(name, url: "mysql://k@db3") } == "bad_request")
    }

    @Test func `a stored password is only used for the server that it was meant for`() throws {
        func password(of admission: ServerAdmission) throws -> String {
            let sealed = admission.server.sealedPassword
            return sealed.isEmpty ? "" : String(decoding: try Self.sealer.open(sealed, label: Sealer.serverPasswordLabel), as: UTF8.self)
        }
        var settings = Self.settings()
        let first = try admission("db2", password: "one", to: settings)
        settings.register(first.server, at: 1)
        #expect(try password(of: admission("db2", to: settings)) == "one")
        #expect(try password(of: admission("db2", url: "mysql://k@elsewhere", to: settings)) == "")
        #expect(try password(of: admission("db2", password: "two", to: settings)) == "two")
        #expect(!"\(ServerAddition(name: "db2", url: "mysql://k:hidden@db2", password: "hidden"))".contains("hidden"))
    }

    // MARK: - Changes while servers are registered

    @Test func `the upstream cannot be changed by hand, and not be started while there is no primary`() throws {
        var settings = Self.settings()
        #expect(code { try settings.checkUpstreamIsFree() } == "servers_registered")
        #expect(code { try settings.checkPrimaryIsOpen() } == nil)
        _ = settings.closePrimary(of: 1, because: .silence, at: 1)
        #expect(code { try settings.checkPrimaryIsOpen() } == "change_in_progress")
        let free = ClusterSettings(segmentSize: 1 << 20)
        #expect(
            code {
                try free.checkUpstreamIsFree(); try free.checkPrimaryIsOpen()
            } == nil)
    }

    @Test func `only a primary that was replaced and has not been started since may cut transactions`() throws {
        let surplus = ServerSamples.set("db1:11-12")
        func trim(_ name: String, _ settings: inout ClusterSettings, earlier: GTIDSet = GTIDSet()) -> String? {
            do throws(AdminError) { try settings.trim(name, to: surplus, earlier: earlier) } catch { return error.code }
            return nil
        }
        var settings = Self.settings()
        for name in ["db1", "db2"] {
            let result = trim(name, &settings)
            #expect(result == "not_trimmed", "\(name)")
        }
        _ = settings.closePrimary(of: 1, because: .silence, at: 1)
        // It may have to become the primary again.
        #expect(trim("db1", &settings) == "not_trimmed")
        _ = settings.choosePrimary("db2", of: 2, at: 1)
        _ = settings.openPrimary("db2", of: 2, at: 1)
        var result = trim("db1", &settings, earlier: ServerSamples.set("db1:10"))
        #expect(result == "not_trimmed" && settings.failover["db1"]?.surplus == GTIDSet())
        result = trim("db1", &settings)
        #expect(result == nil && settings.failover["db1"]?.standing == .left && settings.failover["db1"]?.surplus == surplus)
        _ = settings.setStanding(.left, of: "db1", reason: "its commits did not wait")
        result = trim("db1", &settings)
        #expect(result == "not_trimmed")
        for standing in [RegisteredServer.Standing.fenced, .undone, .held] {
            _ = settings.setStanding(standing, of: "db1")
            result = trim("db1", &settings)
            #expect(result == "not_trimmed", "\(standing)")
        }
    }

    @Test func `transactions that were cut are covered, and those that the server still has are undone`() {
        let surplus = ServerSamples.set("db1:11-12")
        var view = ServerSamples.overview({ settings in
            _ = settings.closePrimary(of: 1, because: .silence, at: 1)
            _ = settings.choosePrimary("db2", of: 2, at: 1)
            _ = settings.openPrimary("db2", of: 2, at: 1)
            _ = settings.setStanding(.left, of: "db1", surplus: surplus)
        }).view
        view["db2"].facts!.isReadOnly = false
        view["db2"].facts!.waitsForACK = true
        view["db2"].facts!.channels[0] = .init()
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK, view["db1"].facts!.isOffline) = (true, false, true)
        #expect(FailoverDecision(view).next == .perform(.skip(surplus), on: "db1"))
        view["db1"].facts!.executed = ServerSamples.set("db1:1-12")
        #expect(FailoverDecision(view).next == .perform(.examine(surplus, unprovedReason: nil), on: "db1"))
        view["db1"].evidence = .init(skipped: surplus)
        #expect(FailoverDecision(view).next == .change(.standing(.undone, of: "db1", surplus: surplus)))
    }

    @Test func `what a person has accepted does not hold a former primary again`() {
        for reason in ["", "it was shut down while commits waited"] {
            var view = ServerSamples.overview({ settings in
                _ = settings.closePrimary(of: 1, because: .silence, at: 1)
                _ = settings.choosePrimary("db2", of: 2, at: 1)
                _ = settings.openPrimary("db2", of: 2, at: 1)
                _ = settings.setStanding(.fenced, of: "db1", reason: reason)
            }).view
            (view["db2"].facts!.isReadOnly, view["db2"].facts!.waitsForACK) = (false, true)
            view["db2"].facts!.channels[0] = .init()
            (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK, view["db1"].facts!.isOffline) = (true, false, true)
            view["db1"].facts!.executed = ServerSamples.set("db1:1-11")
            let isUndone = FailoverDecision(view).next == .change(.standing(.undoing, of: "db1", reason: "\(ServerSamples.set("db1:11"))"))
            #expect(isUndone == !reason.isEmpty)
        }
    }
}
