import Common
import LogFormat
import MySQLClient

/// The plan with which `leave` reverts what Kingbus has changed on a server: semi-sync, startup settings, the replication source and
/// plugins. It only computes statements, from the ``FormerSettings`` that were recorded at the ``Takeover``.
/// A server gets its own former settings back. If a failover has changed its role, the settings that depend on the role come from a server
/// that had this role before Kingbus. Without any record, they get MySQL's defaults, and a replica stays read-only.
package struct Handback: Sendable {
    /// Runs first, on a primary: it disables semi-sync, so that commits no longer wait for the cluster.
    private(set) var first: [String] = []
    /// The new source of a replica; nil if it keeps replicating from the nodes.
    private(set) var source: FormerSettings.Channel?
    /// Runs while the replication is stopped for ``source``.
    private(set) var whileStopped: [String] = []
    private(set) var settings: [String] = []
    /// The plugins to uninstall. A server refuses that while one is in use.
    private(set) var plugins: [String] = []
    /// Each change as a phrase.
    package private(set) var changes: [String] = []
    /// What is not reverted, and what the operator should do.
    package private(set) var warnings: [String] = []

    private let inventory: ServerInventory
    /// The server's own settings before Kingbus.
    private let own: FormerSettings?
    /// The former settings of a server that had the role which this server has now. They equal ``own`` if the role has not changed.
    private let model: FormerSettings?
    private let isPrimary: Bool
    /// Whether a replica has `super_read_only` afterwards.
    private var staysSuperReadOnly = false
    private var facts: ObservedServer { inventory.facts }
    private var switchName: String { facts.name(of: Requirement.semiSyncSwitch) }

    /// - Parameters:
    ///   - keepsReplication: whether replication and semi-sync keep running, and only the startup settings are reverted.
    ///   - user: the user that a replica logs in as at the primary; nil for its former one.
    ///   - clusterUUID: the `server_uuid` with which the cluster reads from the primary.
    package init(
        of server: RegisteredServer, _ inventory: ServerInventory, in cluster: ClusterSettings, keepsReplication: Bool,
        user: String? = nil, clusterUUID: String
    ) {
        self.inventory = inventory
        own = cluster.formerSettings(of: server.serverUUID)
        model = cluster.model(for: server)
        isPrimary = cluster.failover.openPrimary?.name == server.name
        var former = formerVariables()
        if !keepsReplication { plugins = (own?.absentPlugins ?? []).filter(inventory.plugins.contains) }
        if isPrimary { removeChannel(&former) } else { keepEventsFromWriting(&former) }
        if keepsReplication {
            former[ServerInventory.timeoutVariable] = nil
            warnings.append(
                isPrimary
                    ? "its commits still wait for an ACK from the cluster until it restarts. "
                        + "To disable semi-sync now, run on it: SET GLOBAL \(switchName) = OFF. "
                        + "To keep semi-sync after a restart, run: "
                        + "SET PERSIST \(switchName) = ON, \(facts.name(of: "rpl_semi_sync_source_timeout")) = 4294967295"
                    : "it still replicates from the Kingbus nodes, and stays read-only until it restarts")
        } else if isPrimary {
            planSemiSync(&former, otherReplicas: inventory.acknowledgers.subtracting([clusterUUID]).count)
        } else if let primary = cluster.failover.openPrimary {
            replicate(from: primary, as: user, needsTLS: cluster.tls.ofReplicas != nil)
            let timeout = former.removeValue(forKey: ServerInventory.timeoutVariable)
            whileStopped = timeout.map { statements(ServerInventory.timeoutVariable, $0) } ?? []
        }
        for name in ServerInventory.roleVariables + [ServerInventory.timeoutVariable, ServerInventory.startVariable] {
            guard let variable = former[name] else { continue }
            // Some variables keep their running value, and only their persisted value is reverted. That includes read_only on the primary,
            // because an operator may have set it.
            let isKept = keepsReplication || name == ServerInventory.startVariable || isPrimary && name.hasSuffix("read_only")
            settings += isKept ? Self.statements(saving: name, as: variable.persisted, at: facts) : statements(name, variable)
        }
        for name in ObservedServer.syncVariables {
            guard let variable = own?.variables[name], facts[name] == "1" || facts.persisted?[name] == "1" else { continue }
            // A primary whose commits still wait for the cluster keeps its durable settings. So does a value that an operator changed.
            let isKept = keepsReplication && isPrimary || facts[name] != "1"
            if !isKept, variable.value != "1" {
                changes.append("restore \(name)=\(variable.value), which can lose rows in a power failure")
            }
            settings += isKept ? Self.statements(saving: name, as: variable.persisted, at: facts) : statements(name, variable)
        }
        // The number of workers takes effect at a start of the replication.
        let workers = ApplierWorkers.setting.statements(revertingTo: own, at: facts)
        if source == nil { settings += workers } else { whileStopped += workers }
        settings += ConnectErrors.setting.statements(revertingTo: own, at: facts)
        // The primary has restarted during `leave`, and is read-only from its start.
        if isPrimary, !keepsReplication, facts.isYetToBeMadeWritable { settings.append("SET GLOBAL read_only = OFF") }
        if !settings.isEmpty { changes.append("restore its global and persisted variables") }
        changes += plugins.map { "uninstall the plugin \($0)" }
    }

    /// All statements in their order, without semicolons and passwords.
    package var script: [String] {
        let (stop, start) = (facts.onDefaultChannel("STOP REPLICA"), facts.onDefaultChannel("START REPLICA"))
        let change = source.map { [stop] + whileStopped + $0.statements(at: inventory.replica, password: nil) + [start] }
        // The primary may have restarted read-only by the time that an operator runs the script.
        return first + (isPrimary ? ["SET GLOBAL read_only = OFF"] : []) + (change ?? []) + settings
            + uninstalling(isSuperReadOnly: staysSuperReadOnly)
    }

    /// The statements for ``plugins``. They come last, when the saved settings of the plugins are gone.
    func uninstalling(isSuperReadOnly: Bool) -> [String] {
        var facts = facts
        facts.isSuperReadOnly = isSuperReadOnly
        return facts.despiteReadOnly(plugins.map { "UNINSTALL PLUGIN \($0)" })
    }

    // MARK: - Variables

    /// The wanted state of each variable that the server has. The value is `DEFAULT` if no other is known.
    private mutating func formerVariables() -> [String: FormerSettings.Variable] {
        var wanted: [String: FormerSettings.Variable] = [:]
        for name in ServerInventory.roleVariables {
            guard var variable = model?.variables[name] else {
                if !name.hasSuffix("read_only") || isPrimary { wanted[name] = .init(value: "DEFAULT") }
                continue
            }
            // After a role change, the server's my.cnf suits the other role. So a value is persisted if the model's my.cnf differs in it.
            let option = own?.variables[name].flatMap { $0.isOption ? $0.value : nil }
            if variable.persisted == nil, own != model, option != (variable.isOption ? variable.value : nil) {
                variable.persisted = variable.value
            }
            // MySQL forgets that a value came from my.cnf once somebody sets it. So an ON that was not persisted may be in the my.cnf of a
            // former replica, and the new primary needs a persisted OFF. A new replica needs a persisted ON if its model was read-only.
            let mayBeOption = own?.variables[name].map { $0.value == "ON" && $0.persisted == nil } ?? false
            if name.hasSuffix("read_only"), own != model, isPrimary ? mayBeOption : variable.value == "ON" {
                variable.persisted = isPrimary ? "OFF" : "ON"
            }
            wanted[name] = variable
        }
        // The option super_read_only also switches read_only on.
        if isPrimary, wanted["super_read_only"]?.persisted == "OFF" { wanted["read_only"]?.persisted = "OFF" }
        wanted[ServerInventory.startVariable] = own?.variables[ServerInventory.startVariable] ?? .init(value: "DEFAULT")
        let isKingbusTimeout = facts.persisted?[facts.name(of: ServerInventory.timeoutVariable)] == "\(NodeChannel.timeoutSeconds)"
        wanted[ServerInventory.timeoutVariable] =
            own?.variables[ServerInventory.timeoutVariable] ?? (isKingbusTimeout ? .init(value: "DEFAULT") : nil)
        if model == nil {
            let rest = isPrimary ? "it gets MySQL's defaults" : "it will still start read-only"
            warnings.append("no \(isPrimary ? "primary" : "replica") settings were recorded before Kingbus took over, so \(rest)")
        } else if own?.wasPrimary != isPrimary {
            warnings.append("it had a different role before Kingbus; check that its my.cnf suits a \(isPrimary ? "primary" : "replica")")
        }
        return wanted.filter { facts[$0.key] != nil }
    }

    private func statements(_ name: String, _ variable: FormerSettings.Variable) -> [String] {
        // The variables of a plugin disappear when it is uninstalled, so only their persisted values are removed.
        guard name.hasPrefix("rpl_semi_sync"), plugins.contains(ServerPlugin.semiSync.name) else {
            return Self.statements(setting: name, to: variable, at: facts)
        }
        return Self.statements(saving: name, as: nil, at: facts)
    }

    /// The statements that give a variable its running value and its persisted value; none for nil.
    static func statements(setting name: String, to variable: FormerSettings.Variable?, at facts: ObservedServer) -> [String] {
        guard let variable else { return [] }
        let value = facts[name] == variable.value ? [] : ["SET GLOBAL \(facts.name(of: name)) = \(variable.value)"]
        return value + statements(saving: name, as: variable.persisted, at: facts)
    }

    static func statements(saving variable: String, as value: String?, at facts: ObservedServer) -> [String] {
        let name = facts.name(of: variable)
        guard facts.persisted == nil || facts.persisted?[name] != value else { return [] }
        return [value.map { "SET PERSIST_ONLY \(name) = \($0)" } ?? "RESET PERSIST IF EXISTS \(name)"]
    }

    // MARK: - The primary

    /// Removes the channel that the primary still has from its time as a replica. If it started that channel, the cluster would refuse it.
    private mutating func removeChannel(_ former: inout [String: FormerSettings.Variable]) {
        guard facts.channel != nil else { return }
        settings += inventory.replica.statements(toList: [])
        let reset = facts.onDefaultChannel("RESET REPLICA ALL")
        guard facts.grants?.has("RELOAD") == false else {
            settings.append(reset)
            return changes.append("remove its replication configuration (\(reset))")
        }
        former[ServerInventory.startVariable] = nil
        warnings.append(
            "it keeps its replication configuration because the Kingbus account does not have the RELOAD privilege. "
                + "Run on it: \(reset); RESET PERSIST IF EXISTS skip_replica_start")
    }

    /// Disables semi-sync, unless the primary used it before Kingbus and enough of its own replicas acknowledge commits.
    private mutating func planSemiSync(_ former: inout [String: FormerSettings.Variable], otherReplicas: Int) {
        guard facts[Requirement.semiSyncSwitch] != nil else { return }
        let awaited = former["rpl_semi_sync_source_wait_for_replica_count"].flatMap { Int($0.value) } ?? 1
        if former[Requirement.semiSyncSwitch]?.value == "ON" {
            guard otherReplicas < awaited else {
                plugins.removeAll { $0 == ServerPlugin.semiSync.name }
                return changes.append("wait for semi-sync ACKs from its own replicas instead of the cluster")
            }
            former[Requirement.semiSyncSwitch] = .init(value: "OFF", persisted: "OFF")
            warnings.append(
                "semi-sync was enabled before Kingbus, but is now disabled because too few replicas acknowledge commits. "
                    + "Enable it on the replicas, then run on the primary: SET PERSIST \(switchName) = ON")
        }
        first = ["SET GLOBAL \(switchName) = OFF"]
        changes.append("disable semi-sync, so that commits no longer wait for the cluster")
    }

    // MARK: - A replica

    /// Keeps `super_read_only` on a replica that has enabled scheduled events, as a former primary or a clone of a primary does.
    /// `read_only` alone does not stop an administrator's event, and the rows that it writes would break replication.
    private mutating func keepEventsFromWriting(_ former: inout [String: FormerSettings.Variable]) {
        staysSuperReadOnly = former["super_read_only"]?.value != "OFF" || !inventory.enabledEvents.isEmpty
        if !staysSuperReadOnly, facts.grants?.has("EVENT") == false {
            warnings.append(
                "the Kingbus account cannot see this server's scheduled events; if the server was ever the primary, "
                    + "events may still be enabled, and write once super_read_only is off")
        }
        if !staysSuperReadOnly, own?.wasPrimary == true {
            warnings.append(
                "it was the primary before Kingbus took over, and will have super_read_only=OFF; "
                    + "a client with ALL or SUPER that still connects to it can write")
        }
        guard !inventory.enabledEvents.isEmpty else { return }
        // Uninstalling switches super_read_only off for a moment.
        plugins = []
        guard let wanted = former["super_read_only"], wanted.persisted != "ON" else { return }
        for name in ["read_only", "super_read_only"] { former[name] = .init(value: "ON", persisted: "ON") }
        warnings.append(
            "it keeps super_read_only=ON because these events are enabled and would write: "
                + "\(inventory.enabledEvents.joined(separator: ", ")). "
                + "Before you disable super_read_only, stop the event_scheduler, and disable the events in a session with sql_log_bin = 0")
    }

    private mutating func replicate(from primary: RegisteredServer, as user: String?, needsTLS: Bool) {
        let former = own?.channel ?? model?.channel
        let retries = facts.release >= ServerVersion(8, 1, 0) ? 10 : 86_400
        let defaults = ["SOURCE_CONNECT_RETRY=60", "SOURCE_RETRY_COUNT=\(retries)", "SOURCE_HEARTBEAT_PERIOD=30"]
        var channel = FormerSettings.Channel(source: primary.address, sourceUUID: "", user: user ?? "repl", options: defaults)
        // SOURCE_RETRY_COUNT=1 marks a replica that was attached to the nodes by hand. Its options do not suit a MySQL source.
        if let former, !former.options.contains("SOURCE_RETRY_COUNT=1") {
            channel.user = user ?? former.user
            channel.options = former.options
            if former.sourceUUID == primary.serverUUID {
                // Replicas may reach the primary over another network than the nodes.
                channel.source = former.source
            } else {
                // Without TLS, the first login to another server needs that server's public key.
                channel.options.removeAll { $0 == "GET_SOURCE_PUBLIC_KEY=0" && former.options.contains("SOURCE_SSL=0") }
            }
        }
        let present = facts.channel?.tls ?? ChannelTLS()
        let kept = present.withoutNodeAuthority
        if kept.isOn, kept.hasOptions || needsTLS { channel.options.removeAll { $0 == "SOURCE_SSL=0" } }
        let weaker =
            present.isOn && channel.options.contains("SOURCE_SSL=0")
            ? ", without TLS as before Kingbus" : kept == present ? "" : ", and no longer verify the certificate of its source"
        source = channel
        changes.append("replicate from \(primary.name) (\(channel.source)) as \(channel.user)\(weaker)")
    }
}
