import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore
import NodeAdmin
import NodeBase
import NodeFailover
import NodeStatus

/// Decides whether a MySQL server can be registered.
///
///     let admission = ServerAdmission(addition, to: settings, …)
///     let found = try admission.inspect(isFirst: true) { facts throws(AdminError) in try admission.check(facts, settings, log: executed) }
struct ServerAdmission: Sendable {
    /// The oldest version with all statements and variables that a failover uses.
    static let minVersion = ServerVersion(8, 0, 26)

    /// What is stored. The `server_uuid` is empty until the server has answered.
    private(set) var server: RegisteredServer
    /// The server as it is registered already; nil if it is new.
    private(set) var known: RegisteredServer?
    /// Whether it is registered with another password.
    let changesPassword: Bool
    /// For the refusals that advise a clone.
    var donors: CloneDonors = CloneDonors()
    private let url: MySQLURL
    private let password: SecretBytes
    /// The `server_uuid` with which the cluster serves replicas.
    private let clusterUUID: String
    /// The `server_uuid` of the server that the log's last events come from; empty if it is not known.
    private let sourceUUID: String

    /// - Parameter settings: has the stored password, for a server that keeps it.
    /// - Throws: 400 if the name or the URL cannot be used.
    init(
        _ addition: ServerAddition, to settings: ClusterSettings, clusterUUID: String, sourceUUID: String, sealer: Sealer
    ) throws(AdminError) {
        let name = addition.name
        guard !name.isEmpty, RegisteredServer.isName(name), name.first != "." else {
            throw .badRequest(
                "a server's name must have 1 to \(FailoverSettings.maxNameBytes) characters: letters, digits, and any of - _ ."
                    + " The first one must not be a dot.")
        }
        guard addition.zone.map(RegisteredServer.isName) != false else {
            throw .badRequest("a zone must have \(RegisteredServer.nameRule)")
        }
        let url: MySQLURL
        do throws(CodecError) { url = try MySQLURL(ofServer: addition.url) } catch {
            throw .badRequest("invalid URL: \(error.reason)")
        }
        let known = settings.failover[addition.name]
        var sealed: [UInt8] = []
        var password: [UInt8] = []
        if let new = addition.password ?? url.password {
            password = Array(new.utf8)
            sealed = try sealer.sealPassword(password)
        } else {
            // Never send a stored password to a server that it was not meant for.
            if let known, (try? MySQLURL(parsing: known.url)).map(url.maySendPassword(of:)) == true {
                sealed = known.sealedPassword
            } else if settings.upstream.urls.contains(url.withoutPassword) {
                sealed = settings.upstream.sealedPassword
            }
            password = (try? sealer.open(sealed, label: Sealer.serverPasswordLabel)) ?? []
        }
        self.known = known
        changesPassword = known.map { (try? sealer.open($0.sealedPassword, label: Sealer.serverPasswordLabel)) ?? [] != password } ?? false
        // By address, so that another name for the same server does not skip the check.
        var issuer = settings.failover.servers.first { $0.address == url.address }?.issuer ?? settings.upstream.issuers[url.address]
        do throws(CodecError) { if let text = addition.issuer { issuer = try NewIssuer(parsing: text).issuer } } catch {
            throw .badRequest("\"issuer\": \(error.reason)")
        }
        self.url = url.expecting(issuer)
        self.password = SecretBytes(password)
        server = RegisteredServer(
            name: addition.name, url: url.withoutPassword, sealedPassword: sealed, serverUUID: "",
            priority: addition.priority?.value ?? known?.priority ?? RegisteredServer.defaultPriority)
        server.issuer = issuer
        server.zone = addition.zone ?? known?.zone ?? ""
        self.clusterUUID = clusterUUID
        self.sourceUUID = sourceUUID
    }

    // MARK: - Refusals

    /// - Throws: 409 if no server of this version can be registered.
    static func checkVersion(_ text: String) throws(AdminError) {
        let version = ServerVersion(parsing: text)
        guard !version.isMariaDB else {
            throw .notAdded(.mariaDB, "it is a MariaDB server", hint: "Only MySQL servers can be registered.")
        }
        guard version >= minVersion else {
            throw .notAdded(.serverVersion, "it runs MySQL \(text)", hint: "MySQL 8.0.26 or newer is required.")
        }
    }

