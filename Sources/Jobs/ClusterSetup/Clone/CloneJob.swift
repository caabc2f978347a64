import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// `servers add --clone`: gives a server a copy of another one's data, and registers it.
package struct CloneJob: PlannedJob {
    /// It must differ from the reason of release 0.8.0, by which the nodes recognize a client that does not check the rows' marks.
    private static let maintenanceReason = "it is being cloned"

    private var join: ServerJoin
    private var copy: CloneCopy
    private let fromPrimary: Bool
    private let isForced: Bool
    /// See ``TLSSettings/replicas``.
    private var replicaTLS: LinkTLS?
    /// The server as the plan has found it; nil if its copy was begun before.
    private var recipient: CloneSubject?
    private var changes: [String] = []
    private var warnings: [String] = []

    private var client: AdminClient { join.client }
    private var name: String { join.addition.name }
    private var password: SecretBytes? { join.addition.password.map { SecretBytes($0.utf8) } }

    /// - Parameters:
    ///   - logins: one or two users of the server, in the order in which they are tried.
    ///   - fromPrimary: whether no replica may give the copy.
    ///   - isForced: whether to go on although the primary is marked for its rows.
    /// - Throws: if the server must not be overwritten, or no server can give a copy.
    package init(
        _ addition: ServerAddition, logins: [CloneCopy.Login], fromPrimary: Bool = false, isForced: Bool = false, _ client: AdminClient,
        dialogue: Dialogue
    ) async throws(ToolError) {
        (self.fromPrimary, self.isForced) = (fromPrimary, isForced)
        join = ServerJoin(addition: addition, client: client, report: dialogue.report)
        copy = CloneCopy(logins: logins, report: dialogue.report)
        if let new = copy.newIssuer() {
            // Nothing more can be planned without a login, and a dry run sends no password there.
            changes = [new.change, "replace all its data and accounts with a clone, and register it"]
            guard !dialogue.isDryRun, try dialogue.allows(["\(name): \(new.change)"], warnings: []) else { return }
            join.addition.issuer = new.text
            for index in logins.indices { copy.logins[index].url.issuer = new.issuer }
        }
        let (found, state, status) = try await checkedRecipient()
        replicaTLS = status.tlsSettings.replicas
        let primary = fromPrimary ? try await client.call(API.servers).primary.address : nil
        let mayGoOn = !fromPrimary || found.facts.isCloned(from: primary ?? "")
        let isHarmless = state == .complete(isUntouched: false) && mayGoOn ? try await join.acceptsCopy() : false
        switch state {
        case .complete(isUntouched: true) where mayGoOn, .complete where isHarmless, .copying where mayGoOn:
            changes = ["continue with the clone that was already started"]
        case .copying:
            throw ToolError(
                .failure, "\(name) is being cloned from a server other than the primary",
                hint: "wait until it has restarted, and run the command again")
        default:
            let donor = try await checkedDonor(for: found)
            let errant = found.errant(try await client.call(API.status))
            let deleted =
                found.databases.isEmpty ? "it has no databases" : "DELETE its databases \(found.databases.joined(separator: ", "))"
            changes = ["\(deleted); replace all its data and accounts with a clone of \(donor.name), and restart it"]
            if !errant.isEmpty { changes.append("LOSE its errant transactions: \(errant.brief)") }
            if donor.tls.mode == .verifyIdentity {
                warnings.append("during the clone, MySQL verifies the certificate of \(donor.name) against the CA, but not its host name")
            }
            recipient = found
        }
        if let change = found.facts.syncChange { changes.append(change) }
        changes.append("start replication from the nodes, make it read-only, and register it")
    }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        try dialogue.allows(changes.map { "\(name): \($0)" }, warnings: warnings)
    }

    /// - Returns: the servers afterwards.
    package func perform(in dialogue: Dialogue) async throws(ToolError) -> AdminClient.Reply<ServersAnswer> {
        if let recipient { try await makeCopy(for: recipient) } else { try await copy.wait() }
        let registration = try await join.run(isCopy: true)
        try await client.waitUntilCaughtUp(name, report: join.report)
        let answer = (try? await client.request(API.servers)) ?? registration
        try await join.waitForSemiSync(after: answer)
        return answer
    }

    private func checkedRecipient() async throws(ToolError) -> (CloneSubject, CloneCopy.State, StatusAnswer) {
        let status = try await client.call(API.status)
        let answer = try await client.request(API.servers)
        guard answer.hasLeader else {
            throw ToolError(.unreachable, "the cluster has no leader, so the primary is unknown", hint: "see kingbus-ctl status")
        }
        let servers = try answer.decoded()
        let (recipient, state, address): (CloneSubject, CloneCopy.State, String)
        do throws(ClientError) {
            let (session, login) = try copy.connect()
            (recipient, state) = (try CloneSubject(of: session.connection), try CloneCopy.state(at: session))
            address = "\(HostPort(host: login.url.host, port: login.url.port))"
        } catch {
            var failure = ToolError(server: error)
            if case .refused = error.code, copy.logins.count == 1 {
                failure.hint = "a new server does not have the Kingbus account yet; specify an administrator account with --login"
            }
            throw failure
        }
        let priority = join.addition.priority?.value ?? servers.servers.first { $0.name == name }?.priority ?? 1
        if let refusal = recipient.refusal(asRecipient: name, at: address, servers, status)
            ?? recipient.settingsRefusal(isCandidate: priority > 0)
        {
            throw refusal
        }
        return (recipient, state, status)
    }

    private func makeCopy(for recipient: CloneSubject) async throws(ToolError) {
        // A person may have thought for a long time. From here on, Kingbus does not make the server the primary.
        let isRegistered = try await client.call(API.servers).servers.contains { $0.name == name }
        let hasMaintenance = isRegistered ? try await beginMaintenance() : false
        var isUnchanged = true
        do throws(ToolError) {
            let (now, _, _) = try await checkedRecipient()
            guard now.facts.serverUUID == recipient.facts.serverUUID, Set(now.databases).isSubset(of: recipient.databases) else {
                throw ToolError(.failure, "the server has changed in the meantime", hint: "run the command again")
            }
            var donor = try await checkedDonor(for: now)
            if !donor.plugins.contains(.clone) {
                let addition = ServerAddition(name: donor.name, url: donor.login.url.withoutPassword)
                try await ServerJoin(addition: addition, client: client, report: join.report).prepareDonor()
                donor.plugins.append(.clone)
            }
            // The copy must have all transactions of a predecessor with the same server_id.
            try await client.waitUntilCaughtUp(donor.name, report: join.report)
            join.report("cloning \(name) from \(donor.name)")
            isUnchanged = false
            try await copy.run(at: now, from: donor.login, tls: donor.tls, plugins: donor.plugins)
        } catch {
            // A server with a part of a copy must stay away from clients and from a failover.
            if hasMaintenance, isUnchanged || error.has(.notCopied) {
                _ = try? await client.request(API.endMaintenance, MaintenanceEnd(server: name))
            }
            throw error
        }
    }

    /// - Returns: false if the server is in a maintenance of a person, which must stay if the copy fails.
    private func beginMaintenance() async throws(ToolError) -> Bool {
        let present = try await client.call(API.servers).maintenance.first { $0.server == name }
        guard present == nil else { return false }
        try await client.request(
            API.beginMaintenance, MaintenanceRequest(server: name, seconds: 7 * 86_400, reason: Self.maintenanceReason))
        return true
    }

    private func checkedDonor(
        for recipient: CloneSubject
    ) async throws(ToolError) -> (name: String, login: CloneCopy.Login, tls: LinkTLS, plugins: [ServerPlugin]) {
        let servers = try await client.call(API.servers)
        if !isForced, let refusal = recipient.refusalForRows(of: name, servers) { throw refusal }
        let release = recipient.facts.release
        guard let donor = CloneSubject.donor(for: name, release: release, servers, onlyPrimary: fromPrimary, isForced: isForced),
            let url = try? MySQLURL(parsing: donor.url)
        else {
            if !isForced, let primary = servers.servers.first(where: { $0.role == .primary }), let findings = primary.rowFindings {
                throw ToolError(
                    .failure,
                    "no donor for the clone: no replica can be used, and the primary \(primary.name) may lack rows "
                        + "(\(findings.joined(separator: "; ")))",
                    hint: CloneSubject.hint(forMarkedPrimary: primary.name), apiCode: .noDonor)
            }
            let versions = servers.servers.filter { $0.name != name && (!fromPrimary || $0.role != .replica) }.map {
                let doubt = $0.isSuspect == true ? "is suspect" : $0.rowFindings == nil ? nil : "may lack rows"
                return "\($0.name) \(doubt ?? $0.version.map { "runs \($0)" } ?? "does not respond")"
            }
            if let primary = servers.servers.first(where: { $0.role == .primary && $0.isSuspect == true }) {
                throw ToolError(
                    .failure,
                    "no donor for the clone: the primary \(primary.name) is suspect (it may have lost rows in a crash), "
                        + "and no replica can be used instead",
                    hint: "kingbus-ctl status shows what to do about \(primary.name)", apiCode: .noDonor)
            }
            let releases = servers.servers.filter { $0.role == .primary }.compactMap(\.version).map { ServerVersion(parsing: $0) }
            let caveat = CloneDonors(releases).caveat(for: release)
            throw ToolError(
                .failure, "no suitable donor for a clone to MySQL \(recipient.facts.version): \(versions.joined(separator: ", "))",
                hint: "MySQL clones only within a release series, and before 8.0.37 only between identical versions"
                    + (caveat.isEmpty ? "" : ".\(caveat)"), apiCode: .noDonor)
        }
        let login = CloneCopy.Login(url: url.expecting(donor.knownIssuer), password: password)
        let session: MySQLSession
        do throws(ClientError) { session = try login.connect() } catch { throw ToolError(server: error) }
        let subject = try session.read(CloneSubject.init(of:))
        try subject.check(asDonor: donor.name, in: session)
        guard subject.facts.serverUUID == donor.serverUUID else {
            throw ToolError(.failure, "the donor's address \(donor.address) leads to a different server from this host than from the nodes")
        }
        return (donor.name, login, replicaTLS?.atLeast(LinkTLS(of: url)) ?? LinkTLS(of: url), subject.plugins)
    }
}
