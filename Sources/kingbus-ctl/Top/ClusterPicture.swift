import ClusterAPI
import Common
import LogFormat

/// What the nodes of a cluster have answered lately, for `top`. It sends no requests and has no clock.
///
/// Each node is asked directly. The other nodes need three seconds to notice that a node is gone, so a missing answer counts more than
/// their reports.
struct ClusterPicture {
    typealias Instant = ContinuousClock.Instant

    /// Nodes are asked every second. One that has not answered for longer than this is shown as unreachable.
    static let maxSilence = Duration.milliseconds(1700)
    /// A cluster has a few members. This only limits what a wrong answer can do.
    private static let maxEndpoints = 64

    private struct Source {
        /// The last answer.
        var status: StatusAnswer?
        /// The time of the last answer, or of the first request if there was no answer yet.
        var heardAt: Instant
        /// Why the last request failed; nil if it was answered.
        var failure: ToolError?
        var transactions = Rate()
        /// What the node's replicas have received, by the number of the connection.
        var replicas: [UInt64: Rate] = [:]
    }

    /// The addresses to ask: the given ones, and those of all members.
    private(set) var endpoints: [String]
    private var sources: [String: Source] = [:]
    var consumers: [ConsumerStatus] = []
    var servers: ServersAnswer?
    /// The latest events, the oldest first.
    var history: [HistoryEventAnswer] = []

    init(endpoints: [String], at now: Instant) {
        self.endpoints = endpoints
        for endpoint in endpoints { sources[endpoint] = Source(heardAt: now) }
    }

    // MARK: - Answers

    mutating func add(_ status: StatusAnswer, from endpoint: String, at now: Instant) {
        var source = sources[endpoint] ?? Source(heardAt: now)
        source.status = status
        source.heardAt = now
        source.failure = nil
        let replicas = status.replicas.filter { $0.node == status.node }
        var received: [UInt64: Rate] = [:]
        if let executed = try? GTIDSet(parsing: status.executedGTIDSet).count {
            source.transactions.add(executed, at: now)
            for replica in replicas {
                guard let lag = replica.lagTransactions else { continue }
                var rate = source.replicas[replica.id] ?? Rate()
                rate.add(executed - min(lag, executed), at: now)
                received[replica.id] = rate
            }
        }
        source.replicas = received
        sources[endpoint] = source
        for member in status.members {
            guard let address = Self.address(of: member, scheme: endpoint), !endpoints.contains(address),
                endpoints.count < Self.maxEndpoints
            else { continue }
            endpoints.append(address)
            sources[address] = Source(heardAt: now)
        }
    }

    mutating func add(_ failure: ToolError, from endpoint: String) { sources[endpoint]?.failure = failure }

    /// - Parameter endpoint: an address with the scheme that the members use, too.
    private static func address(of member: MemberStatus, scheme endpoint: String) -> String? {
        guard let admin = member.admin, !admin.isEmpty else { return nil }
        return (endpoint.hasPrefix("https://") ? "https://" : "http://") + admin
    }

    private func isSilent(_ source: Source, at now: Instant) -> Bool { source.failure != nil || now - source.heardAt > Self.maxSilence }

    /// The errors of all addresses, if none has ever answered and all have failed.
    var failures: [ToolError]? {
        let failures = endpoints.compactMap { sources[$0]?.failure }
        return failures.count == endpoints.count && sources.values.allSatisfy { $0.status == nil } ? failures : nil
    }

    /// Whether every address has failed, or has answered twice so that there are rates.
    var isComplete: Bool { endpoints.allSatisfy { sources[$0].map { $0.failure != nil || $0.transactions.perSecond != nil } ?? false } }

    // MARK: - The view

    /// The address whose answer describes the cluster best: that of the leader, if it answers.
    func mainEndpoint(at now: Instant) -> String? {
        let answered = endpoints.filter { sources[$0]?.status != nil }
        let answering = answered.filter { sources[$0].map { !isSilent($0, at: now) } ?? false }
        return (answering.isEmpty ? answered : answering).max { rank($0) < rank($1) }
    }

    private func rank(_ endpoint: String) -> (Int, UInt64, Int, UInt64) {
        guard let status = sources[endpoint]?.status else { return (0, 0, 0, 0) }
        return (status.leader == nil ? 0 : 1, status.term, status.leader == status.node ? 1 : 0, status.commitIndex)
    }

