import ClusterAPI
import Common
import Job
import MySQLClient
import MySQLWire
import NodeBase

/// A server that is to give or to get a copy of the data, as it reports itself.
///
/// `CLONE INSTANCE` asks nothing before it deletes the data. So the checks here are the only ones.
struct CloneSubject {
    var replica: ReplicaServer
    var plugins: [ServerPlugin] = []
    /// Without the server's own ones.
    var databases: [String] = []
    /// The other clients that use a database or read the binlog, as `user@host`.
    var clients: [String] = []

    var facts: ObservedServer { replica.facts }

    // MARK: - The recipient

    /// Why this server must not be overwritten, whatever the donor is; nil if it may.
    ///
    /// - Parameters:
    ///   - name: the name that it is to have.
    ///   - address: `host:port`, as in its URL.
    func refusal(asRecipient name: String, at address: String, _ servers: ServersAnswer, _ status: StatusAnswer) -> ToolError? {
        func refuse(_ code: APIErrorCode, _ reason: String, _ hint: String) -> ToolError {
            ToolError(.failure, "cannot clone to \(address): \(reason)", hint: hint, apiCode: code)
        }
        let (same, named) = (servers.servers.first { $0.serverUUID == facts.serverUUID }, servers.servers.first { $0.name == name })
        guard let primary = servers.primary.server, servers.primary.step == .open else {
            return refuse(.noPrimary, "there is no primary", "register the primary first, or wait until the primary change has finished")
        }
        if name == primary || same?.name == primary {
            return refuse(
                .isPrimary, "\(primary) is the primary", "promote another server first: kingbus-ctl switchover (or failover, if it is down)"
            )
        }
        if let other = servers.servers.first(where: { $0.name != name && ($0.serverUUID == facts.serverUUID || $0.address == address) }) {
            return refuse(.serverExists, "it is registered as \(other.name)", "use that name")
        }
        if let named, same == nil, named.address != address, !named.reachedBy.isEmpty {
            return refuse(.serverExists, "the name \(name) belongs to a running server at \(named.address)", "choose another name")
        }
        if let use = otherUse(among: servers.servers.map(\.serverUUID) + [status.serverUUID ?? ""], isRegistered: same != nil, status) {
            return refuse(.inUse, use, "check the address; to overwrite this server, first take it out of service")
        }
        // Its clients may connect only now and then.
        if !facts.isReadOnly, !databases.isEmpty, case let own = errant(status), !own.isEmpty {
            return refuse(
                .inUse, "it is writable, and has transactions that the cluster does not have: \(own.brief)",
                "check the address; if the server's data is no longer needed, run on it: SET GLOBAL read_only = ON")
        }
        let others = status.replicas.filter { $0.serverUUID != nil && $0.serverUUID != facts.serverUUID }.map(\.serverID)
        if (others + [status.serverID, status.upstream.serverID].compactMap(\.self)).contains(facts.serverID) {
            return refuse(.serverSettings, "another server has the same server_id \(facts.serverID)", facts.newServerID.hint(at: nil))
        }
        // The table clone_status stays empty then.
        if facts["performance_schema"] == "OFF" {
            return refuse(
                .serverSettings, "performance_schema is OFF, so the server cannot report whether the clone is complete",
                Remedy(option: .write("performance_schema=ON")).hint(at: nil))
        }
        if let delay = facts.channel?.delaySeconds, delay > 0 {
            return refuse(
                .serverSettings, "the clone would remove its replication delay of \(delay) s",
                "stop its replication, and set SOURCE_DELAY=0; restore the delay after the clone")
        }
        let privileges = [
            "CLONE_ADMIN", "SYSTEM_VARIABLES_ADMIN", "PERSIST_RO_VARIABLES_ADMIN", "REPLICATION_SLAVE_ADMIN", "PROCESS", "SELECT",
        ]
        if let grants = facts.grants, case let missing = privileges.filter({ !grants.has($0) }), !missing.isEmpty {
            return refuse(
                .accessDenied, "\(grants.account) is missing the privileges \(missing.joined(separator: ", "))",
                "specify an administrator account with --login")
        }
        return nil
    }

    /// Why this server is overwritten only with `--force`; nil if that is not needed. While the primary is marked for its rows, a server
    /// without a mark may have the only copy of the missing rows.
    func refusalForRows(of name: String, _ servers: ServersAnswer) -> ToolError? {
        guard let primary = servers.servers.first(where: { $0.name == servers.primary.server }), let findings = primary.rowFindings,
            !databases.isEmpty, servers.servers.first(where: { $0.serverUUID == facts.serverUUID })?.rowFindings == nil
        else { return nil }
        return ToolError(
            .failure,
            "cannot clone to \(name): it may have rows that the primary \(primary.name) lacks (\(findings.joined(separator: "; ")))",
            hint: Self.hint(forMarkedPrimary: primary.name), apiCode: .inUse)
    }

    static func hint(forMarkedPrimary name: String) -> String {
        "repair \(name), or switch over to a complete server; to give up these rows, run kingbus-ctl servers rejoin \(name), or add --force"
    }

    /// The transactions that it has committed itself, and that the cluster does not have.
    func errant(_ status: StatusAnswer) -> GTIDSet {
        facts.executed.committed(at: facts.serverUUID).subtracting((try? status.set(status.executedGTIDSet)) ?? GTIDSet())
    }

