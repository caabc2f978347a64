import Common
import MySQLClient

/// The statements of a recovery that depend on the server's release.
///
/// MySQL 5.7 has no `SET PERSIST`, and only filters for all channels. With its default settings, it has only the default channel. Releases
/// of 8.0 before 8.0.26 still have the old words, and are treated like it.
struct PitrDialect {
    private static let firstNewRelease = ServerVersion(8, 0, 26)
    private static let filterNames = [
        "DO_DB", "IGNORE_DB", "DO_TABLE", "IGNORE_TABLE", "WILD_DO_TABLE", "WILD_IGNORE_TABLE", "REWRITE_DB",
    ].map { "REPLICATE_" + $0 }

    /// Whether the server is older than MySQL 8.0.26.
    let isOld: Bool

    /// The name of the recovery's channel.
    let channel: String

    /// - Parameter channelNumber: 1 for `kingbus_pitr`, 2 for `kingbus_pitr_2`, and so on.
    init(of release: ServerVersion, channelNumber: Int) {
        isOld = release < Self.firstNewRelease
        channel = isOld ? "" : PitrPlan.channel + (channelNumber == 1 ? "" : "_\(channelNumber)")
    }

    /// The number in the name of a recovery's channel; nil for another channel.
    static func number(ofChannel name: String) -> Int? {
        guard name != PitrPlan.channel else { return 1 }
        guard name.hasPrefix(PitrPlan.channel + "_") else { return nil }
        return UInt16(name.dropFirst(PitrPlan.channel.count + 1)).map { Int($0) }
    }

    private var words: ReplicationWords { isOld ? .old : ReplicationWords(of: Self.firstNewRelease) }

    /// The word in `STOP REPLICA`.
    var replica: String { words.replica }
    /// The statement that sets a variable for as long as the server can keep it.
    var save: String { isOld ? "SET GLOBAL" : "SET PERSIST" }
    var showStatus: String { words.showStatus }
    var stop: String { "STOP \(replica) \(forChannel)" }
    var reset: String { "RESET \(replica) ALL \(forChannel)" }

    private var forChannel: String { "FOR CHANNEL '\(channel)'" }

    /// - Parameter goal: the applier stops when it has these transactions; nil for never.
    func start(until goal: GTIDSet?) -> String {
        "START \(replica) \(goal.map { "UNTIL SQL_AFTER_GTIDS = '\($0.compactText)' " } ?? "")\(forChannel)"
    }

    /// The name at this server of a variable of the newest MySQL.
    func name(of variable: String) -> String { isOld ? ReplicationWords.oldName(of: variable) : variable }

    /// The statement that sets variables, by their names in the newest MySQL; none if there are no values.
    func setting(_ values: [String: String]) -> [String] {
        // A value of replica_parallel_type is a reserved word.
        let list = values.sorted { $0.key < $1.key }.map { "\(name(of: $0.key)) = \($0.value == "DATABASE" ? "'DATABASE'" : $0.value)" }
        return list.isEmpty ? [] : ["SET GLOBAL " + list.joined(separator: ", ")]
    }

    /// The statement that lets the channel read from a node.
    ///
    /// - Parameter options: such as `USER='repl'`, without `SOURCE_`.
    func changeSource(to node: HostPort, options: [String] = []) -> String {
        words.changeSource(["HOST=\(SQLText.quoted(node.host))", "PORT=\(node.port)"] + options) + " \(forChannel)"
    }

    /// The statements that let the server read from another node, while it applies what it has received.
    func change(to node: HostPort) -> [String] {
        ["STOP \(replica) IO_THREAD \(forChannel)", changeSource(to: node), "START \(replica) IO_THREAD \(forChannel)"]
    }

    /// The statement that gives the channel this filter, and no other; none if it needs none.
    ///
    /// An old server does not show its filters before it has a channel. So all of them are replaced.
    func filtering(_ filter: ReplayFilter?) -> [String] {
        let rules = filter?.rules ?? [:]
        let list = Self.filterNames.filter { isOld || rules[$0] != nil }.map { "\($0) = (\(rules[$0] ?? ""))" }
        return list.isEmpty ? [] : ["CHANGE REPLICATION FILTER " + list.joined(separator: ", ") + (isOld ? "" : " \(forChannel)")]
    }

    /// The statements after which a server with `super_read_only` counts transactions as executed. An old server gets four for each.
    func skipping(_ gtids: GTIDSet) -> [String] {
        guard !gtids.isEmpty else { return [] }
        guard isOld else { return ["SET GLOBAL gtid_purged = '+\(gtids.compactText)'"] }
        // Without a binlog, an empty transaction is a write to a table.
        return ["SET GLOBAL super_read_only = OFF"]
            + gtids.all.flatMap { ["SET gtid_next = '\($0)'", "BEGIN", "COMMIT", "SET gtid_next = AUTOMATIC"] }
            + ["SET GLOBAL super_read_only = ON"]
    }
}