    /// Nil until a node has answered.
    func view(at now: Instant) -> TopView? {
        guard let endpoint = mainEndpoint(at: now), let main = sources[endpoint], var status = main.status else { return nil }
        var own: [String: Source] = [:]
        for source in endpoints.compactMap({ sources[$0] }) where !isSilent(source, at: now) {
            guard let answer = source.status, answer.clusterID == status.clusterID, own[answer.node] == nil else { continue }
            own[answer.node] = source
        }
        var alerts = status.alerts
        for position in status.members.indices {
            let member = status.members[position]
            if let source = own[member.name] {
                status.members[position].reachable = true
                status.members[position].appliedIndex = source.status?.appliedIndex
            } else if own.isEmpty {
                status.members[position].reachable = false
            } else if let address = Self.address(of: member, scheme: endpoint), let source = sources[address], isSilent(source, at: now) {
                status.members[position].reachable = false
                alerts.removeAll { $0.reportsUnreachable(member: member.name) }
                alerts.append(Self.alert(member, address, source.failure, isHeard: member.reachable && member.name != status.node))
            }
        }
        // During a change of the primary, Kingbus stops and starts the upstream itself.
        if let host = status.upstream.host, status.upstream.state == .stopped, !alerts.contains(where: { $0.has(.noPrimary) }) {
            alerts.append(
                AlertAnswer(
                    code: "upstream_stopped", subject: AlertSubject.upstream, message: "the upstream \(host) is stopped",
                    hint: "Start it again with: kingbus-ctl upstream start"))
        }
        status.alerts = alerts
        // Each node knows its own replicas best.
        let reachable = Set(status.members.filter(\.reachable).map(\.name))
        var replicas = status.replicas.filter { own[$0.node] == nil && reachable.contains($0.node) }
        for (name, source) in own { replicas += source.status?.replicas.filter { $0.node == name } ?? [] }
        status.replicas = replicas.sorted { first, second in
            let (lag, other) = (first.lagTransactions ?? 0, second.lagTransactions ?? 0)
            return lag == other ? (first.node, first.id) < (second.node, second.id) : lag > other
        }
        var rates: [String: Double] = [:]
        for replica in status.replicas { rates[TopView.key(replica)] = own[replica.node]?.replicas[replica.id]?.perSecond }
        return TopView(
            status: status, servers: servers?.servers ?? [], failover: servers.flatMap(TopView.Failover.init), history: history,
            consumers: consumers, transactionsPerSecond: main.transactions.perSecond, replicaRates: rates,
            silentSeconds: own.isEmpty ? (now - main.heardAt) / .seconds(1) : nil)
    }

    private static func alert(_ member: MemberStatus, _ address: String, _ failure: ToolError?, isHeard: Bool) -> AlertAnswer {
        AlertAnswer(
            code: .memberUnreachable, subject: member.name,
            message: "member \(member.name) does not respond: \(failure?.message ?? address)"
                + (isHeard ? "; other members heard from it in the last few seconds" : ""),
            hint: isHeard
                ? "If this persists, the node is running, but its admin port is unreachable from this host."
                : "Check that kingbus-node is running on that host."
        )
    }
}

/// What `top` shows, and prints with `--output json`.
struct TopView: Encodable {
    /// What would happen if the primary failed now. The fields are those of ``ServersAnswer``.
    struct Failover: Encodable {
        var automatic: Bool
        @Nullable var paused: String?
        @Nullable var next: String?
        var settings: FailoverSettingsAnswer
    }

    /// As the leader sees the cluster. Members that do not answer here are unreachable. Replicas with the most lag come first.
    var status: StatusAnswer
    /// The registered MySQL servers.
    var servers: [ServerStatus]
    /// Nil if no server is registered.
    var failover: Failover?
    /// The latest events, the oldest first.
    var history: [HistoryEventAnswer]
    var consumers: [ConsumerStatus]
    @Nullable var transactionsPerSecond: Double?
    /// Transactions that each replica receives in a second, by ``key(_:)``.
    var replicaRates: [String: Double]
    /// If no node answers any more: the age of the answer that the rest comes from.
    var silentSeconds: Double?

    enum CodingKeys: String, CodingKey {
        case status, servers, failover, history, consumers
        case transactionsPerSecond = "transactions_per_second"
        case replicaRates = "replica_transactions_per_second"
        case silentSeconds = "silent_seconds"
    }

    /// `n1/7`: the node, and the number of the connection.
    static func key(_ replica: ReplicaStatus) -> String { "\(replica.node)/\(replica.id)" }

    /// What a consumer receives in a second, through all of its connections; nil if that is not known.
    func rate(of consumer: ConsumerStatus) -> Double? {
        let rates = status.replicas.filter { $0.user == consumer.name }.compactMap { replicaRates[Self.key($0)] }
        return rates.isEmpty ? nil : rates.reduce(0, +)
    }
}

extension TopView.Failover {
    fileprivate init?(_ answer: ServersAnswer) {
        guard !answer.servers.isEmpty else { return nil }
        self.init(automatic: answer.automatic, paused: answer.paused, next: answer.next, settings: answer.settings)
    }
}