    /// How another replica set uses the server, as a clause; nil if none is seen to.
    private func otherUse(among own: [String], isRegistered: Bool, _ status: StatusAnswer) -> String? {
        if facts.isGroupMember { return "it is a Group Replication member" }
        if case let readers = replica.replicas.subtracting([status.serverUUID ?? ""]), !readers.isEmpty {
            return "\(Wording.count(UInt64(readers.count), "replica is", "replicas are")) replicating from it"
        }
        if let channel = facts.channels.first(where: {
            $0.isImporting || !isRegistered && (!$0.name.isEmpty || !$0.sourceUUID.isEmpty && !own.contains($0.sourceUUID))
        }) {
            return "its replication source \(channel.source) is not a server of this cluster"
        }
        return isRegistered && facts.isReadOnly || clients.isEmpty ? nil : "clients are using it: \(Wording.list(Set(clients)))"
    }

    /// Why the server could not be registered with a copy; nil if it could. The copy brings the accounts, the plugins and the channel.
    func settingsRefusal(isCandidate: Bool) -> ToolError? {
        var replaced = ["privileges", "semi-sync", "SOURCE_DELAY", "SOURCE_AUTO_POSITION", "IGNORE_SERVER_IDS"]
        // An interrupted copy leaves it on until the restart.
        if facts.persisted?["transaction_read_only"] != "ON" { replaced.append("transaction_read_only") }
        var obstacles = facts.findings(for: isCandidate ? .primary : .registered, .obstacle).filter { !replaced.contains($0.name) }
        if isCandidate {
            obstacles += replica.waitingFilters.sorted { $0.key < $1.key }.map {
                Finding($0.key, is: $0.value, Remedy(option: .remove($0.key)))
            }
        }
        for index in obstacles.indices { obstacles[index].remedy.needsCopy = false }
        guard !obstacles.isEmpty else { return nil }
        return ToolError(
            .failure, "cannot clone to the server, because it could not be registered afterwards: \(obstacles.problems)",
            hint: obstacles.hint(at: nil), apiCode: .serverSettings)
    }

    // MARK: - The donor

    /// The server to copy from: a sound replica, or else the primary; nil if none has a release that fits.
    /// - Parameter isForced: whether the primary may be the donor although it is marked for its rows.
    static func donor(for name: String, release: ServerVersion, _ servers: ServersAnswer, onlyPrimary: Bool, isForced: Bool = false)
        -> ServerStatus?
    {
        let fitting = servers.servers.filter { server in
            server.name != name && server.isSuspect != true && (server.rowFindings == nil || isForced && server.role == .primary)
                && server.version.map { CloneDonors.canClone(between: ServerVersion(parsing: $0), release) } == true
        }
        // A candidate has no filter, no hole and no transactions of its own.
        let sound = fitting.filter {
            !onlyPrimary && $0.role == .replica && $0.isCandidate && $0.lagSeconds ?? .max <= 10 && $0.rows?.acceptedTables ?? 0 == 0
        }
        let compared = sound.filter { $0.rows?.comparedAt != nil }
        let replicas = compared.isEmpty ? sound : compared
        // The next primary comes last, because a failover would end the copy.
        return replicas.first { $0.name != servers.next } ?? replicas.first ?? fitting.first { $0.role == .primary }
    }

    /// - Throws: unless this server can give a complete copy.
    func check(asDonor name: String, in session: MySQLSession) throws(ToolError) {
        if let grants = facts.grants, let grant = grants.statement(for: ["BACKUP_ADMIN"]) ?? grants.statementToSeeAllTables {
            throw ToolError(
                .notPermitted, "cannot clone from \(name): the Kingbus account is missing a privilege",
                hint: "run on the primary: \(grant)", apiCode: .accessDenied)
        }
        var lost: [String] = []
        for table in try NonTransactionalTable.all(in: session) {
            if try !session.rows("SELECT 1 FROM \(table.name.quoted) LIMIT 1").isEmpty { lost.append(table.description) }
        }
        guard !lost.isEmpty else { return }
        throw ToolError(
            .failure, "cannot clone from \(name), because these non-InnoDB tables would be empty in the clone: \(Wording.list(lost))",
            hint: "convert them with ALTER TABLE … ENGINE=InnoDB on the primary, or restore a backup instead", apiCode: .notInnodb)
    }
}

extension CloneSubject {
    /// Asks the server. Nothing is changed there.
    init(of connection: MySQLConnection) throws(ClientError) {
        let facts = try ObservedServer(of: connection)
        guard !facts.release.isMariaDB, facts.release >= ServerVersion(8, 0, 26), !facts.serverUUID.isEmpty else {
            throw ClientError(.unsupported, at: connection.endpoint, "the server must run MySQL 8.0.26 or newer")
        }
        replica = try ReplicaServer(facts, over: connection)
        plugins = try ServerPlugin.active(at: connection)
        let names = try connection.query("SHOW DATABASES")
        databases = names.rows.indices.compactMap { names.text(row: $0, column: 0) }.filter { !SQLText.systemDatabases.contains($0) }
        let sessions = try connection.query("SHOW PROCESSLIST")
        for row in sessions.rows.indices {
            func text(_ column: String) -> String { sessions.text(row: row, column: column) ?? "" }
            guard text("User") != "system user", databases.contains(text("db")) || text("Command").hasPrefix("Binlog Dump") else {
                continue
            }
            clients.append("\(text("User"))@\(text("Host").split(separator: ":").first ?? "")")
        }
    }
}
