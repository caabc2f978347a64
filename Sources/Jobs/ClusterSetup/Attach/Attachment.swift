import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire

/// How a server is attached to the nodes of a cluster, if the cluster can serve it.
struct Attachment {
    let replica: ReplicaServer
    var status: StatusAnswer
    /// The server among the registered ones; nil if it is not one of them.
    var registered: ServerStatus?
    /// The name of the present primary among them; nil if there is none.
    var primary: String?
    /// Whether the user that it logs in as needs TLS, except on loopback.
    var userNeedsTLS: Bool = false
    /// Whether it gets a ``BorrowedServerID``.
    var borrowsServerID: Bool = false
    /// Whether it is a former primary that starts to replicate now; see ``isRestoredFormerPrimary``.
    var catchesUp: Bool = false

    /// Whether it is a former primary that lacks its own transactions, and has nothing to roll back. If its copy is from before a password
    /// rotation, the leader cannot log in to rejoin it.
    var isRestoredFormerPrimary: Bool {
        get throws(ToolError) {
            guard registered?.standing == .left, !isPrimary, replica.facts.isReadOnly, !replica.facts.waitsForACK else { return false }
            guard try unknown().all.isEmpty else { return false }
            return try !lost().isEmpty
        }
    }

    /// Whether the server is the primary. It gets the settings for replication, and must not replicate now.
    var isPrimary: Bool { registered != nil && registered?.name == primary }

    /// Whether Kingbus starts the server's replication itself: it is the primary, or a former one without working settings for that.
    var getsOnlySettings: Bool {
        let hasSettings = replica.facts.channel.map { !$0.isRefused || registered?.standing == .held } ?? false
        return isPrimary || registered.map { $0.standing != .member } == true && !hasSettings && !catchesUp
    }

    /// Whether the cluster reads from the server. A former upstream lists the cluster among its replicas for a few more seconds.
    var isUpstream: Bool {
        let readsOther = status.upstream.state == .running && status.upstream.serverUUID.map { $0 != replica.facts.serverUUID } == true
        return replica.replicas.contains(status.serverUUID ?? "") && !readsOther
    }

    /// The cluster's transactions.
    var executed: GTIDSet { get throws(ToolError) { try status.set(status.executedGTIDSet) } }

    // MARK: - Can it be served?

    /// Transactions of the replica that the cluster does not have. If the replica did not commit them itself, the cluster may still receive
    /// them.
    func unknown() throws(ToolError) -> (all: GTIDSet, isOwn: Bool) {
        let unknown = replica.facts.executed.subtracting(try executed)
        return (unknown, !own(of: unknown).isEmpty)
    }

    /// Transactions that the replica committed itself and no longer has. It would ignore them when they come back.
    func lost() throws(ToolError) -> GTIDSet {
        own(of: try executed.subtracting(replica.facts.executed))
    }

    /// The transactions that the replica committed itself.
    private func own(of gtids: GTIDSet) -> GTIDSet { gtids.committed(at: replica.facts.serverUUID) }

