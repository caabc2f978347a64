import Common
import LogFormat
import MySQLClient
import MySQLWire

/// The present state of everything that Kingbus changes on a server when it registers the server or gives it back: variables, plugins and
/// the replication channel. It is the input of ``Takeover`` and ``Handback``, and the source of the ``FormerSettings`` in the cluster log.
package struct ServerInventory: Sendable {
    /// The variables that follow the role of a server, by their names in the newest MySQL. MySQL applies saved values in this order.
    static let roleVariables = ["read_only", "super_read_only"] + Requirement.semiSyncSettings.map(\.name) + [Requirement.semiSyncSwitch]
    static let timeoutVariable = "replica_net_timeout"
    static let startVariable = "skip_replica_start"

    package var replica: ReplicaServer
    /// The names of its active plugins.
    package var plugins: Set<String> = []
    /// The names of the variables whose values come from my.cnf or the command line.
    var options: Set<String> = []
    /// The `server_uuid` of each of its semi-synchronous replicas; empty without performance_schema.
    var acknowledgers: Set<String> = []
    package var readers: [DirectReader] = []
    /// Some of the events that are enabled at a read-only server, as `database.name`.
    var enabledEvents: [String] = []
    /// Nil without a default channel.
    var channel: FormerSettings.Channel?

    package var facts: ObservedServer { replica.facts }

    package init(replica: ReplicaServer) { self.replica = replica }

    /// Queries the server for what `facts` does not contain, without changing anything. What the account may not read is left out.
    package init(_ facts: ObservedServer, over connection: MySQLConnection) throws(ClientError) {
        func firstColumn(_ query: String) throws(ClientError) -> [String] { try connection.permitted(query)?.firstColumn ?? [] }
        do throws(ClientError) { replica = try ReplicaServer(facts, over: connection) } catch {
            guard case .server = error.code else { throw error }
            replica = ReplicaServer(facts: facts)
        }
        replica.facts.variables.merge(try ApplierWorkers.variables(at: connection)) { $1 }
        readers = try DirectReader.all(at: connection)
        plugins = Set(try ServerPlugin.active(at: connection).map(\.name))
        options = Set(
            try firstColumn(
                "SELECT VARIABLE_NAME FROM performance_schema.variables_info WHERE VARIABLE_SOURCE NOT IN ('COMPILED', 'DYNAMIC', 'PERSISTED')"
            ))
        if facts.isReadOnly {
            enabledEvents = try firstColumn(
                "SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' ORDER BY 1 LIMIT 5")
        }
        if facts.semiSyncReplicas > 0 {
            let uuids = try firstColumn(
                """
                SELECT u.VARIABLE_VALUE FROM performance_schema.user_variables_by_thread u JOIN performance_schema.user_variables_by_thread s \
                USING (THREAD_ID) JOIN performance_schema.threads t USING (THREAD_ID) WHERE u.VARIABLE_NAME IN ('slave_uuid', 'replica_uuid') \
                AND s.VARIABLE_NAME IN ('rpl_semi_sync_slave', 'rpl_semi_sync_replica') AND t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%'
                """)
            acknowledgers = Set(uuids)
        }
        guard let present = facts.channel,
            let rows = try connection.permitted(
                "SELECT * FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = ''"),
            !rows.rows.isEmpty
        else { return }
        let columns = [
            ("SOURCE_CONNECT_RETRY", "CONNECTION_RETRY_INTERVAL"), ("SOURCE_RETRY_COUNT", "CONNECTION_RETRY_COUNT"),
            ("SOURCE_HEARTBEAT_PERIOD", "HEARTBEAT_INTERVAL"), ("SOURCE_SSL", "SSL_ALLOWED"), ("GET_SOURCE_PUBLIC_KEY", "GET_PUBLIC_KEY"),
        ]
        let values = columns.compactMap { option, column -> String? in
            let text = rows.text(row: 0, column: column) ?? ""
            let number = text == "YES" ? "1" : text == "NO" ? "0" : text
            return Self.isWord(number) ? "\(option)=\(number)" : nil
        }
        channel = .init(
            source: "\(present.source)", sourceUUID: present.sourceUUID, user: rows.text(row: 0, column: "USER") ?? "", options: values)
    }

    /// Whether a value is safe in a statement without quotes. This matters because the values of one server are set on other servers, too.
    private static func isWord(_ text: String) -> Bool {
        (1...32).contains(text.utf8.count) && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.".contains($0)) }
    }

    /// The record for the cluster log, from which `leave` restores the server; nil if the account may not read the persisted variables.
    package func formerSettings(asPrimary: Bool) -> FormerSettings? {
        guard facts.persisted != nil else { return nil }
        var former = FormerSettings(serverUUID: facts.serverUUID, wasPrimary: asPrimary)
        former.variables = record(of: Self.roleVariables + [Self.timeoutVariable, Self.startVariable])
        former.absentPlugins = [ServerPlugin.semiSync, .clone].map(\.name).filter { !plugins.contains($0) }
        former.channel = channel
        return former
    }

    /// The present state of some variables, by their names in the newest MySQL.
    package func record(of variables: [String]) -> [String: FormerSettings.Variable] {
        variables.reduce(into: [:]) { record, variable in
            let name = facts.name(of: variable)
            guard let value = facts[variable], Self.isWord(value), facts.persisted?[name].map(Self.isWord) != false else { return }
            record[variable] = .init(value: value, persisted: facts.persisted?[name], isOption: options.contains(name))
        }
    }

    /// The record for a cloned server, so that `leave` sets it up like `model`.
    package func formerSettings(like model: FormerSettings) -> FormerSettings {
        var former = model
        former.serverUUID = facts.serverUUID
        // A clone keeps its own durability settings and tuning.
        for name in ObservedServer.syncVariables + TunedVariable.all.map(\.name) { former.variables[name] = nil }
        for (name, variable) in former.variables where !options.contains(facts.name(of: name)) {
            guard variable.isOption || name.hasSuffix("read_only") && variable.value == "ON" else { continue }
            // The clone's my.cnf may lack the model's line, so the value is persisted. Otherwise the clone could start writable.
            former.variables[name] = .init(value: variable.value, persisted: variable.value)
        }
        return former
    }
}

extension FormerSettings.Channel {
    /// The statements that give these settings to a replica whose replication is stopped. Without a `password`, they have a placeholder
    /// for display. `tls` has the options apart from `SOURCE_SSL`; nil keeps the present ones, except the CA of the nodes.
    func statements(at replica: ReplicaServer, password: String?, tls: ChannelTLS? = nil) -> [String] {
        guard let address = HostPort(parsing: source) else { return [] }
        let login = [
            "SOURCE_HOST=\(SQLText.quoted(address.host))", "SOURCE_PORT=\(address.port)", "SOURCE_USER=\(SQLText.quoted(user))",
            "SOURCE_PASSWORD=\(password.map(SQLText.quoted) ?? "'…'")", "SOURCE_AUTO_POSITION=1", "SOURCE_CONNECTION_AUTO_FAILOVER=0",
        ]
        var present = replica.facts.channel?.tls ?? ChannelTLS()
        let wanted = tls ?? present.withoutNodeAuthority
        present.isOn = wanted.isOn
        let all = login + options + wanted.options(replacing: present).map { "SOURCE_\($0)" }
        // Clear the source list for asynchronous connection failover. Otherwise the replica would return to a node within seconds.
        return [replica.facts.onDefaultChannel("CHANGE REPLICATION SOURCE TO \(all.joined(separator: ", "))")]
            + replica.statements(toList: [])
    }
}
