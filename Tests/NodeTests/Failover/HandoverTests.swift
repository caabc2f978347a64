import ClusterAPI
import Common
import Hummingbird
import LogFormat
import MySQLClient
import Testing

@testable import NodeAdmin
@testable import NodeFailover
@testable import NodeStatus

/// What Kingbus changes at a server that it takes over or gives back.
@Suite struct HandoverTests {
    private static let semiSync = Requirement.semiSyncSwitch

    /// A server before Kingbus, without plugins.
    private func plain(_ name: String, _ change: (inout ServerInventory) -> Void = { _ in }) -> ServerInventory {
        var facts = ServerSamples.facts(name)
        let isPrimary = name == "db1"
        facts.variables = [
            "read_only": isPrimary ? "OFF" : "ON", "super_read_only": "OFF", "replica_net_timeout": "60", "version": "9.7.4",
        ]
        facts.variables["skip_replica_start"] = "OFF"
        (facts.persisted, facts.waitsForACK, facts.isSuperReadOnly) = ([:], false, false)
        if isPrimary { facts.channels = [] } else { facts.channels[0].sourceUUID = ServerSamples.uuid("db1") }
        var inventory = ServerInventory(replica: ReplicaServer(facts: facts))
        if !isPrimary {
            inventory.channel = .init(
                source: "10.0.0.1:3306", sourceUUID: ServerSamples.uuid("db1"), user: "r", options: ["SOURCE_RETRY_COUNT=9"])
        }
        change(&inventory)
        return inventory
    }

    /// The same server while it is registered.
    private func taken(_ name: String, isPrimary: Bool) -> ServerInventory {
        plain(name) { inventory in
            inventory.plugins = ["clone", "rpl_semi_sync_source"]
            let closed = isPrimary ? "OFF" : "ON"
            inventory.replica.facts.variables.merge([
                "read_only": closed, "super_read_only": closed, Self.semiSync: isPrimary ? "ON" : "OFF",
            ]) { $1 }
            inventory.replica.facts.persisted = ["super_read_only": "ON", "skip_replica_start": "ON"]
            (inventory.replica.facts.isReadOnly, inventory.replica.facts.waitsForACK) = (!isPrimary, isPrimary)
            inventory.replica.facts.semiSyncReplicas = isPrimary ? 1 : 0
        }
    }

    private func settings(_ configurations: [ServerInventory], _ change: (inout ClusterSettings) -> Void = { _ in }) -> ClusterSettings {
        ServerSamples.settings { settings in
            for inventory in configurations {
                settings.remember(inventory.formerSettings(asPrimary: inventory.facts.channel == nil)!)
            }
            change(&settings)
        }
    }

    private func handback(_ name: String, _ inventory: ServerInventory, _ settings: ClusterSettings, keeps: Bool = false)
        -> Handback
    {
        Handback(of: settings.failover[name]!, inventory, in: settings, keepsReplication: keeps, clusterUUID: "c")
    }

