import ClusterAPI
import NIOCore

/// What a proxy has heard from the nodes, and where that sends its clients. It has no clock and no connections.
///
/// The primary is that of the highest epoch that any node has reported, and it stays if no node answers. All else counts only while the node
/// that has reported it goes on answering: a primary that was read-only when the last node died may be opened by a bypass.
struct ClusterKnowledge: Sendable {
    /// Which replicas get readers.
    struct ReaderRules: Hashable, Sendable {
        var maxLagSeconds: UInt64
        /// Nil if no zone is preferred.
        var zone: String?
        /// See ``Directions/replicaSeed``.
        var replicaSeed: Int?
    }

    /// A node's last answer, if it agrees with ``ClusterKnowledge/primary``.
    private struct Observation {
        /// Nil if the primary does not answer that node.
        var seen: (isWritable: Bool, at: NIODeadline)?
        var answer: RoutingAnswer
    }

    /// A new primary is named before it accepts writes. If it answers no node for so long, only the nodes may be cut off from it.
    static let openingTime = TimeAmount.seconds(3)
    /// If the cluster has no leader for so long between two primaries, clients go to the former one. Its commits wait, unless it has a bypass. An
    /// election takes less time, and clients would then lose their connections for nothing.
    static let leaderlessTime = TimeAmount.seconds(10)

    private(set) var endpoints: [String]
    private let rules: ReaderRules
    /// Nil until a node has answered, in this process or an earlier one.
    private(set) var primary: KnownPrimary?
    /// When this process has learned of ``primary``; nil if an earlier one has.
    private var learnedAt: NIODeadline?
    private var observations: [String: Observation] = [:]
    /// The nodes that knew a leader at their last answer, unless they have failed since.
    private var led: Set<String> = []
    /// Since when ``led`` has been empty; nil if it is not, or no node was asked yet.
    private var leaderlessSince: NIODeadline?
    /// Why the last request has failed, by node.
    private var failures: [String: String] = [:]
    /// The nodes whose first answer clients still wait for. The saved primary, and that of a node without a leader, may have been replaced.
    private var awaited: Set<String>
    /// Whether a majority has overruled a higher epoch. A node of the cluster from before the restore may still report that one.
    private var isRestored = false

    /// - Parameter saved: what an earlier process has known.
    init(endpoints: [String], rules: ReaderRules, saved: KnownPrimary?) {
        (self.endpoints, self.rules, primary, awaited) = (endpoints, rules, saved, Set(endpoints))
    }

    /// Takes a node's answer to a query.
    mutating func take(_ answer: RoutingAnswer, to query: RoutingQuery, from endpoint: String, hasLeader: Bool, at now: NIODeadline) {
        guard endpoints.contains(endpoint) else { return }
        (failures[endpoint], observations[endpoint]) = (nil, nil)
        awaited.remove(endpoint)
        note(hasLeader: hasLeader, of: endpoint, at: now)
        let reported = KnownPrimary(answer, after: primary)
        if let known = primary {
            // If another node has reported more since the query, the confirmation is older than that.
            let overrules = answer.confirmed && (query.epoch, query.index) == (known.epoch, known.index) && known.isNewer(than: reported)
            let isNews = reported.isNewer(than: known) && !reported.agrees(with: known) && (hasLeader || !isRestored)
            if overrules || isNews { (primary, learnedAt, observations) = (reported, now, [:]) }
            if overrules { isRestored = true }
        } else {
            (primary, learnedAt) = (reported, now)
        }
        guard primary?.agrees(with: reported) == true else { return }
        let age = TimeAmount.milliseconds(Int64(UInt32(clamping: answer.seenMilliseconds ?? 0)))
        observations[endpoint] = Observation(seen: answer.writable.map { ($0, now - age) }, answer: answer)
        if hasLeader { awaited = [] }
    }

    /// - Returns: whether this is the node's first failure since its last answer.
    mutating func noteFailure(of endpoint: String, reason: String, at now: NIODeadline) -> Bool {
        guard endpoints.contains(endpoint) else { return false }
        note(hasLeader: false, of: endpoint, at: now)
        observations[endpoint] = nil
        awaited.remove(endpoint)
        return failures.updateValue(reason, forKey: endpoint) == nil
    }