    /// Checks whether the server can become the primary one day, and whether its transactions are those of the cluster.
    ///
    /// - Parameters:
    ///   - log: the transactions that the cluster had after the server answered.
    ///   - serverIDs: the `server_id` of the registered servers, by name.
    /// - Throws: 409 with the reason.
    func check(_ facts: ObservedServer, _ settings: ClusterSettings, log: GTIDSet, serverIDs: [String: UInt32]) throws(AdminError) {
        try checkPlace(settings, serverUUID: facts.serverUUID)
        try checkSettings(facts, isFirst: settings.failover.servers.isEmpty, serverIDs: serverIDs)
        if let channel = facts.channel, !channel.sourceUUID.isEmpty, channel.sourceUUID != clusterUUID {
            let hint =
                !settings.failover.servers.isEmpty
                ? "Point its replication at the cluster: kingbus-ctl servers add does that with --yes."
                : "Add the primary first. If this is the primary, remove its replication: STOP REPLICA; RESET REPLICA ALL."
            throw .notAdded(.otherSource, "it replicates from \(channel.source), not from the cluster", hint: hint)
        }
        // The primary's newest transactions are still on their way.
        guard known == nil, !settings.failover.servers.isEmpty else { return }
        try checkErrant(facts.executed.subtracting(log), at: facts)
    }

    /// - Parameter errant: the transactions that only this server has.
    /// - Throws: 409 unless there are none.
    func checkErrant(_ errant: GTIDSet, at facts: ObservedServer) throws(AdminError) {
        guard !errant.isEmpty else { return }
        let isOwn = !errant.committed(at: facts.serverUUID).isEmpty
        let caveat = donors.caveat(for: facts.release)
        throw .notAdded(
            .ownTransactions, "it has transactions that are not in the cluster log: \(errant.brief)",
            hint: isOwn
                ? "If it were promoted, these errant transactions would reach all servers. Re-clone it with --clone.\(caveat) "
                    + "If they change no data, it is enough to inject an empty transaction for each of these GTIDs on the primary."
                : "The cluster may be lagging, or may not be replicating from the primary: check kingbus-ctl status, and try again. "
                    + "If the primary does not have these transactions either, re-clone this server with --clone.\(caveat)")
    }

    /// The settings that do not fit the server's role.
    func obstacles(in facts: ObservedServer, isFirst: Bool) -> [Finding] {
        // A registered server must be able to get a new password in any case. Alerts report what is wrong with it.
        let becomesCandidate = isFirst || server.priority > 0 && known?.priority ?? 0 == 0
        var obstacles = facts.findings(for: becomesCandidate ? .primary : .registered, .obstacle)
        if becomesCandidate { obstacles += facts.findings.filter(\.refusesNewServers) }
        return obstacles
    }

    /// Checks whether the server's settings fit its role.
    ///
    /// - Throws: 409 with the reason.
    func checkSettings(_ facts: ObservedServer, isFirst: Bool, serverIDs: [String: UInt32]) throws(AdminError) {
        var obstacles = obstacles(in: facts, isFirst: isFirst)
        if let other = obstacles.first(where: { $0.name == "channels" }) {
            throw .notAdded(.otherChannel, other.problem, hint: other.remedy.hint(at: nil))
        }
        if known == nil, let twin = serverIDs.filter({ $0.value == facts.serverID && $0.key != server.name }).keys.min() {
            obstacles.append(Finding("server_id", "it has the same server_id as \(twin)", facts.newServerID))
        }
        guard obstacles.isEmpty else {
            let isFit =
                facts.findings(for: .registered, .obstacle).isEmpty && !isFirst && obstacles.contains { !$0.levels.isEmpty }
            throw .notAdded(
                .serverSettings, "it would not be eligible for promotion: \(obstacles.problems)",
                hint: obstacles.hint(at: nil) + (isFit ? " If it should never become the primary, add it with --priority 0." : ""))
        }
    }