    /// Checks that the cluster has all transactions that the replica lacks, and that the replica has no others. If it is the primary, its
    /// transactions do not matter.
    func check() throws(ToolError) {
        func refuse(_ reason: String, _ hint: String) -> ToolError {
            ToolError(.failure, "the server cannot replicate from the cluster: \(reason)", hint: hint)
        }
        let gtidMode = replica.facts["gtid_mode"] ?? "OFF"
        guard gtidMode == "ON" else {
            throw refuse("it has gtid_mode=\(gtidMode)", "set gtid_mode=ON on the server; kingbus-ctl doctor prints the statements")
        }
        guard replica.facts.serverID != 0, replica.facts.serverID != status.serverID else {
            throw refuse(
                "its server_id \(replica.facts.serverID) is 0 or the same as the cluster's", replica.facts.newServerID.hint(at: nil))
        }
        // MySQL would report it only if the other server were the direct source.
        if let other = namesake {
            throw refuse(
                "\(other) has the same server_id \(replica.facts.serverID), and a replica silently skips events with its own server_id",
                replica.facts.newServerID.hint(at: "the server that you are attaching"))
        }
        // A registered server may need new settings to rejoin, and an alert reports its named channels.
        if registered == nil, let channel = replica.facts.namedChannels.first?.name {
            let word = ReplicationWords(of: replica.facts.release).replica
            throw refuse(
                "it has the replication channel '\(channel)', and only the default channel can be attached",
                "to replace that channel with the cluster, remove the channel first: STOP \(word) FOR CHANNEL \(SQLText.quoted(channel));"
                    + " RESET \(word) ALL FOR CHANNEL \(SQLText.quoted(channel))")
        }
        if let registered {
            guard primary != nil else {
                throw refuse("a primary change is in progress", "run the command again when kingbus-ctl primary shows a primary")
            }
            guard !getsOnlySettings else { return }
            guard registered.standing == .member || catchesUp else {
                throw refuse(
                    "it is a former primary, and Kingbus starts its replication when that is safe",
                    "kingbus-ctl servers list shows what the rejoin is waiting for")
            }
        }
        guard !isUpstream else {
            throw refuse(
                "it is the cluster's upstream",
                "switch the cluster to another server first: kingbus-ctl upstream switch URL; if this server should become a replica"
                    + " after a failover, register it first: kingbus-ctl servers add NAME URL")
        }
        let unknown = try unknown().all
        guard unknown.isEmpty || status.hasLeader else {
            throw ToolError(
                .failure, "\(status.node) has no leader, so it cannot verify that the cluster has these transactions: \(unknown)",
                hint: "run the command again when kingbus-ctl status shows a leader")
        }
        // It is not a replica of this cluster, so no advice may change its data or its history.
        guard
            own(of: unknown).isEmpty || replica.replicas.isEmpty || replica.facts.isReplicating
                || replica.replicas.contains(status.upstream.serverUUID ?? "")
        else { throw refuse(replica.otherPrimaryReason, "check that you specified the right server and the right cluster") }
        guard unknown.isEmpty else {
            throw refuse("it has transactions that the cluster does not have: \(unknown)", try advice(for: unknown))
        }
        let purged = try status.set(status.purgedGTIDSet).subtracting(replica.facts.executed)
        guard purged.isEmpty else {
            throw refuse(
                "it is missing transactions that the cluster has purged: \(purged)", "re-clone it from a server of the same release first")
        }
    }

    /// Another server with the replica's `server_id`, in words; nil if none is known.
    private var namesake: String? {
        let upstream = status.upstream
        if upstream.serverID == replica.facts.serverID, upstream.serverUUID != replica.facts.serverUUID { return "the upstream" }
        // Tools have no server_uuid, and never become a primary.
        let other = status.replicas.first {
            $0.serverID == replica.facts.serverID && $0.serverUUID ?? replica.facts.serverUUID != replica.facts.serverUUID
        }
        return other.map { "the replica at \($0.address)" }
    }

    /// What a person can do about transactions of the replica that the cluster lacks.
    private func advice(for unknown: GTIDSet) throws(ToolError) -> String {
        let own = own(of: unknown)
        guard !own.isEmpty, try isOnlyReplica else {
            return "the cluster may be lagging, or not reading from the primary; check kingbus-ctl status, and run the command again;"
                + " re-clone it from a server of the same release only if the primary does not have these transactions either"
        }
        let advice =
            "it has the errant transactions \(own); re-clone it from a server of the same release. "
            + "Alternatively, if these transactions only created accounts, drop the accounts that also exist on the primary, "
            + "and remove the transactions from gtid_executed: "
        // A server that applies transactions soon has more than this set, and would apply them a second time after the reset.
        guard replica.facts.channel?.isApplying != true else {
            let word = ReplicationWords(of: replica.facts.release).replica
            return advice + "run STOP \(word) on the server, then run this command again to get the statements"
        }
        let reset = ReplicationWords(of: replica.facts.release).resetBinlog
        return advice + "\(reset); SET GLOBAL gtid_purged = '\(replica.facts.executed.subtracting(own))'"
    }

