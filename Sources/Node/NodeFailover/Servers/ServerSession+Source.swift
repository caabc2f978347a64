import Common
import LogFormat
import MySQLClient
import MySQLWire

/// How a registered server logs in at the nodes.
struct NodeLogin: Sendable {
    /// The MySQL ports. The server connects to the first one.
    var nodes: [HostPort]
    var password: SecretBytes
    /// The source that the first primary still had from its time as a replica before Kingbus, as `host:port`.
    var staleSource: String?

    /// The statements for a server whose replication is stopped.
    func statements(at replica: ReplicaServer) -> [String] {
        NodeChannel(of: replica, nodes: nodes)
            .statements(user: ClusterSettings.serverUser, password: password.withBytes { String(decoding: $0, as: UTF8.self) })
    }
}

/// Changes of a replica's source.
extension ServerSession {
    /// How long a replica may need to connect to a new source.
    private static let connectTime = Duration.seconds(4)
    private static let connectPollMilliseconds: UInt64 = 150

    /// Sends statements at once, so that a refused one cannot leave replication stopped. They may contain a password.
    ///
    /// - Throws: the first refusal. The later statements have run then, too.
    func runTogether(_ statements: [String]) throws(ServerTaskError) {
        guard !statements.isEmpty else { return }
        var batch = StatementBatch()
        for sql in statements { batch.append(Array(sql.utf8).span.bytes) }
        var refusal: String?
        do throws(ClientError) {
            try connection.run(batch) { index, answer in
                guard refusal == nil, case .refused(let packet) = answer else { return }
                refusal = ClientError(.server(packet.code), at: connection.endpoint, packet.message).failure(of: statements[index])
            }
        } catch { throw ServerTaskError(reason: error.reason) }
        if let refusal { throw ServerTaskError(reason: refusal) }
    }

    /// Stops replication, runs the statements, starts it again, and waits until the replica is connected.
    func replicate(after statements: [String]) throws(ServerTaskError) {
        try runTogether(["STOP REPLICA"] + statements + ["START REPLICA"])
        let end = ContinuousClock.now + Self.connectTime
        var wasConnected = false
        while true {
            let channel = try defaultChannel()
            // One look is not enough: the source may still refuse to send what the replica asks for.
            if channel.isConnected, wasConnected { return }
            wasConnected = channel.isConnected
            guard wasConnected || .now < end && channel.isReceiving && !channel.isRefused,
                stopper.pause(milliseconds: Self.connectPollMilliseconds)
            else {
                let cause = channel.receiverError.isEmpty ? "it gets no answer" : channel.receiverError
                throw ServerTaskError(reason: "it cannot replicate from \(channel.source): \(cause)")
            }
        }
    }

    /// Gives a server the nodes as its source if it has none. The first primary needs one only when it has been replaced.
    func createChannel(_ login: NodeLogin?) throws(ServerTaskError) {
        let channel = try defaultChannel()
        guard let login,
            channel.source.host.isEmpty
                || "\(channel.source)" == login.staleSource && !channel.hasPosition && !login.nodes.contains(channel.source)
        else { return }
        let replica: ReplicaServer
        do throws(ClientError) { replica = try ReplicaServer(of: connection) } catch { throw ServerTaskError(reason: error.reason) }
        try runTogether(["STOP REPLICA"] + login.statements(at: replica))
    }
}
