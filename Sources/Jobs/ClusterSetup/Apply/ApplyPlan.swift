import Archive
import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import NodeBase
import ObjectStore

/// The differences between a cluster and its file, and the requests that end them. Making it changes nothing.
struct ApplyPlan {
    struct Step {
        /// What it changes, each as a line.
        var changes: [String]
        var perform: () async throws(ToolError) -> Void
    }

    private(set) var steps: [Step] = []
    private(set) var warnings: [String] = []
    /// Whether a registered server could not be compared with the file.
    private(set) var isIncomplete: Bool = false

    private let file: ClusterFile
    private let client: AdminClient
    private let prunes: Bool
    private let report: (String) -> Void

    /// The limit of the log and the archive come before the servers, whose commits then depend on them.
    init(_ file: ClusterFile, _ client: AdminClient, prunes: Bool, report: @escaping (String) -> Void) async throws(ToolError) {
        (self.file, self.client, self.prunes, self.report) = (file, client, prunes, report)
        let status = try await client.call(API.status)
        try status.requireHandover(for: "apply")
        let servers = try await client.call(API.servers)
        try planName(status, servers)
        try await planRetention(status)
        try await planUsers()
        try await planArchive()
        try await planServers(servers)
        planFailover(servers)
    }

    private mutating func add(_ changes: [String], _ perform: @escaping () async throws(ToolError) -> Void) {
        if !changes.isEmpty { steps.append(Step(changes: changes, perform: perform)) }
    }

    private mutating func planName(_ status: StatusAnswer, _ servers: ServersAnswer) throws(ToolError) {
        guard status.clusterName != file.name else { return }
        let hint = "correct the keys cluster and nodes in the file"
        if let name = status.clusterName {
            throw ToolError(.failure, "the nodes belong to \(name), and not to \(file.name)", hint: hint, apiCode: .otherCluster)
        }
        // Without a name, only its servers show that this is the right cluster.
        let urls = (file.servers ?? []).map(\.addition.url)
        guard servers.servers.isEmpty || servers.servers.contains(where: { urls.contains($0.url ?? "") }) else {
            throw ToolError(
                .failure, "the nodes belong to a cluster without a name, and the file has none of its servers",
                hint: "\(hint), or begin with the file that kingbus-ctl export writes", apiCode: .otherCluster)
        }
        add(["give the cluster the name \(file.name)"]) { [client, file] () throws(ToolError) in
            try await client.request(API.nameCluster, ClusterNaming(name: file.name))
        }
    }

    /// A phrase if a setting is in the file and has another value.
    private static func difference(_ key: String, _ present: UInt64?, _ wanted: UInt64??, _ text: (UInt64) -> String) -> String? {
        guard let wanted, wanted != present else { return nil }
        return "\(key) \(wanted.map(text) ?? "none") instead of \(present.map(text) ?? "none")"
    }

    private mutating func planRetention(_ status: StatusAnswer) async throws(ToolError) {
        let (present, wanted) = (try await client.call(API.retention), file.retention)
        let changes = [
            Self.difference("retain-bytes", present.retainBytes, wanted.retainBytes.map { $0.amount?.count }, Wording.bytes),
            Self.difference("retain-age", present.retainAge, wanted.retainAge.map { $0.amount?.seconds }, Wording.age),
            Self.difference("segment-size", present.segmentSize, wanted.segmentSize.map { $0.count }, Wording.bytes),
        ].compactMap(\.self)
        if !changes.isEmpty, let purge = try await wanted.largestPurge(client) {
            warnings.append("the new limits purge \(purge.summary) on all nodes now")
        }
        if let limit = wanted.retainBytes?.amount?.count, limit != present.retainBytes {
            let stored = try await client.call(API.segments).reduce(0) { $0 + $1.bytes }
            let small = status.members.filter { $0.diskFreeBytes.map { $0 + stored < limit } == true }.map(\.name)
            if !small.isEmpty {
                warnings.append(
                    "retain-bytes is more than the disk of \(Wording.list(small)) can take; all commits wait if the disks are full")
            }
        }
        add(changes.map { "log: \($0)" }) { [client] () throws(ToolError) in try await client.request(API.setRetention, wanted) }
    }