    /// Checks whether there is a place for the server among the others.
    ///
    /// - Throws: 409 with the reason.
    func checkPlace(_ settings: ClusterSettings, serverUUID: String) throws(AdminError) {
        let failover = settings.failover
        try failover.regions.checkIsListed(server.name)
        if let known = failover[server.name], known.serverUUID != serverUUID {
            throw .notAdded(
                .serverExists, "the name '\(server.name)' belongs to a different server (server_uuid \(known.serverUUID))",
                hint: "Choose another name, or remove the registered server first: kingbus-ctl servers remove \(server.name). "
                    + "With --clone, the new server replaces the registered one.")
        }
        for other in failover.servers where other.name != server.name {
            guard other.serverUUID != serverUUID, other.address != server.address else {
                throw .notAdded(
                    .serverExists, "it is already registered as '\(other.name)'",
                    hint: "If it is a different server, it needs its own address and server_uuid (auto.cnf in its data directory)."
                )
            }
        }
        guard failover[server.name] != nil || failover.servers.count < FailoverSettings.maxServers else {
            throw .notAdded(
                .tooManyServers, "the limit of \(failover.servers.count) servers has been reached",
                hint: "Remove one with kingbus-ctl servers remove.")
        }
        guard failover.servers.isEmpty, !settings.upstream.urls.isEmpty else { return }
        let addresses = settings.upstream.urls.compactMap { (try? MySQLURL(parsing: $0))?.address }
        guard sourceUUID.isEmpty ? addresses.contains(server.address) : sourceUUID == serverUUID else {
            throw .notAdded(
                .notUpstream, "the first server must be the cluster's current upstream (\(addresses.joined(separator: ", ")))",
                hint: "Add the upstream first. If this server is the primary, make it the upstream first: kingbus-ctl upstream switch URL")
        }
    }

    // MARK: - At the server

    /// A person waits for the answer, and the node that has passed the request on waits for six seconds.
    static let options: MySQLConnection.Options = {
        var options = MySQLConnection.Options()
        options.lookupTimeout = .seconds(2)
        options.connectTimeoutMilliseconds = 2500
        options.answerTimeoutMilliseconds = 1500
        return options
    }()

    /// - Returns: nil if it is registered with this URL already, and is down.
    private func connect() throws(AdminError) -> (MySQLConnection, ObservedServer)? {
        let connection: MySQLConnection
        do throws(ClientError) { connection = try MySQLConnection(to: url, password: password, options: Self.options) } catch {
            if error.code == .unreachable || error.code == .closed, known?.url == server.url { return nil }
            guard error.newIssuer == nil else {
                throw AdminError(
                    .conflict, code: .unknownIssuer, message: "\(error.endpoint) is not trusted: \(error.reason)",
                    hint: server.newIssuerHint)
            }
            throw AdminError(error)
        }
        try Self.checkVersion(connection.serverVersion)
        do throws(ClientError) {
            var facts = try ObservedServer(of: connection)
            facts.generationMark = try ServerMarks(at: connection).generation
            // If this node is paused, the server ends the session before another node can register it and make it the primary.
            try connection.query("SET SESSION wait_timeout = 5")
            return (connection, facts)
        } catch { throw AdminError(error) }
    }

    /// What the server presents instead of its known issuer; nil if that has not changed. This blocks the thread.
    func newIssuer() throws(AdminError) -> NewIssuer? {
        do throws(ClientError) { _ = try MySQLConnection(to: url, password: password, options: Self.options) } catch {
            guard let new = error.newIssuer else { throw AdminError(error) }
            return new
        }
        return nil
    }

    /// Asks the server about itself, and changes nothing. This blocks the thread.
    ///
    /// - Returns: nil if it is registered with this URL already, and is down.
    func inventory() throws(AdminError) -> ServerInventory? {
        guard let (connection, facts) = try connect() else { return nil }
        do throws(ClientError) { return try ServerInventory(facts, over: connection) } catch { throw AdminError(error) }
    }

