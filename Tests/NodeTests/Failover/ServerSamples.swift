import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore

@testable import NodeFailover
@testable import NodeStatus

/// Three registered servers: db1 is the primary, db2 and db3 are its replicas. The log has ten transactions of db1, and so have all.
enum ServerSamples {
    static let names = ["db1", "db2", "db3"]

    static func uuid(_ name: String) -> String { "00000000-0000-0000-0000-0000000000a\(name.suffix(1))" }

    /// A GTID set with names in place of UUIDs.
    static func set(_ text: String) -> GTIDSet {
        try! GTIDSet(parsing: names.reduce(text) { $0.replacing($1, with: uuid($1)) })
    }

    static func settings(_ change: (inout ClusterSettings) -> Void = { _ in }) -> ClusterSettings {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        for name in names {
            settings.register(
                RegisteredServer(name: name, url: "mysql://k@\(name):3306", sealedPassword: [], serverUUID: uuid(name)), at: 1)
        }
        change(&settings)
        return settings
    }

    static func facts(_ name: String) -> ObservedServer {
        var facts = ObservedServer()
        facts.version = "9.7.4"
        facts.serverUUID = uuid(name)
        facts.executed = set("db1:1-10")
        let isPrimary = name == "db1"
        (facts.isReadOnly, facts.isSuperReadOnly, facts.waitsForACK) = (!isPrimary, !isPrimary, isPrimary)
        var channel = ReplicationChannel()
        (channel.isReceiving, channel.isConnected, channel.isApplying) = (!isPrimary, !isPrimary, !isPrimary)
        if !isPrimary { channel.lagSeconds = 0 }
        facts.channels = [channel]
        return facts
    }

    /// The channel `outside`.
    static func namedChannel(isRunning: Bool = false, isDisabled: Bool = false) -> ReplicationChannel {
        var channel = ReplicationChannel(name: "outside")
        (channel.source, channel.isReceiving, channel.isApplying) = (HostPort(host: "rds", port: 3306), isRunning, isRunning)
        if isDisabled { channel.networkNamespace = "kingbus_disabled" }
        return channel
    }

    /// The steps after which db2 is the primary, and db1 was left.
    static func replace(_ settings: inout ClusterSettings) {
        _ = settings.closePrimary(of: 1, because: .request, at: 1)
        _ = settings.choosePrimary("db2", of: 2, at: 1)
        _ = settings.openPrimary("db2", of: 2, at: 1)
    }

    /// The state of the servers after ``replace(_:)``, if db1 has restarted and is offline again.
    static func replaced(_ view: inout FailoverDecision.View) {
        (view["db2"].facts!.isReadOnly, view["db2"].facts!.waitsForACK, view["db2"].facts!.channels) = (false, true, [ReplicationChannel()])
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK, view["db1"].facts!.isOffline) = (true, false, true)
    }

    /// Lets db1 give the same answer for eight seconds, while the log does not grow.
    static func stall(_ view: inout FailoverDecision.View, _ change: (inout ObservedServer) -> Void) {
        change(&view["db1"].facts!)
        for second in Int64(0)...8 {
            view["db1"].progress.record(
                view["db1"].facts!, log: LogMoment(required: view.required, index: 1), at: .uptimeNanoseconds(0) + .seconds(second))
        }
    }

    /// What n1 knows. n1 and n2 reach all servers, and n3 has not reported.
    static func overview(
        _ change: (inout ClusterSettings) -> Void = { _ in }, seen: (inout FailoverDecision.View) -> Void = { _ in },
        reported: (inout FailoverReport) -> Void = { _ in }
    ) -> ServerOverview {
        var view = FailoverDecision.View(settings: settings(change).failover, log: set("db1:1-10"), required: set("db1:1-10"))
        for name in names { view[name].facts = facts(name) }
        (view.now, view.isReadingBinlog) = (10_000, true)
        seen(&view)
        for name in view.allFacts.keys { view[name].facts?.checkRequirements() }
        var own = ClusterFixture.report("n1", role: .leader)
        var failover = FailoverReport()
        reported(&failover)
        own.failover = failover
        var other = ClusterFixture.report("n2")
        other.failover = FailoverReport(silent: failover.silent)
        return ServerOverview(
            view: view, cluster: ClusterFixture.view(own: own, leader: "n1", heard: [(other, .seconds(1))]))
    }
}