    private mutating func planUsers() async throws(ToolError) {
        guard let wanted = file.users else { return }
        let (present, client) = (try await client.call(API.users).users, client)
        for user in wanted {
            let (name, known) = (user.name, present.first { $0.name == user.name })
            if let password = try user.passwordFile.map(SecretFile.read) {
                let addition = UserAddition(name: name, password: password)
                do throws(ToolError) {
                    // For a user that exists, this request only compares the password.
                    if known != nil { try await client.request(API.addUser, addition) }
                } catch {
                    guard error.has(.userExists) else { throw error }
                    add(["user \(name): set another password; the present one stops working"]) { () throws(ToolError) in
                        try await client.request(API.changePassword, PasswordChange(name: name, password: password))
                    }
                }
                add(known == nil ? ["user \(name): add it"] : []) { () throws(ToolError) in
                    try await client.request(API.addUser, addition)
                }
            } else if known == nil {
                throw ToolError(.usage, "the user \(name) is new, and needs a password-file")
            }
            add(user.definitions == known?.definitions ?? false ? [] : ["user \(name): definitions \(user.definitions ? "on" : "off")"]) {
                () throws(ToolError) in
                try await client.request(API.setDefinitions(name), DefinitionsChange(enabled: user.definitions))
            }
        }
        for user in present where !wanted.contains(where: { $0.name == user.name }) {
            planRemoval(of: "user \(user.name)") { () throws(ToolError) in
                try await client.request(API.removeUser(user.name))
            }
        }
    }

    private mutating func planRemoval(of subject: String, _ perform: @escaping () async throws(ToolError) -> Void) {
        if prunes { add(["\(subject): remove it"], perform) } else { warnings.append("\(subject) is not in the file; --prune removes it") }
    }

    private mutating func planArchive() async throws(ToolError) {
        guard let command = file.archive else { return }
        let (present, wanted) = (try await client.call(API.archive), try await command.change(client))
        let url = wanted.url.flatMap { try? StoreURL(parsing: $0).description }
        let key = command.keyFile.flatMap { try? ArchiveKeys(file: $0).recipients.first }
        let changes = [
            url == present.url ? nil : "write to \(url ?? "")",
            key == nil || key == present.publicKeys?.first ? nil : "encrypt with the key \(key ?? "")",
            wanted.accessKeyID == nil || present.hasCredentials && wanted.accessKeyID == present.accessKeyID
                ? nil : "store the credentials",
            wanted.whenFull.flatMap { $0 == present.whenFull ? nil : "when-full \($0)" },
            Self.difference("interval", present.interval, wanted.interval.map { $0.seconds }, Wording.age),
            Self.difference("retain-bytes", present.retainBytes, wanted.retainBytes.map { $0.amount?.count }, Wording.bytes),
            Self.difference("retain-age", present.retainAge, wanted.retainAge.map { $0.amount?.seconds }, Wording.age),
            Self.difference("check-rate", present.checkRate, wanted.checkRate.map { $0.count }, Wording.bytes),
        ].compactMap(\.self)
        if !changes.isEmpty { warnings += try await command.losses(wanted, client).map { "archive: \($0)" } }
        add(changes.map { "archive: \($0)" }) { [client] () throws(ToolError) in _ = try await command.perform(wanted, client) }
    }

    // MARK: - Servers

    private mutating func planServers(_ present: ServersAnswer) async throws(ToolError) {
        guard let wanted = file.servers else { return }
        let (client, isFirst) = (client, present.servers.isEmpty)
        var plans: [(join: ServerJoin, plan: HandoverAnswer)] = []
        for (var addition, passwordFile) in wanted {
            addition.password = try (passwordFile ?? file.access.passwordFile).map(SecretFile.read)
            let join = ServerJoin(addition: addition, client: client, report: report)
            do throws(ToolError) { plans.append((join, try await join.plan(asReplica: isFirst))) } catch {
                var failure = error
                failure.message = "\(addition.name): \(error.message)"
                if error.has(.accessDenied) {
                    failure.hint =
                        "run user.sql at the primary and wait until each replica has it, or correct the password-file; an empty server needs servers add --clone"
                }
                if error.has(.serverExists), let url = present.servers.first(where: { $0.name == addition.name })?.url,
                    url != addition.url
                {
                    failure.hint = "it is registered as \(url); if that is its successor, write that URL into the file"
                }
                // One broken server must not keep a person from changing the rest.
                guard error.code == .failure, present.servers.contains(where: { $0.name == addition.name }) else { throw failure }
                warnings.append("\(failure)")
                isIncomplete = true
            }
        }
        if isFirst, !plans.isEmpty {
            let primary = plans.remove(at: try Self.indexOfPrimary(plans.map { ($0.join.addition.name, $0.plan) }))
            plans.insert((primary.join, try await primary.join.plan()), at: 0)
        }
        let listed = plans.compactMap(\.plan.serverUUID)
        warnings += plans.flatMap { $0.plan.readers ?? [] }.filter { !listed.contains($0.serverUUID ?? "") }.map(\.warning)
        for (join, plan) in plans {
            let name = join.addition.name
            let changes = plan.changes + (present.servers.first { $0.name == name }?.differences(to: join.addition) ?? [])
            // The file may set the limit that the leader misses.
            let hasLimit = file.retention.retainBytes?.amount != nil || file.retention.retainAge?.amount != nil
            warnings += hasLimit ? plan.warningsBesidesRetention : plan.warnings
            add(changes.map { "\(name): \($0)" }) { () throws(ToolError) in try await join.waitForSemiSync(after: join.run()) }
        }
        let others = present.servers.filter { server in !wanted.contains { $0.addition.name == server.name } }
        if prunes, let primary = others.first(where: { $0.name == present.primary.server }) {
            throw ToolError(
                .failure, "\(primary.name) is the primary, and is not in the file",
                hint: "run kingbus-ctl failover first, or kingbus-ctl leave")
        }
        for server in others {
            planRemoval(of: server.name) { [report] () throws(ToolError) in
                for note in try await client.remove(server, isLast: false) { report("\(server.name): \(note)") }
            }
        }
    }

