import Common
import LogFormat
import MySQLClient
import MySQLWire

/// The statements for a server's default channel. Each names the channel, because the server may have others.
enum DefaultChannel {
    static let stop: String = statement("STOP REPLICA")
    static let start: String = statement("START REPLICA")
    static let stopReceiver: String = statement("STOP REPLICA IO_THREAD")
    static let startReceiver: String = statement("START REPLICA IO_THREAD")
    static let startApplier: String = statement("START REPLICA SQL_THREAD")
    static let reset: String = statement("RESET REPLICA")

    /// - Parameter options: such as `SOURCE_PORT = 3307`.
    static func change(_ options: [String]) -> String { statement("CHANGE REPLICATION SOURCE TO \(options.joined(separator: ", "))") }

    static func statement(_ text: String) -> String { ReplicationChannel().statement(text) }
}

/// Statements that change a server's default replication channel: its source, its password and its TLS options. Tasks and operator requests
/// use them to keep registered servers replicating from the Kingbus nodes.
extension ServerSession {
    /// How long a replica may need to connect to a new source.
    private static let connectTime = Duration.seconds(4)
    private static let connectPollMilliseconds: UInt64 = 150

    /// Sends statements in one batch, so that a refused one cannot leave replication stopped. They may contain a password.
    /// - Throws: the first refusal. The later statements have run nevertheless.
    func runTogether(_ statements: [String]) throws(ServerTaskError) {
        guard !statements.isEmpty else { return }
        var failure: ServerTaskError?
        do throws(ClientError) {
            try connection.run(StatementBatch(statements)) { index, response in
                guard failure == nil, case .refused(let packet) = response else { return }
                let error = ClientError(.server(packet.code), at: connection.endpoint, packet.message)
                failure = ServerTaskError(ToolError(error), refusal: packet.code)
                failure?.reason = error.failure(of: statements[index])
            }
        } catch { throw ServerTaskError(reason: error.reason) }
        if let failure { throw failure }
    }

    /// Stops replication, runs the statements, starts it again, and waits until the replica is connected.
    func replicate(after statements: [String]) throws(ServerTaskError) {
        try runTogether([DefaultChannel.stop] + statements + [DefaultChannel.start])
        try waitUntilConnected()
    }

    /// Waits until the receiver is connected. It throws if the receiver stops, is refused, or does not connect in time.
    /// - Parameter endsAtTLSError: whether to give up at the first node with which TLS fails.
    func waitUntilConnected(endsAtTLSError: Bool = false) throws(ServerTaskError) {
        let end = ContinuousClock.now + Self.connectTime
        var wasConnected = false
        while true {
            let channel = try defaultChannel()
            // One check is not enough: after the login, the source may still refuse to send the transactions that the replica requests.
            if channel.isConnected, wasConnected { return }
            wasConnected = channel.isConnected
            let isStillTrying = .now < end && channel.isReceiving && !channel.isRefused && !(endsAtTLSError && channel.hasTLSError)
            guard channel.isConnected || isStillTrying, stopper.pause(milliseconds: Self.connectPollMilliseconds) else {
                let cause = channel.receiverError.isEmpty ? "the source does not respond" : channel.receiverError
                let remedy = channel.deniedPortRemedy.map { ". \($0)" } ?? ""
                throw ServerTaskError(reason: "it cannot replicate from \(channel.source): \(cause)\(remedy)")
            }
        }
    }

    /// Configures the nodes as the server's source, and returns false if it has a source already. The cluster's first primary needs one
    /// only after it has been replaced. It may still have an unused channel from its time as a replica before Kingbus, which is replaced.
    @discardableResult
    func createChannel(_ login: NodeLogin?) throws(ServerTaskError) -> Bool {
        let channel = try defaultChannel()
        guard let login else { return false }
        let isLeftover = "\(channel.source)" == login.staleSource && !channel.hasPosition && !login.nodes.contains(channel.source)
        guard channel.source.host.isEmpty || isLeftover else { return false }
        try runTogether([DefaultChannel.stop] + login.statements(at: try replica(), isNew: true))
        return true
    }

    /// Updates a former primary's channel with what may have changed while it did not replicate: the password, the nodes, and TLS.
    func updateUnconnectedChannel(_ login: NodeLogin?) throws(ServerTaskError) {
        let channel = try defaultChannel()
        guard let login, !channel.isReceiving || channel.isRefused, !channel.source.host.isEmpty else { return }
        let update = ChannelUpdate(of: try replica(), to: login.wanted)
        let password = channel.user == ClusterSettings.serverUser ? [login.passwordOption] : []
        try changeReceiver(update.options + password, after: update.list, starts: channel.isReceiving)
    }

    /// Gives a replica the current password, if it logs in as ``ClusterSettings/serverUser``. A receiver that an operator has stopped stays
    /// stopped. A receiver whose old password the nodes have refused is started.
    func renew(_ login: NodeLogin?) throws(ServerTaskError) {
        let channel = try defaultChannel()
        guard channel.user == ClusterSettings.serverUser else { return }
        guard let login else { throw ServerTaskError(reason: "the MySQL address of the Kingbus nodes is unknown") }
        try changeReceiver([login.passwordOption], starts: channel.isReceiving || channel.isRefused)
    }

    /// Applies an update to the channel. If the replica cannot connect with new TLS options, the previous options are restored.
    func perform(_ update: ChannelUpdate) throws(ServerTaskError) {
        let channel = try defaultChannel()
        let isReceiving = channel.isReceiving || channel.isRefused
        try changeReceiver(update.options, after: update.list, starts: isReceiving)
        guard isReceiving, !update.formerOptions.isEmpty else { return }
        do throws(ServerTaskError) { try waitUntilConnected() } catch {
            try changeReceiver(update.formerOptions, starts: true)
            throw ServerTaskError(reason: "\(error.reason); its previous TLS options were restored")
        }
    }

    /// Makes a replica that uses TLS without a CA verify the nodes' certificates. Only a connection shows whether the replica can read the
    /// CA file or its copy, so the previous options are restored if it cannot connect.
    func tryToVerifyNodes(with caFile: String?) throws(ServerTaskError) {
        guard let caFile, case let present = try defaultChannel().tls, present.isOn, !present.link.isVerified else { return }
        for path in [caFile, ChannelTLS.confinedCopy(of: caFile)?.path].compactMap(\.self) {
            let verifying = present.raised(to: LinkTLS(mode: .verifyIdentity, authority: path))
            try changeReceiver(verifying.options(replacing: present), starts: true)
            do throws(ServerTaskError) { return try waitUntilConnected(endsAtTLSError: true) } catch {
                let mayBeUnreadable = (try? defaultChannel())?.hasTLSError == true
                try changeReceiver(present.options(replacing: verifying), starts: true)
                guard mayBeUnreadable else { return }
            }
        }
    }

    /// Runs `statements`, and then changes options of the receiver, given without `SOURCE_`. The applier keeps running.
    private func changeReceiver(_ options: [String], after statements: [String] = [], starts: Bool) throws(ServerTaskError) {
        guard !options.isEmpty else { return try runTogether(statements) }
        let change = DefaultChannel.change(options.map { "SOURCE_\($0)" })
        try runTogether(statements + [DefaultChannel.stopReceiver, change] + (starts ? [DefaultChannel.startReceiver] : []))
    }

    func replica() throws(ServerTaskError) -> ReplicaServer {
        do throws(ClientError) { return try ReplicaServer(of: connection) } catch { throw ServerTaskError(reason: error.reason) }
    }
}