    /// Whether it is certain that the server is not a source of the cluster's transactions. Only then may a person be advised to remove those
    /// that it committed itself. The transactions of other servers may always be on their way, if the upstream is a replica that is behind.
    private var isOnlyReplica: Bool {
        get throws(ToolError) {
            let upstream = status.upstream
            guard upstream.state == .running, upstream.lagBytes == 0, upstream.lagSeconds == 0, let source = upstream.serverUUID,
                source != replica.facts.serverUUID, !replica.replicas.contains(source)
            else { return false }
            return own(of: try executed).isEmpty
        }
    }

    // MARK: - Statements

    /// The statement that lets the replica continue as before if one of ``statements(user:password:)`` fails; nil if nothing ran.
    var resumption: String? {
        guard !isPrimary, !replica.runningThreads.isEmpty else { return nil }
        let word = ReplicationWords(of: replica.facts.release).replica
        return replica.facts.onDefaultChannel("START \(word) \(replica.runningThreads.joined(separator: ", "))")
    }

    var nodes: [HostPort] { status.mysqlPorts }

    /// The replica's own options, and at least those that the cluster's file asks for, or that its user needs.
    var tls: ChannelTLS {
        let tls = (replica.facts.channel?.tls ?? ChannelTLS()).raised(to: status.tlsSettings.ofReplicas ?? LinkTLS(mode: .disabled))
        return needsTLS ? tls.switchedOn : tls
    }

    /// Whether a node would refuse the server without TLS, because of its user.
    var needsTLS: Bool { userNeedsTLS && !nodes.allSatisfy(\.isLoopback) }

    private var channel: NodeChannel { NodeChannel(of: replica, nodes: nodes, tls: tls) }

    /// The statement that switches TLS on.
    private var tlsStatement: String { replica.facts.onDefaultChannel(ReplicationWords(of: replica.facts.release).changeSource(["SSL=1"])) }

    /// The statements that attach it, without semicolons.
    ///
    /// - Parameters:
    ///   - user: the user that the replica logs in as at the nodes.
    ///   - password: nil for text that people read.
    func statements(user: String, password: String?) -> [String] {
        guard !nodes.isEmpty else { return [] }
        let word = ReplicationWords(of: replica.facts.release).replica
        let stop = replica.facts.channel != nil && !isPrimary ? [replica.facts.onDefaultChannel("STOP \(word)")] : []
        let borrowing = borrowsServerID ? BorrowedServerID.statements(borrowingAt: replica.facts) : []
        return stop + borrowing + channel.statements(user: user, password: password)
            + (getsOnlySettings ? [] : [replica.facts.onDefaultChannel("START \(word)")])
    }

    /// What a person should know before the statements are run.
    ///
    /// - Parameter host: the replica's address, as the person names it.
    func warnings(host: HostPort) -> [String] {
        var warnings: [String] = []
        if isPrimary {
            warnings.append("\(host) is the primary, so START REPLICA is omitted; Kingbus runs it when another server becomes the primary")
        }
        let unknown = status.members.filter { $0.mysql == nil }.map(\.name)
        if !unknown.isEmpty {
            warnings.append(
                "nodes whose MySQL address is not known yet are left out as sources: \(unknown.joined(separator: ", ")); run attach again later"
            )
        }
        if !host.isLoopback, let local = nodes.first(where: { $0.isLoopback || $0.isWildcard }) {
            warnings.append("\(local) is reachable only from the node's own host; set --mysql-advertise on that node")
        }
        if !ReplicationWords(of: replica.facts.release).hasSource, nodes.count > 1 {
            warnings.append("the replica uses only one node, because asynchronous connection failover requires MySQL 8.0.23 or newer")
        }
        if !channel.mayPersist, let timeoutStatement = channel.timeoutStatement {
            warnings.append(
                "\(host) takes minutes to switch nodes if a node's host fails; run on it as an administrator: \(timeoutStatement)")
        }
        if let reason = channel.reasonAgainstTLS {
            warnings.append("\(host) connects without TLS, because \(reason); to enable TLS, run on it: \(tlsStatement)")
        }
        return warnings + replica.findings.map { "\(host): \($0.problem). \($0.meaning)" }
    }
}