    /// The only server that accepts writes and does not replicate.
    ///
    /// - Throws: unless the servers are one replica set.
    static func indexOfPrimary(_ servers: [(name: String, plan: HandoverAnswer)]) throws(ToolError) -> Int {
        let found = servers.indices.filter { servers[$0].plan.writable && servers[$0].plan.sourceUUID == nil }
        guard found.count == 1 else {
            let reason = found.isEmpty ? "no server of the file accepts" : "\(Wording.list(found.map { servers[$0].name })) accept"
            throw ToolError(
                .failure, "the primary is not clear: \(reason) writes without replicating",
                hint: "list one primary and its replicas; add an empty server later, with servers add --clone", apiCode: .noPrimary)
        }
        // Find a server of another replica set, or with errant transactions, before the primary's commits depend on the cluster.
        let executed = servers.map { (try? GTIDSet(parsing: $0.plan.executedGTIDSet)) ?? GTIDSet() }
        for (server, own) in zip(servers, executed) {
            // The primary has committed more since its answer.
            let surplus = own.subtracting(executed[found[0]]).subtracting(own.committed(at: servers[found[0]].plan.serverUUID ?? ""))
            guard !surplus.isEmpty else { continue }
            throw ToolError(
                .failure, "\(server.name) has transactions that \(servers[found[0]].name) does not have: \(surplus.brief)",
                hint: "if it belongs to this replica set, leave it out, and add it later with servers add --clone; if these "
                    + "transactions change no data, an empty transaction with each of their GTIDs at the primary is enough",
                apiCode: .ownTransactions)
        }
        return found[0]
    }

    private mutating func planFailover(_ present: ServersAnswer) {
        guard !present.servers.isEmpty || file.servers?.isEmpty == false else {
            if file.isAutomatic == true { warnings.append("failover needs servers, and the file has none") }
            return
        }
        var first = FailoverPolicy()
        first.refusalTime = .usual
        let old = (present.servers.isEmpty ? nil : present.settings) ?? FailoverSettingsAnswer(first)
        var change = file.policy
        // Release 0.6.0 does not know the key.
        if change.refusedAfter == .unlimited, old.refusedAfter == nil { change.refusedAfter = nil }
        let (wanted, client) = (change, client)
        let changes = [
            Self.difference("detect-after", old.detectAfter, wanted.detectAfter.map { $0.seconds }, Wording.age),
            Self.difference("refused-after", old.refusalTime?.milliseconds, wanted.refusedAfter.map { $0.amount?.milliseconds }) {
                ShortAgeAmount(milliseconds: $0).text
            },
            Self.difference("stuck-after", old.stuckAfter, wanted.stuckAfter.map { $0.amount?.seconds }, Wording.age),
            Self.difference("max-per-hour", old.maxPerHour, wanted.maxPerHour.map { $0.value }) { "\($0)" },
            wanted.enableEvents.flatMap { $0 == old.enableEvents ? nil : "enable-events \($0)" },
            wanted.crossZones.flatMap { $0 == old.crossZones ? nil : "cross-zones \($0)" },
        ].compactMap(\.self)
        add(changes.map { "failover: \($0)" }) { () throws(ToolError) in try await client.request(API.setFailoverSettings, wanted) }
        guard let isAutomatic = file.isAutomatic, isAutomatic != present.automatic else { return }
        add(["failover: \(isAutomatic ? "replace a primary that fails automatically" : "only on request")"]) { () throws(ToolError) in
            try await client.request(API.setFailover, FailoverChange(automatic: isAutomatic))
        }
    }
}