    /// Refuses a server whose mark would stop this cluster at its first poll. It may come from a rehearsal with a copy of a node.
    static func checkGeneration(_ facts: ObservedServer, in state: LogState) throws(AdminError) {
        let failover = state.settings.failover
        guard let found = facts.generationMark?.generation(of: state.clusterID, at: facts.serverUUID),
            found > failover.recovery?.generation ?? .first
        else { return }
        throw .notAdded(
            .serverSettings, "a recovered copy of this cluster has claimed it (generation \(found))",
            hint: "If that copy no longer runs, remove the comment kingbus_generation from the server's init_replica with SET PERSIST.")
    }

    /// From now on, the server is checked as a new one, and not as the one that has its name.
    mutating func forgetPredecessor() { known = nil }

    /// Asks the server about itself. If `validate` does not throw an error, the server is also set to be read-only after each restart. This blocks the
    /// thread.
    ///
    /// - Parameter isFirst: whether it becomes the primary.
    /// - Returns: nil if it is registered with this URL already, and is down. Its password and priority can be changed nevertheless.
    func inspect(isFirst: Bool, _ validate: (ObservedServer) throws(AdminError) -> Void) throws(AdminError)
        -> (facts: ObservedServer, issuer: Issuer?)?
    {
        guard let (connection, facts) = try connect() else { return nil }
        try validate(facts)
        do throws(ClientError) {
            // Without it, clients could write there after a crash, although another server is the primary by then. Saving it again would hide from
            // Kingbus what a former primary's error log has.
            if !facts.startsReadOnly { for statement in Requirement.readOnlyStart { try connection.query(statement) } }
            // The nodes may die before a task of the leader saves this. After a restart, a bypass would then take the primary for a replica.
            if isFirst { try connection.query("SET PERSIST_ONLY skip_replica_start = ON") }
            // A replica applies nothing while it waits for ACKs. The next statement would wait, too.
            // The leader's tasks do this for a registered server, which may be the primary by now.
            let semiSync = facts.name(of: Requirement.semiSyncSwitch)
            if facts.isReplicating, facts.waitsForACK, known == nil { try connection.query("SET PERSIST \(semiSync) = OFF") }
            // If a client wrote to a replica, only this replica would have the transaction. It could not become the primary any more.
            // If it has become the primary since its answer, its commits wait for ACKs, and it stays as it is.
            let value = facts[semiSync] == nil ? "ON" : "IF(@@GLOBAL.\(semiSync), @@GLOBAL.super_read_only, 1)"
            if facts.isReplicating { try connection.query("SET GLOBAL super_read_only = \(value)") }
        } catch { throw AdminError(error) }
        return (facts, url.issuer(after: connection.chain))
    }

    /// Notes which server has answered.
    ///
    /// - Parameter facts: from ``inspect(_:)``.
    mutating func identify(_ facts: ObservedServer?) { server.serverUUID = facts?.serverUUID ?? known?.serverUUID ?? "" }

    /// Notes what the server is known by from now on.
    mutating func record(_ issuer: Issuer?) { server.issuer = issuer }
}

extension MySQLURL {
    /// Whether it leads to the same account as another URL, and checks the server as well.
    fileprivate func maySendPassword(of other: MySQLURL) -> Bool {
        (user, address) == (other.user, other.address) && !LinkTLS(of: self).isWeaker(than: LinkTLS(of: other))
    }
}

extension AdminError {
    /// A server is not registered.
    static func notAdded(_ code: APIErrorCode, _ reason: String, hint: String) -> AdminError {
        AdminError(.conflict, code: code, message: "the server was not added: \(reason)", hint: hint)
    }

    /// A server that is to be registered does not answer, or refuses something.
    fileprivate init(_ error: ClientError) {
        let reason = "\(error.endpoint): \(error.reason)"
        switch error.code {
        case .refused(.accessDenied): self = .notAdded(.accessDenied, reason, hint: "Specify the correct password with --password-file.")
        case .unreachable, .closed, .silent:
            self = .notAdded(.serverUnreachable, reason, hint: "Check that the server is running and reachable from the leader.")
        case .refused, .tls, .server, .malformed, .unsupported, .interrupted:
            self = .notAdded(.serverRefuses, reason, hint: error.hint ?? "Check the server's error log.")
        }
    }
}