    @Test func `a server is checked as it will be, and only what is missing is changed`() {
        let new = Takeover(of: plain("db2"), role: .replica, isCandidate: true, clone: .wanted, clusterUUID: "c")
        #expect(new.plugins == [.semiSync, .clone] && new.movesReplication)
        #expect(new.expected.channel?.sourceUUID == "" && new.expected.findings(for: .primary, .obstacle).isEmpty)
        var attached = taken("db2", isPrimary: false)
        attached.replica.facts.channels[0].sourceUUID = "c"
        #expect(Takeover(of: attached, role: .replica, isCandidate: true, clone: .wanted, clusterUUID: "c").changes(isNew: false) == [])
        #expect(
            Takeover(of: plain("db2"), role: .untouched, isCandidate: true, clone: .wanted, clusterUUID: "c").changes(isNew: false) == [])
        #expect(
            Takeover(of: plain("db1"), role: .primary, isCandidate: true, clone: .wanted, clusterUUID: "c").changes(isNew: true).contains {
                $0.contains("every commit waits")
            })
    }

    @Test func `the plans name the syncs that a registration sets, and that leave takes back`() {
        let relaxed = plain("db2") { $0.replica.facts.variables["sync_binlog"] = "0" }
        let takeover = Takeover(of: relaxed, role: .replica, isCandidate: true, clone: .wanted, clusterUUID: "c")
        #expect(takeover.changes(isNew: true).contains { $0.contains("sync_binlog=1") && $0.contains("one more fsync") })
        #expect(!takeover.changes(isNew: false).contains { $0.contains("sync_binlog") })
        var settings = settings([plain("db1"), relaxed])
        settings.remember(relaxed.record(of: ["sync_binlog"]), of: relaxed.facts.serverUUID)
        var synced = taken("db2", isPrimary: false)
        synced.replica.facts.variables["sync_binlog"] = "1"
        #expect(handback("db2", synced, settings).changes.contains { $0.hasPrefix("restore sync_binlog=0,") })
    }

    @Test func `a copy starts read-only after leave, although its my.cnf lacks the line of the others`() throws {
        let model = try #require(plain("db2") { $0.options = ["read_only"] }.formerSettings(asPrimary: false))
        #expect(plain("db3").formerSettings(like: model).variables["read_only"]?.persisted == "ON")
        #expect(plain("db3") { $0.options = ["read_only"] }.formerSettings(like: model).variables == model.variables)
    }

    @Test(arguments: [false, true]) func `a former primary with enabled events keeps super_read_only`(keepsReplication: Bool) {
        let settings = settings([plain("db1"), plain("db2")])
        var inventory = taken("db2", isPrimary: false)
        #expect(handback("db2", inventory, settings, keeps: keepsReplication).settings.contains("RESET PERSIST IF EXISTS super_read_only"))
        inventory.enabledEvents = ["shop.beat"]
        let handback = handback("db2", inventory, settings, keeps: keepsReplication)
        #expect(!handback.settings.contains { $0.contains("super_read_only") || $0.contains("read_only = OFF") })
        #expect(!handback.script.contains { $0.contains("super_read_only") })
        #expect(handback.warnings.contains { $0.contains("shop.beat") })
    }

    @Test(arguments: ["PROCESS", "EVENT"]) func `a replica whose events cannot be seen leaves with a warning`(privilege: String) {
        var inventory = taken("db2", isPrimary: false)
        inventory.replica.facts.grants = Grants(["GRANT \(privilege) ON *.* TO `kingbus`@`%`"])
        let warnings = handback("db2", inventory, settings([plain("db1"), plain("db2")]), keeps: false).warnings
        #expect(warnings.contains { $0.contains("cannot see this server's scheduled events") } == (privilege != "EVENT"))
    }

    @Test func `a missing plugin needs no restart`() {
        var facts = plain("db2").facts
        facts.isSuperReadOnly = true
        facts.checkRequirements()
        #expect(
            facts.findings.first { $0.name == "semi-sync" }?.remedy.hint(at: nil)
                == "Run on that server: SET GLOBAL super_read_only = OFF; INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'; "
                + "SET GLOBAL super_read_only = ON.")
    }

    @Test func `the settings from before the first change are kept, also in the log's bytes`() throws {
        var settings = settings([plain("db1"), plain("db2"), taken("db2", isPrimary: false)])
        #expect(settings.formerSettings.count == 2 && settings.formerSettings[1].variables["super_read_only"]?.persisted == nil)
        (settings.name, settings.sealedServerLogin, settings.featureLevel) = ("shop", [1], .six)
        settings.upstream.setAcknowledging(.off)
        let marked = ["db2", "db1"].map { settings.setLeaving(true, of: $0) }
        #expect(marked == [true, false])
        let bytes = settings.encoded()
        let decoded = try ClusterSettings(decoding: bytes.span.bytes)
        #expect(decoded == settings)
    }

    @Test func `a replica gets its former source, options and variables`() {
        let script = handback("db2", taken("db2", isPrimary: false), settings([plain("db1"), plain("db2")])).script
        #expect(script.contains { $0.contains("SOURCE_HOST='10.0.0.1'") && $0.contains("USER='r'") && $0.hasSuffix("RETRY_COUNT=9") })
        #expect(script.contains("SET GLOBAL super_read_only = OFF") && !script.contains("SET GLOBAL read_only = OFF"))
        #expect(script.suffix(2) == ["UNINSTALL PLUGIN rpl_semi_sync_source", "UNINSTALL PLUGIN clone"])
    }

    @Test func `after a failover, a server whose my.cnf is for another role starts in its new one`() {
        let replica = plain("db2") { $0.options = ["read_only"] }
        let settings = settings([plain("db1"), replica], ServerSamples.replace)
        let primary = handback("db2", taken("db2", isPrimary: true), settings)
        #expect(primary.settings.contains("SET PERSIST_ONLY read_only = OFF") && primary.settings.contains("RESET REPLICA ALL"))
        let former = handback("db1", taken("db1", isPrimary: false), settings)
        #expect(former.settings.contains("SET PERSIST_ONLY read_only = ON") && former.source?.source == "db2:3306")
        #expect(former.warnings.contains { $0.contains("will have super_read_only=OFF") })
    }

    @Test(arguments: [(2, false), (1, true)])
    func `semi-synchronous replication stays on only if other replicas acknowledge`(replicas: Int, isSwitchedOff: Bool) {
        let before = plain("db1") { ($0.replica.facts.variables[Self.semiSync], $0.plugins) = ("ON", ["rpl_semi_sync_source"]) }
        var now = taken("db1", isPrimary: true)
        now.acknowledgers = Set(["c", "replica"].prefix(replicas))
        let plan = handback("db1", now, settings([before]))
        #expect(plan.script.contains("SET GLOBAL \(Self.semiSync) = OFF") == isSwitchedOff && plan.warnings.isEmpty != isSwitchedOff)
        #expect(plan.plugins == ["clone"])
    }

    @Test func `without a record a replica stays read-only, and a removed primary says how its waiting ends`() {
        let replica = handback("db2", taken("db2", isPrimary: false), settings([]))
        #expect(!replica.script.contains { $0.contains("read_only") } && replica.plugins.isEmpty)
        let primary = handback("db1", taken("db1", isPrimary: true), settings([]), keeps: true)
        #expect(primary.settings == ["RESET PERSIST IF EXISTS super_read_only", "RESET PERSIST IF EXISTS skip_replica_start"])
        #expect(primary.first.isEmpty && primary.warnings.contains { $0.contains("\(Self.semiSync) = OFF") })
    }

    @Test func `a server that is being given back is not chosen, and has one alert`() {
        let overview = ServerSamples.overview { _ = $0.setLeaving(true, of: "db2") }
        #expect(overview.decision.candidates(besides: ["db1"]) == ["db3"] && overview.alerts.map(\.code) == ["server_leaving"])
    }

    @Test func `a primary makes a cluster that only listens acknowledge, and a log without a limit is a warning`() {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.upstream.setAcknowledging(.off)
        settings.register(RegisteredServer(name: "db1", url: "mysql://k@db1:3306", sealedPassword: [], serverUUID: "u"), at: 0)
        #expect(settings.upstream.acknowledging == .on && settings.retentionWarning != nil)
        settings.retainBytes = 1 << 30
        #expect(settings.retentionWarning == nil)
    }

    @Test(arguments: [("shop", 200), ("c1", 200), ("blog", 409)])
    func `a node refuses a request for another cluster`(wanted: String, status: Int) async throws {
        let fixture = AdminFixture()
        let headers: HTTPFields = [.contentType: "application/json", try #require(.init(AdminClient.clusterHeader)): wanted]
        #expect(try await fixture.ask(.post, "/v1/upstream/stop", headers: headers, body: "{}").status == status)
        #expect(fixture.changed == (status == 200 ? ["stop"] : []))
    }

    @Test func `the metrics of a cluster with a name have it as a label`() {
        var metrics = MetricsWriter()
        metrics.cluster = "shop"
        metrics.gauge("a", "A.", labels: ["b": "c"], 1)
        #expect(metrics.text.hasSuffix("a{cluster=\"shop\",kingbus_cluster=\"shop\",b=\"c\"} 1\n"))
    }
}