    /// Forgets what the other nodes have reported.
    mutating func setEndpoints(_ new: [String], at now: NIODeadline) {
        for endpoint in endpoints where !new.contains(endpoint) {
            _ = noteFailure(of: endpoint, reason: "", at: now)
            failures[endpoint] = nil
        }
        endpoints = new
    }

    private mutating func note(hasLeader: Bool, of endpoint: String, at now: NIODeadline) {
        if hasLeader { led.insert(endpoint) } else { led.remove(endpoint) }
        leaderlessSince = led.isEmpty ? leaderlessSince ?? now : nil
    }

    /// Lets clients go on with what is known, although some nodes have neither answered nor failed yet.
    mutating func endStart() { awaited = [] }

    func directions(at now: NIODeadline) -> Directions {
        var directions = servers(at: now)
        directions.replicaSeed = rules.replicaSeed
        directions.fullReplicas = Set(observations.values.flatMap(\.answer.replicas).filter { $0.full == true }.map(\.address))
        directions.knowsReplicas = primary?.isRegistered == true && observations.keys.contains(where: led.contains)
        guard let server = primary?.server else { return directions }
        // A leader that hangs does not know that the next one has given the switchover up.
        let answers = observations.values.map(\.answer)
        let openIndex = answers.filter { $0.primary.step == .open }.map(\.index).max() ?? 0
        let leaving = answers.filter { $0.primary.step == .leaving && $0.index >= openIndex }
        // Only the leader asks for a drain. If it is lost after the primary became read-only, held requests would fail there.
        directions.isDraining = leaving.contains { $0.drain ?? 0 != 0 } || !leaving.isEmpty && newestSeen?.isWritable == false
        directions.cutsWaiting = leaving.contains { $0.cutsWaiting == true }
        if directions.isDraining, directions.obstacle == nil {
            directions.obstacle = "a switchover from the primary \(server.name) is in progress"
        }
        return directions
    }

    private func servers(at now: NIODeadline) -> Directions {
        guard awaited.isEmpty else { return Directions() }
        let silence =
            failures.count < Set(endpoints).count ? nil : "no Kingbus node responds: \(endpoints.first.flatMap { failures[$0] } ?? "")"
        guard let primary else { return silence.map { Directions(obstacle: $0) } ?? Directions() }
        guard let server = primary.server else {
            if let former = primary.former, let leaderlessSince, now - leaderlessSince >= Self.leaderlessTime {
                return Directions(primary: former, obstacle: nil, replicas: replicas)
            }
            let reason = primary.isRegistered ? "no new primary has been promoted yet" : "no MySQL server is registered"
            return Directions(obstacle: reason + (silence.map { ", and \($0)" } ?? ""), replicas: replicas)
        }
        return Directions(primary: server, obstacle: obstacle(at: server, now), replicas: replicas)
    }

    /// The nodes ask the primary at different moments, so the newest answer decides.
    private var newestSeen: (isWritable: Bool, at: NIODeadline)? { observations.values.compactMap(\.seen).max { $0.at < $1.at } }

    private func obstacle(at server: Destination, _ now: NIODeadline) -> String? {
        if let newest = newestSeen {
            return newest.isWritable ? nil : "the primary \(server.name) is not writable"
        }
        guard primary?.isRegistered == true, !observations.isEmpty, let learnedAt, now - learnedAt < Self.openingTime else { return nil }
        return "no Kingbus node has confirmed yet that the primary \(server.name) is writable"
    }

    /// One node is enough for a replica, because another one may only be cut off from it.
    private var replicas: [[Destination]] {
        let fitting = observations.values.flatMap(\.answer.replicas).filter { $0.lagSeconds <= rules.maxLagSeconds }
        let groups = [fitting.filter { $0.zone == rules.zone }, fitting.filter { $0.zone != rules.zone }]
        return (rules.zone == nil ? [fitting] : groups).filter { !$0.isEmpty }.map { group in
            Set(group.map { Destination(name: $0.name, address: $0.address) }).sorted { ($0.name, $0.address) < ($1.name, $1.address) }
        }
    }
}
