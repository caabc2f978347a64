import LogFormat
import MySQLClient
import MySQLWire

/// The plan of what `apply` and `servers add` change on a server before it is registered: plugins, some variables, and the source of a
/// replica. It does no IO, so the changes can be checked and shown first. ``Handback`` plans the reverse.
package struct Takeover: Sendable {
    package enum Role: Sendable {
        case primary
        case replica
        /// A replica that has just been cloned from another server.
        case copy
        /// A replica for which `leave` had begun. Its replication may have been left stopped.
        case leaving
        /// A former primary, or a server that is held, writable or in maintenance. Only the leader's tasks may change it.
        case untouched
    }

    /// How much a server needs the clone plugin. Some builds of MySQL do not have it.
    package enum CloneNeed: Sendable { case unneeded, wanted, required }

    let inventory: ServerInventory
    let role: Role
    let clone: CloneNeed
    let plugins: [ServerPlugin]
    /// Whether the server's replication is pointed at the nodes, and started.
    package let movesReplication: Bool
    /// What changes at a replica that has the nodes as its source already; nil for nothing.
    let update: ChannelUpdate?
    fileprivate let wanted: WantedChannel
    /// The variables that are set and persisted on the server.
    package let tuning: [TunedVariable]

    /// `isCandidate` is whether the server may become the primary. `clusterUUID` is the `server_uuid` with which the cluster serves
    /// replicas. `mayTune` is whether the server is new, and `leave` could revert a ``TunedVariable``. `replacesLogin` is whether a
    /// replica that an operator has attached to the nodes gets the channel that Kingbus maintains, like any other replica.
    package init(
        of inventory: ServerInventory, role: Role, isCandidate: Bool, clone: CloneNeed, clusterUUID: String,
        wanted: WantedChannel = WantedChannel(), mayTune: Bool = false, replacesLogin: Bool = false
    ) {
        self.inventory = inventory
        self.role = role
        self.clone = clone
        self.wanted = wanted
        let facts = inventory.facts
        let workers = ApplierWorkers.areWanted(at: inventory) ? [ApplierWorkers.setting] : []
        tuning = mayTune ? workers + (ConnectErrors.isWanted(at: facts) ? [ConnectErrors.setting] : []) : []
        let needsSemiSync = isCandidate && facts[Requirement.semiSyncSwitch] == nil
        let needsClone = clone != .unneeded && !inventory.plugins.contains(ServerPlugin.clone.name)
        plugins = role == .untouched ? [] : (needsSemiSync ? [.semiSync] : []) + (needsClone ? [.clone] : [])
        let isAttached = facts.channel.map { $0.sourceUUID == clusterUUID && !$0.isRefused && !$0.hasTLSError } ?? false
        movesReplication = role == .copy || role == .leaving || role == .replica && (!isAttached || replacesLogin)
        let update = ChannelUpdate(of: inventory.replica, to: wanted)
        self.update = role == .replica && !movesReplication && !update.changes.isEmpty ? update : nil
    }

    /// Whether the replica would get new TLS options while its receiver is stopped, so that no connection tests them.
    package var leavesTLSUntested: Bool {
        update?.formerOptions.isEmpty == false && inventory.facts.channel.map { $0.isReceiving || $0.isRefused } != true
    }

    /// Whether the server's channel needs other TLS options than it has now.
    package var changesTLS: Bool { !ChannelUpdate(of: inventory.replica, to: wanted).formerOptions.isEmpty }

    /// The server as it will be afterwards.
    package var expected: ObservedServer {
        var facts = inventory.facts
        if plugins.contains(.semiSync), facts.grants?.has("INSERT", database: "mysql", table: "plugin") != false {
            facts.variables[Requirement.semiSyncSwitch] = "OFF"
        }
        if movesReplication {
            var channel = facts.channel ?? ReplicationChannel()
            if facts.channel == nil { channel.filters = inventory.replica.waitingFilters }
            channel.sourceUUID = ""
            channel.usesGTIDs = true
            facts.channels = (role == .copy ? [] : facts.namedChannels) + [channel]
        }
        facts.checkRequirements()
        return facts
    }

    /// Warnings for the operator: what may keep the replica from connecting to the nodes, and what `leave` will not restore.
    package var warnings: [String] {
        guard role == .replica, movesReplication, let channel = inventory.facts.channel,
            inventory.channel?.user != ClusterSettings.serverUser
        else { return [] }
        return (channel.usesGTIDs ? [] : ["it will use GTID auto-positioning instead of binlog positions, even after kingbus-ctl leave"])
            + (channel.tls.isOn && channel.tls.hasOptions && wanted.tls?.isVerified != true
                ? ["it keeps its TLS options; if SOURCE_SSL_CA is set, it must also contain the CA of the Kingbus nodes"] : [])
            + (channel.isApplying ? [] : ["its replication is stopped and will be started"])
            + (inventory.replica.sources.isEmpty
                ? [] : ["its source list for asynchronous connection failover will be replaced, and kingbus-ctl leave does not restore it"])
    }

    /// Each change as a phrase. For a server that is not registered yet, this includes what the leader changes after the registration.
    package func changes(isNew: Bool) -> [String] {
        var changes = plugins.map { "install the plugin \($0.name)" }
        if movesReplication {
            let source = inventory.facts.channel.map { " instead of \($0.source)" } ?? ""
            changes.append("replicate from the Kingbus nodes\(role == .copy ? "" : source), with a password generated by the cluster")
        }
        changes += update?.changes ?? []
        if isNew || role == .copy, let change = inventory.facts.syncChange { changes.append(change) }
        if case let workers = ApplierWorkers.setting, tuning.contains(workers) {
            // An applier is not restarted for this alone, because a stop waits for the transaction that it applies.
            let later = inventory.facts.isReplicating && !movesReplication ? " after its next START REPLICA" : ""
            changes.append("set \(workers.name)=\(workers.value), so that it replicates faster\(later)")
        }
        if tuning.contains(ConnectErrors.setting) {
            changes.append("raise \(ConnectErrors.setting.name), so that TCP health checks do not get a host blocked")
        }
        guard isNew else { return changes }
        if role == .primary {
            changes.append("enable semi-sync without a timeout, so that every commit waits for a quorum of the nodes")
            changes.append("configure it to start read-only; Kingbus makes it writable after each start")
        } else {
            changes.append("make it read-only, even after a restart (super_read_only)")
        }
        return changes
    }
}

