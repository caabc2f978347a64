import Common
import MySQLClient
import MySQLWire

/// Gives a former primary's default channel the options `REQUIRE_ROW_FORMAT` and `GTID_ONLY`, if all replicas have them. MySQL's newer
/// applier needs both. MySQL keeps them through each change and reset of a channel, but the first primary has never had a channel, and
/// an operator who sets them on the replicas leaves the primary out.
extension ServerSession {
    /// In the order in which MySQL accepts them: `GTID_ONLY` needs the first.
    private static let applierOptions = ["REQUIRE_ROW_FORMAT", "GTID_ONLY"]

    /// Changes only a stopped channel, because MySQL refuses that for a running one. It never removes an option.
    func adoptApplierOptions() throws(ServerTaskError) {
        guard try !defaultChannel().isRunning else { return }
        let own = try applierOptions()
        var missing = Self.applierOptions.filter { own[$0] == false }
        var seen: Set<String> = []
        // Usually the first replica has neither option, and no other is asked.
        for peer in target.peers where !missing.isEmpty {
            guard let options = try? ServerSession(at: peer).applierOptions() else { continue }
            missing = Array(missing.prefix { options[$0] != false })
            seen.formUnion(options.keys)
        }
        stopper.watch(connection)
        guard case let wanted = missing.filter(seen.contains), !wanted.isEmpty else { return }
        try run(DefaultChannel.change(wanted.map { "\($0) = 1" }))
    }

    /// The options of the default channel. An option is left out if the server has no channel, does not have the option (`GTID_ONLY` in
    /// MySQL 8.0.26), or does not let the account read it.
    private func applierOptions() throws(ServerTaskError) -> [String: Bool] {
        let query = """
            SELECT * FROM performance_schema.replication_connection_configuration \
            JOIN performance_schema.replication_applier_configuration USING (CHANNEL_NAME) WHERE CHANNEL_NAME = ''
            """
        let result: ResultSet?
        do throws(ClientError) { result = try connection.permitted(query) } catch { throw ServerTaskError(reason: error.reason) }
        guard let result, !result.rows.isEmpty else { return [:] }
        return Self.applierOptions.reduce(into: [:]) { options, name in
            options[name] = result.text(row: 0, column: name).map { $0 == "1" || $0 == "YES" }
        }
    }
}
