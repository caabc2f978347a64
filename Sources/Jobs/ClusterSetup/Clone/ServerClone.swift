import ClusterAPI
import Common
import Job
import MySQLClient
import MySQLWire
import NodeBase

/// `servers add --clone`: gives a server a copy of another one's data, and registers it.
package struct ServerClone {
    private static let maintenanceReason = "it gets a copy of the data"

    let join: ServerJoin
    let copy: CloneCopy
    /// Prints the changes, and decides whether to go on.
    let allows: ([String]) throws(ToolError) -> Bool

    package init(join: ServerJoin, copy: CloneCopy, allows: @escaping ([String]) throws(ToolError) -> Bool) {
        self.join = join
        self.copy = copy
        self.allows = allows
    }

    private var client: AdminClient { join.client }
    private var name: String { join.addition.name }
    private var password: SecretBytes? { join.addition.password.map { SecretBytes($0.utf8) } }

    /// - Returns: the answer to the registration; nil after a dry run.
    package func run() async throws(ToolError) -> AdminClient.Answer? {
        let (recipient, state) = try await checkedRecipient()
        let rest = ["\(name): let it replicate from the nodes, make it read-only, and register it"]
        switch state {
        case .complete(isUntouched: true), .copying:
            guard try allows(["\(name): go on with the copy that was begun"] + rest) else { return nil }
            try await copy.wait()
        default:
            guard try await makeCopy(for: recipient, rest) else { return nil }
        }
        let answer = try await join.run(isCopy: true)
        try await client.waitUntilCaughtUp(name, report: join.report)
        return (try? await client.get("/v1/servers")) ?? answer
    }

    private func checkedRecipient() async throws(ToolError) -> (CloneSubject, CloneCopy.State) {
        let status = try await client.get("/v1/status").decoded(StatusAnswer.self)
        try status.requireHandover(for: "--clone")
        let answer = try await client.get("/v1/servers")
        guard answer.hasLeader else {
            throw ToolError(.unreachable, "there is no leader, so the primary is not known", hint: "see kingbus-ctl status")
        }
        let servers = try answer.decoded(ServersAnswer.self)
        let (recipient, state, address): (CloneSubject, CloneCopy.State, String)
        do throws(ClientError) {
            let (connection, login) = try copy.connect()
            (recipient, state) = (try CloneSubject(of: connection), try CloneCopy.state(at: connection))
            address = "\(HostPort(host: login.url.host, port: login.url.port))"
        } catch {
            var failure = ToolError(server: error)
            if case .refused = error.code, copy.logins.count == 1 {
                failure.hint = "a new server does not know Kingbus's user yet; name its administrator with --login"
            }
            throw failure
        }
        let priority = join.addition.priority?.value ?? servers.servers.first { $0.name == name }?.priority ?? 1
        if let refusal = recipient.refusal(asRecipient: name, at: address, servers, status)
            ?? recipient.settingsRefusal(isCandidate: priority > 0)
        {
            throw refusal
        }
        return (recipient, state)
    }

    /// - Returns: false after a dry run.
    private func makeCopy(for recipient: CloneSubject, _ rest: [String]) async throws(ToolError) -> Bool {
        var donor = try await checkedDonor(for: recipient)
        let surplus = recipient.surplus(try await client.get("/v1/status").decoded(StatusAnswer.self))
        let rest = (surplus.isEmpty ? [] : ["\(name): LOSE the transactions that only it has: \(surplus.brief)"]) + rest
        let deleted =
            recipient.databases.isEmpty ? "it has no databases" : "DELETE its databases \(recipient.databases.joined(separator: ", "))"
        guard try allows(["\(name): \(deleted); replace all its data and accounts with a copy of \(donor.name), and restart it"] + rest)
        else {
            return false
        }
        // A person may have thought for a long time. From here on, Kingbus does not make the server the primary.
        let isRegistered = try await client.get("/v1/servers").decoded(ServersAnswer.self).servers.contains { $0.name == name }
        let hasMaintenance = isRegistered ? try await beginMaintenance() : false
        var isUnchanged = true
        do throws(ToolError) {
            let (now, _) = try await checkedRecipient()
            guard now.facts.serverUUID == recipient.facts.serverUUID, Set(now.databases).isSubset(of: recipient.databases) else {
                throw ToolError(.failure, "the server has changed in the meantime", hint: "run the command again")
            }
            donor = try await checkedDonor(for: now)
            if !donor.plugins.contains(.clone) {
                let addition = ServerAddition(name: donor.name, url: donor.login.url.withoutPassword)
                try await ServerJoin(addition: addition, client: client, report: join.report).prepareDonor()
                donor.plugins.append(.clone)
            }
            // The copy must have all transactions of a predecessor with the same server_id.
            try await client.waitUntilCaughtUp(donor.name, report: join.report)
            join.report("\(name) gets a copy of \(donor.name)")
            isUnchanged = false
            try await copy.run(at: now, from: donor.login, plugins: donor.plugins)
        } catch {
            // A server with a part of a copy must stay away from clients and from a failover.
            if hasMaintenance, isUnchanged || error.apiCode == CloneCopy.unchangedReason {
                _ = try? await client.delete("/v1/maintenance", MaintenanceEnd(server: name))
            }
            throw error
        }
        return true
    }

    /// - Returns: false if the server is in a maintenance of a person, which must stay if the copy fails.
    private func beginMaintenance() async throws(ToolError) -> Bool {
        let present = try await client.get("/v1/servers").decoded(ServersAnswer.self).maintenance?.first { $0.server == name }
        guard present == nil else { return false }
        _ = try await client.put("/v1/maintenance", MaintenanceRequest(server: name, seconds: 7 * 86_400, reason: Self.maintenanceReason))
        return true
    }

    private func checkedDonor(
        for recipient: CloneSubject
    ) async throws(ToolError) -> (name: String, login: CloneCopy.Login, plugins: [ServerPlugin]) {
        let servers = try await client.get("/v1/servers").decoded(ServersAnswer.self)
        guard let donor = CloneSubject.donor(for: name, release: recipient.facts.release, servers),
            let url = try? MySQLURL(parsing: donor.url ?? "")
        else {
            let versions = servers.servers.filter { $0.name != name }.map {
                "\($0.name) \($0.version.map { "runs \($0)" } ?? "does not answer")"
            }
            throw ToolError(
                .failure, "no sound server can give a copy to MySQL \(recipient.facts.version): \(versions.joined(separator: ", "))",
                hint: "MySQL copies only within a release series, and before 8.0.37 only within one release", apiCode: "no_donor")
        }
        let login = CloneCopy.Login(url: url, password: password)
        let (subject, refusal): (CloneSubject, ToolError?)
        do throws(ClientError) {
            let connection = try login.connect()
            subject = try CloneSubject(of: connection)
            refusal = try subject.refusal(asDonor: donor.name, over: connection)
        } catch { throw ToolError(server: error) }
        if let refusal { throw refusal }
        guard subject.facts.serverUUID == donor.serverUUID else {
            throw ToolError(.failure, "\(donor.address) leads to another server from this machine than from the nodes")
        }
        return (donor.name, login, subject.plugins)
    }
}
