import Common
import MySQLWire

/// The settings with which a MySQL server replicates from the nodes of a cluster.
///
///     for statement in NodeChannel(of: replica, nodes: nodes).statements(user: "repl", password: password) { … }
package struct NodeChannel {
    /// With different weights, a replica leaves a working source in the middle of a transaction.
    private static let weight = 60
    /// A replica leaves a node that has sent no heartbeat for this many seconds.
    package static let timeoutSeconds: Int = 4

    private let replica: ReplicaServer
    private let nodes: [HostPort]
    private let tls: ChannelTLS
    private var words: ReplicationWords { ReplicationWords(of: replica.facts.release) }

    /// - Parameters:
    ///   - nodes: their MySQL ports. The server connects to the first one.
    ///   - tls: nil for the options that it has.
    package init(of replica: ReplicaServer, nodes: [HostPort], tls: ChannelTLS? = nil) {
        (self.replica, self.nodes, self.tls) = (replica, nodes, tls ?? replica.facts.channel?.tls ?? ChannelTLS())
    }

    /// The statements that make the nodes its list of sources.
    package var listStatements: [String] {
        words.hasSource ? replica.statements(toList: nodes.map { .init(address: $0, weight: Self.weight) }) : []
    }

    /// Nil if the server notices a silent node soon enough, or has no other node to go to.
    package var timeoutStatement: String? {
        let name = "replica_net_timeout"
        guard words.hasSource, nodes.count > 1, let present = replica.facts[name].flatMap({ Int($0) }), present > Self.timeoutSeconds
        else { return nil }
        return "SET PERSIST \(replica.facts.name(of: name)) = \(Self.timeoutSeconds)"
    }

    /// Whether the user may run ``timeoutStatement``.
    package var mayPersist: Bool { replica.facts.grants.map { $0.has("SYSTEM_VARIABLES_ADMIN") || $0.has("SUPER") } ?? true }

    /// Why TLS is not switched on, as it could stop a replica that works without; nil if it is. Every node offers TLS, and some require it.
    package var reasonAgainstTLS: String? {
        let channel = replica.facts.channel ?? ReplicationChannel()
        if tls.isOn || channel.receiverErrorCode == .secureTransportRequired { return nil }
        if tls.hasOptions { return "its replication channel has TLS disabled, and its unused TLS options may not work with the nodes" }
        return replica.facts.release < ServerVersion(8, 0, 0) ? "some builds of its MySQL version do not support TLS 1.2" : nil
    }

    /// The statements for a server whose replication is stopped, without semicolons. There are none without nodes.
    ///
    /// - Parameters:
    ///   - user: the user that the replica logs in as at the nodes.
    ///   - password: nil for text that people read.
    package func statements(user: String, password: String?) -> [String] {
        guard let first = nodes.first else { return [] }
        let (change, source) = words.hasSource ? ("CHANGE REPLICATION SOURCE TO", "SOURCE") : ("CHANGE MASTER TO", "MASTER")
        var options = [
            "\(source)_HOST=\(SQLText.quoted(first.host))", "\(source)_PORT=\(first.port)", "\(source)_USER=\(SQLText.quoted(user))",
            "\(source)_PASSWORD=\(password.map(SQLText.quoted) ?? "'…'")", "\(source)_AUTO_POSITION=1", "\(source)_CONNECT_RETRY=1",
        ]
        // Each attempt at a silent node takes the whole `replica_net_timeout`. MySQL goes through the list of sources without an end.
        if words.hasSource { options += ["SOURCE_RETRY_COUNT=1", "SOURCE_CONNECTION_AUTO_FAILOVER=1", "SOURCE_HEARTBEAT_PERIOD=1"] }
        if reasonAgainstTLS == nil { options.append("\(source)_SSL=1") }
        var present = replica.facts.channel?.tls ?? ChannelTLS()
        present.isOn = tls.isOn
        options += tls.options(replacing: present).map { "\(source)_\($0)" }
        if replica.facts.release >= ServerVersion(8, 0, 4) { options.append("GET_\(source)_PUBLIC_KEY=1") }
        let statement = replica.facts.onDefaultChannel("\(change) \(options.joined(separator: ", "))")
        return listStatements + [statement] + (mayPersist ? [timeoutStatement].compactMap(\.self) : [])
    }
}

extension ReplicaServer {
    /// The statements that change its list of sources. MySQL refuses to add a source that is there already.
    package func statements(toList wanted: [Source]) -> [String] {
        func call(_ name: String, _ address: HostPort, _ rest: String) -> String {
            "SELECT asynchronous_connection_failover_\(name)_source('', \(SQLText.quoted(address.host)), \(address.port), ''\(rest))"
        }
        return sources.filter { !wanted.contains($0) }.map { call("delete", $0.address, "") }
            + wanted.filter { !sources.contains($0) }.map { call("add", $0.address, ", \($0.weight)") }
    }
}
