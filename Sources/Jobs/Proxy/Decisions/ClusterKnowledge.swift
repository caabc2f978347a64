import ClusterAPI
import LogFormat
import NIOCore

/// What a proxy has heard from the nodes, and where that sends its clients. It has no clock and no connections.
///
/// The primary is that of the highest generation and epoch that any node has reported. If no node responds, it stays until the servers prove
/// that it was replaced; see ``ServerWatch``. All else counts only while the node that has reported it goes on answering: a primary that was
/// read-only when the last node died may be opened by a bypass.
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

    /// After this long without a leader, the proxy polls the servers.
    static let pollingDelay = TimeAmount.seconds(15)
    /// A node that has just found its leader may not have the last failover yet. For this long, it does not overrule the servers.
    static let catchUpTime = TimeAmount.seconds(3)

    private(set) var endpoints: [String]
    private let rules: ReaderRules
    private(set) var state: ProxyState
    /// What the state file has.
    private var saved: ProxyState
    /// Nil until a node has answered, in this process or an earlier one.
    var primary: KnownPrimary? { state.primary }
    /// When this process has learned of ``primary``; nil if an earlier one has.
    private var learnedAt: NIODeadline?
    private var observations: [String: Observation] = [:]
    /// The nodes that knew a leader at their last answer, unless they have failed since.
    private var led: Set<String> = []
    /// Since when ``led`` has been empty; nil if it is not, or no node was asked yet.
    private var leaderlessSince: NIODeadline?
    /// Since when ``led`` has not been empty; nil if it is.
    private var ledSince: NIODeadline?
    /// Why the last request has failed, or why its response does not count, by node.
    private var failures: [String: String] = [:]
    /// The nodes whose first answer clients still wait for. The first one may be of a cluster that was replaced, and does not know that.
    private var awaited: Set<String>
    /// Whether this process has started with a primary in its state file.
    private let hasHistory: Bool
    /// Whether a majority has overruled a higher epoch. A node of the cluster from before the restore may still report that one.
    private var isRestored = false

    /// - Parameter saved: what an earlier process has known.
    init(endpoints: [String], rules: ReaderRules, saved: ProxyState?) {
        (self.endpoints, self.rules, awaited) = (endpoints, rules, Set(endpoints))
        (state, self.saved, hasHistory) = (saved ?? ProxyState(), saved ?? ProxyState(), saved?.primary != nil)
    }

    // MARK: - The nodes

    /// Takes a node's answer to a query.
    mutating func take(_ answer: RoutingAnswer, to query: RoutingQuery, from endpoint: String, hasLeader: Bool, at now: NIODeadline) {
        guard endpoints.contains(endpoint) else { return }
        recordGeneration(of: answer)
        if let reason = reasonToIgnore(answer, from: endpoint, hasLeader: hasLeader) {
            _ = noteFailure(of: endpoint, reason: "\(endpoint): \(reason)", at: now)
            return
        }
        (failures[endpoint], observations[endpoint]) = (nil, nil)
        awaited.remove(endpoint)
        note(hasLeader: hasLeader, of: endpoint, at: now)
        if isOfOtherCluster(answer) { (state, isRestored) = (ProxyState(generations: state.generations), false) }
        let reported = KnownPrimary(answer, after: primary)
        if isNews(reported, answer, to: query, hasLeader: hasLeader) {
            if primary?.isNewer(than: reported) == true { isRestored = true }
            // What the servers have proved may be newer than what a node without a leader knows.
            if detour == nil || primary?.order != reported.order { state.watch = nil }
            (state.primary, learnedAt, observations) = (reported, now, [:])
        }
        guard primary?.agrees(with: reported) == true else { return }
        state.primary?.cluster = reported.cluster
        let age = TimeAmount.milliseconds(Int64(UInt32(clamping: answer.seenMilliseconds ?? 0)))
        observations[endpoint] = Observation(seen: answer.writable.map { ($0, now - age) }, answer: answer)
        if hasLeader, detour == nil || state.watch?.epoch != reported.epoch || now - (ledSince ?? now) >= Self.catchUpTime {
            state.watch = nil
        }
        if state.watch == nil, let servers = answer.servers { (state.servers, state.password) = (servers, answer.password) }
    }

    private mutating func recordGeneration(of answer: RoutingAnswer) {
        guard let cluster = answer.primary.cluster, let generation = answer.generation.flatMap(KnownGeneration.init(token:)) else { return }
        // A replaced node signs with the secret of the nodes that still have to be stopped. The new cluster may have lost that secret.
        let known = state.generations[cluster]
        if generation.value > known?.value ?? .first
            || generation.value == known?.value && (answer.replaced == true || known?.isSigned == false)
        {
            state.generations[cluster] = generation
        }
        // A primary from an older release belongs to this node's cluster, unless it is from that recovery or a later one.
        if answer.replaced == true, let primary, primary.cluster == nil, primary.epoch < generation.value.time {
            state.primary?.cluster = cluster
        }
    }

    /// Why a node has no authority, as a clause; nil if its answer counts.
    private func reasonToIgnore(_ answer: RoutingAnswer, from endpoint: String, hasLeader: Bool) -> String? {
        guard answer.recovering != true else { return "its cluster has not completed its recovery" }
        let reported = KnownPrimary(answer, after: primary)
        let highest = reported.cluster.flatMap { state.generations[$0]?.value } ?? .first
        // The state file of an older release shows a recovery only by its epoch.
        let isBeforeRecovery = primary.map { $0.cluster == nil && $0.epoch > max(PrimaryAnswer.maxEpochWithoutRecovery, reported.epoch) }
        guard answer.replaced != true, reported.order >= highest, isBeforeRecovery != true else {
            return "its cluster was replaced by a recovery"
        }
        guard isOfOtherCluster(answer), primary?.isRegistered == true else { return nil }
        // One address that was given to another cluster must not lead the application there.
        let isAlone = endpoints.allSatisfy { $0 == endpoint || failures[$0] != nil }
        return hasLeader && reported.isRegistered && isAlone ? nil : "it belongs to another cluster"
    }

    private func isOfOtherCluster(_ answer: RoutingAnswer) -> Bool {
        guard let known = primary?.cluster, let cluster = answer.primary.cluster else { return false }
        return cluster != known
    }

    /// Whether a node's primary replaces the known one.
    private func isNews(_ reported: KnownPrimary, _ answer: RoutingAnswer, to query: RoutingQuery, hasLeader: Bool) -> Bool {
        guard let known = primary else { return true }
        if reported.isNewer(than: known) { return !reported.agrees(with: known) && (hasLeader || !isRestored) }
        // If another node has reported more since the query, the confirmation is older than that.
        return answer.confirmed && (query.epoch, query.index) == (known.epoch, known.index) && known.isNewer(than: reported)
    }

    /// Why a node's last request has failed, or why its response does not count; nil if it counts.
    func failure(of endpoint: String) -> String? { failures[endpoint] }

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
        ledSince = led.isEmpty ? nil : ledSince ?? now
    }

    /// Lets clients go on with what is known, although some nodes have neither answered nor failed yet.
    mutating func endStart() { awaited = [] }

    /// Like ``endStart()``, but only if the proxy had a state file, and a node of that generation or a later one has a leader.
    mutating func endStartIfLed() { if hasHistory, !led.isEmpty { endStart() } }

    // MARK: - The servers

    /// The servers that the proxy must poll now; none while a node has a leader.
    func serversToPoll(at now: NIODeadline) -> [RoutedServer] {
        guard state.password != nil, let leaderlessSince else { return [] }
        return detour != nil || state.watch != nil || now - leaderlessSince >= Self.pollingDelay ? state.servers : []
    }

    /// Takes the result of a poll.
    mutating func record(_ report: ServerReport, of server: RoutedServer, at now: NIODeadline) {
        guard let primary, serversToPoll(at: now).contains(server) else { return }
        if case .facts(let facts) = report, facts.generation > state.highest, let cluster = primary.cluster {
            state.generations[cluster] = KnownGeneration(facts.generation)
        }
        var watch = state.watch ?? ServerWatch(primary, servers: state.servers)
        watch.record(report, of: server, highest: state.highest)
        state.watch = watch
    }

    /// Where clients go instead of the nodes' primary; nil unless there is proof that it was replaced.
    var detour: Directions? {
        guard let primary else { return nil }
        guard state.watch?.order ?? primary.order >= state.highest else {
            return Directions(obstacle: "the cluster was replaced by a recovery, and no node of the new cluster has reported its primary")
        }
        guard let watch = state.watch, let server = watch.primary else { return nil }
        if let reason = watch.reasonToLeave { return Directions(obstacle: "\(reason), and no Kingbus node with a leader responds") }
        guard server != primary.server ?? primary.former || watch.order > primary.order else { return nil }
        return Directions(primary: server, obstacle: watch.isReadOnly ? Self.readOnlyReason(server) : nil)
    }

    /// For the log; nil while no primary is known.
    var summary: String? {
        guard let detour else { return primary?.summary }
        return detour.primary.map { "the servers show that the primary is \($0.name) at \($0.address)" }
            ?? "closing all connections: \(detour.obstacle ?? "")"
    }

    private static func readOnlyReason(_ server: Destination) -> String { "the primary \(server.name) is not writable" }

    // MARK: - Directions

    /// Records that the state file has this content, or that it cannot be written.
    mutating func recordSaved(_ state: ProxyState) { saved = state }

    func directions(at now: NIODeadline) -> Directions {
        guard awaited.isEmpty else { return Directions() }
        let directions = detour ?? directionsOfNodes(at: now)
        // After a crash, the proxy would otherwise go back to the replaced cluster, with commits at both primaries.
        guard state.highest > saved.highest, let server = directions.primary, server != saved.lastPrimary else { return directions }
        return Directions(obstacle: "the proxy is saving the generation of a recovered cluster")
    }

    private func directionsOfNodes(at now: NIODeadline) -> Directions {
        var directions = servers(at: now)
        directions.replicaSeed = rules.replicaSeed
        let reported = observations.values.flatMap { $0.answer.replicas + ($0.answer.standbyReplicas ?? []) }
        directions.fullReplicas = Set(reported.filter { $0.full == true }.map(\.address))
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
            return newest.isWritable ? nil : Self.readOnlyReason(server)
        }
        if state.watch?.isReadOnly == true { return Self.readOnlyReason(server) }
        guard primary?.isRegistered == true, !observations.isEmpty, let learnedAt, now - learnedAt < Self.openingTime else { return nil }
        return "no Kingbus node has confirmed yet that the primary \(server.name) is writable"
    }

    /// One node is enough for a replica, because another one may only be cut off from it.
    private var replicas: [[Destination]] {
        func fits(_ replica: ReadableReplica) -> Bool { replica.lagSeconds <= rules.maxLagSeconds }
        let fitting = observations.values.flatMap(\.answer.replicas).filter(fits)
        // Readers go to the standby region only if `--zone` names it.
        let standby = observations.values.flatMap { $0.answer.standbyRegion == rules.zone ? $0.answer.standbyReplicas ?? [] : [] }.filter(
            fits)
        let groups = [fitting.filter { $0.zone == rules.zone } + standby, fitting.filter { $0.zone != rules.zone }]
        return (rules.zone == nil ? [fitting] : groups).filter { !$0.isEmpty }.map { group in
            Set(group.map { Destination(name: $0.name, address: $0.address) }).sorted { ($0.name, $0.address) < ($1.name, $1.address) }
        }
    }
}
