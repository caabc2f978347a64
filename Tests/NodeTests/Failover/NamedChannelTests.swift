import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// The alerts and statements for named replication channels. Scenarios/channels.txt has the leader's decisions.
@Suite struct NamedChannelTests {
    /// The alerts `channel_stopped` after db2 has replaced db1, which had imported.
    private func alerts(
        _ change: (inout ClusterSettings) -> Void = { _ in }, seen: (inout FailoverDecision.View) -> Void
    ) -> [AlertAnswer] {
        let overview = ServerSamples.overview { settings in
            settings.failover.importChannels = [ImportChannel(server: "db1", name: "outside", source: "rds:3306", isInterrupted: false)]
            ServerSamples.replace(&settings)
            change(&settings)
        } seen: { view in
            ServerSamples.replaced(&view)
            seen(&view)
        }
        return overview.alerts.filter { $0.code == "channel_stopped" }
    }

    @Test func `the log names the channel of a former primary that does not respond`() throws {
        let alert = try #require(alerts { $0["db1"].facts = nil }.first)
        #expect(alert.subject == "db1" && alert.message.contains("the channel 'outside' from rds:3306"))
        #expect(alert.hint.contains("kingbus-ctl servers remove db1"))
    }

    @Test func `the alert ends with the import at the primary, or with the removal of the channel or its server`() {
        let disabled = ServerSamples.namedChannel(isDisabled: true)
        #expect(alerts(seen: { $0["db1"].facts?.channels.append(disabled) }).count == 1)
        let afterMove = alerts(seen: { view in
            view["db1"].facts?.channels.append(disabled)
            view["db2"].facts?.channels.append(ServerSamples.namedChannel(isRunning: true))
        })
        #expect(afterMove.isEmpty)
        let withoutName = alerts(seen: { $0["db1"].facts?.channels = [ReplicationChannel()] })
        #expect(withoutName.isEmpty)
        #expect(alerts({ _ = $0.unregister("db1") }, seen: { $0["db1"].facts = nil }).isEmpty)
    }

    @Test func `a disabled channel at the primary gets its own namespace back`() {
        var channel = ServerSamples.namedChannel()
        channel.networkNamespace = "blue"
        #expect(channel.disabling == "CHANGE REPLICATION SOURCE TO NETWORK_NAMESPACE = 'kingbus_disabledblue' FOR CHANNEL 'outside'")
        channel.networkNamespace = "kingbus_disabledblue"
        let found = alerts(seen: { $0["db2"].facts?.channels.append(channel) })
        #expect(found.map(\.subject) == ["db2"] && found.first?.hint.contains("NETWORK_NAMESPACE = 'blue' FOR CHANNEL") == true)
    }

    @Test func `statements name the default channel if the server has another one`() {
        var facts = ServerSamples.facts("db2")
        facts.channels[0].delaySeconds = 5
        facts.channels.append(ServerSamples.namedChannel(isDisabled: true))
        facts.checkRequirements()
        let nodes = NodeChannel(of: ReplicaServer(facts: facts), nodes: [HostPort(host: "kb1", port: 3307)])
        let changes = nodes.statements(user: "repl", password: nil).filter { $0.hasPrefix("CHANGE") }
        let statements = changes + facts.obstacles.filter { $0.name == "SOURCE_DELAY" }.flatMap(\.remedy.statements)
        #expect(statements.count == 4 && statements.allSatisfy { $0.hasSuffix(" FOR CHANNEL ''") })
        #expect(!facts.findings.contains { $0.name == "channels" })
    }

    /// Otherwise the leader would reset the channel of a restarted primary without end.
    @Test func `a channel with GTID_ONLY has no position after a restart`() {
        let rows = ResultSet(columns: [.text("Source_Log_File")], rows: [[Array("INVALID".utf8)], [Array("binlog.000001".utf8)]])
        #expect(ReplicationChannel.all(in: rows).map(\.hasPosition) == [false, true])
    }
}