extension ServerSession {
    /// Carries out a takeover. Each step can be repeated. If the replica cannot connect to the nodes, its former source is restored.
    /// - Returns: a warning if the optional clone plugin could not be installed.
    func perform(_ takeover: Takeover, _ login: NodeLogin?) throws(ServerTaskError) -> String? {
        var warning: String?
        // Read the state again, because the leader may have made the server writable before this session got the lock.
        let before = try inventory()
        for plugin in takeover.plugins where !before.plugins.contains(plugin.name) {
            do throws(ServerTaskError) { try runTogether(before.facts.despiteReadOnly([plugin.installation])) } catch {
                if plugin != .clone || takeover.clone == .required { throw error }
                warning = "it cannot be the donor for servers add --clone: \(error.reason)"
            }
        }
        if let update = takeover.update { try perform(update) }
        for variable in takeover.tuning { try run(variable.statement) }
        guard takeover.movesReplication else { return warning }
        guard var login else { throw ServerTaskError(reason: "the MySQL address of the Kingbus nodes is unknown") }
        login.wanted.tls = takeover.wanted.tls
        // A replica with semi-sync enabled as a source waits for ACKs and applies nothing, so STOP REPLICA would wait, too.
        if before.facts.waitsForACK { try run("SET PERSIST \(before.facts.name(of: Requirement.semiSyncSwitch)) = OFF") }
        try makeReadOnly()
        if takeover.role == .copy { try removeCopiedImports() }
        let secret = try? run("SELECT User_password FROM mysql.slave_master_info WHERE Channel_name = ''")
        let statements = login.statements(at: before.replica, isNew: before.facts.channel == nil)
        do throws(ServerTaskError) { try replicate(after: statements) } catch {
            guard takeover.role != .copy, let former = before.channel, former.user != ClusterSettings.serverUser, let secret,
                !secret.rows.isEmpty
            else { throw error }
            // After a statement has timed out, this session is useless.
            var session = self
            if (try? run("DO 1")) == nil { session = try ServerSession(changing: target) }
            try session.revertTakeover(to: before, former, password: secret.text(row: 0, column: 0) ?? "")
            throw ServerTaskError(reason: "\(error.reason); its source was reverted to \(former.source)")
        }
        if takeover.role == .copy {
            try runTogether(["skip_replica_start", "clone_valid_donor_list"].map { "RESET PERSIST IF EXISTS \($0)" })
        }
        try tryToVerifyNodes(with: login.caFile)
        return warning
    }

    /// Reverts the failed takeover of a replica. The replica is not registered, so `leave` would not do that.
    private func revertTakeover(to before: ServerInventory, _ source: FormerSettings.Channel, password: String) throws(ServerTaskError) {
        let now = try inventory()
        let former = before.formerSettings(asPrimary: false)?.variables ?? [:]
        func restoring(_ names: String...) -> [String] { names.flatMap { Handback.statements(setting: $0, to: former[$0], at: now.facts) } }
        var statements = [DefaultChannel.stop] + restoring(ServerInventory.timeoutVariable)
        statements += before.record(of: TunedVariable.all.map(\.name)).flatMap { Handback.statements(setting: $0, to: $1, at: now.facts) }
        statements += source.statements(at: now.replica, password: password, tls: before.facts.channel?.tls)
        if before.facts.isReplicating { statements.append(DefaultChannel.start) }
        statements += restoring("read_only", "super_read_only", Requirement.semiSyncSwitch)
        statements += before.facts.despiteReadOnly(now.plugins.subtracting(before.plugins).sorted().map { "UNINSTALL PLUGIN \($0)" })
        try runTogether(statements)
    }

    func inventory() throws(ServerTaskError) -> ServerInventory {
        do throws(ClientError) {
            var facts = try ObservedServer(of: connection)
            try facts.readStartTime(over: connection)
            return try ServerInventory(facts, over: connection)
        } catch { throw ServerTaskError(reason: error.reason) }
    }
}
