import ClusterAPI
import Common
import NIOCore
import NIOPosix
import Synchronization
import Terminal

/// Keeps a waiting request at every node, and gives the switchboard new directions after each answer. A node that is silent or cut off does not
/// know of a change, so no single one is enough.
final class ClusterFollower: Sendable {
    typealias Log = @Sendable (LogLevel, String) -> Void

    private struct State {
        var knowledge: ClusterKnowledge
        var sender: RoutingQuery.Sender
        /// The primary in the last line of the log.
        var logged: KnownPrimary?
        var isDraining = false
        /// The nodes whose last answer was that the token is wrong.
        var refusing: Set<String> = []
        /// The nodes that have a waiting request.
        var followed: Set<String> = []
    }

    private static let requestTimeout = RoutingAnswer.maxWait + .seconds(3)
    /// The shortest time between two requests to a node that has no news, for example because it is down or stops.
    private static let minInterval = Duration.milliseconds(250)
    /// The longest time for which the first clients wait for a silent node.
    private static let startTimeout = Duration.seconds(2)
    private static let farewellTimeout = Duration.seconds(1)

    private let client: AdminClient
    private let switchboard: Switchboard
    private let statePath: String
    private let log: Log
    private let state: Mutex<State>
    private let unsaved = AsyncStream.makeStream(of: KnownPrimary.self, bufferingPolicy: .bufferingNewest(1))

    /// - Parameter name: see ``RoutingQuery/Sender/name``.
    init(
        _ client: AdminClient, name: String, rules: ClusterKnowledge.ReaderRules, statePath: String, _ switchboard: Switchboard,
        log: @escaping Log
    ) {
        (self.client, self.switchboard, self.log, self.statePath) = (client, switchboard, log, statePath)
        let file = StateFile(path: statePath, endpoints: client.endpoints)
        var saved: KnownPrimary?
        do throws(ToolError) { saved = try file.read() } catch { log(.warning, "ignoring the state file: \(error.message)") }
        state = Mutex(
            State(
                knowledge: ClusterKnowledge(endpoints: client.endpoints, rules: rules, saved: saved),
                sender: RoutingQuery.Sender(name: name, run: .random(in: 0 ... .max), sequence: 0)))
    }

    /// Follows the cluster until the task is cancelled.
    ///
    /// - Returns: the error if all nodes refuse the token before any primary is known. Later, no error ends a proxy: its clients still work.
    func run() async -> ToolError? {
        await withTaskGroup(of: ToolError?.self) { group in
            for endpoint in takeNewEndpoints() { group.addTask { await self.follow(endpoint) } }
            group.addTask {
                await self.followNewNodes()
                return nil
            }
            group.addTask {
                try? await Task.sleep(for: Self.startTimeout)
                if !Task.isCancelled { self.update { $0.knowledge.endStart() } }
                return nil
            }
            group.addTask {
                for await primary in self.unsaved.stream { await self.save(primary) }
                return nil
            }
            defer { group.cancelAll() }
            for await case let error? in group { return error }
            return nil
        }
    }

    /// Reports to the nodes that this proxy stops, so that its silence is not an alert.
    func reportStop() async {
        state.withLock { $0.sender.isStopping = true }
        let route = API.routing(nextQuery(after: nil, drained: nil))
        await withTaskGroup(of: Bool.self) { [client] group in
            for endpoint in client.endpoints {
                group.addTask { (try? await client.request(route, from: endpoint, within: Self.farewellTimeout, isRetried: true)) != nil }
            }
            // One node is enough, because the members pass it on. A silent one must not delay the next process.
            while await group.next() == false {}
            group.cancelAll()
        }
    }

    private func followNewNodes() async {
        await withDiscardingTaskGroup { group in
            while (try? await Task.sleep(for: .seconds(1))) != nil {
                for endpoint in takeNewEndpoints() { group.addTask { _ = await self.follow(endpoint) } }
            }
        }
    }

    /// Takes in the client's present nodes.
    ///
    /// - Returns: those that the caller must begin to follow.
    private func takeNewEndpoints() -> Set<String> {
        let endpoints = client.endpoints
        if endpoints != state.withLock({ $0.knowledge.endpoints }) {
            update { state in
                state.knowledge.setEndpoints(endpoints, at: .now())
                // The file counts only for the nodes that it names.
                if let primary = state.knowledge.primary { unsaved.continuation.yield(primary) }
            }
        }
        return state.withLock { state in Set(endpoints.filter { state.followed.insert($0).inserted }) }
    }

    private func follow(_ endpoint: String) async -> ToolError? {
        defer { state.withLock { _ = $0.followed.remove(endpoint) } }
        var tag: String?
        var drained: UInt64?
        while !Task.isCancelled, client.endpoints.contains(endpoint) {
            let (query, began) = (nextQuery(after: tag, drained: drained), ContinuousClock.now)
            do throws(ToolError) {
                let reply = try await client.request(API.routing(query), from: endpoint, within: Self.requestTimeout, isRetried: true)
                let answer = try reply.decoded()
                update { state in
                    state.refusing.remove(endpoint)
                    state.knowledge.take(answer, to: query, from: endpoint, hasLeader: reply.hasLeader, at: .now())
                }
                if answer.drain ?? 0 != 0, answer.drain != drained { await switchboard.waitUntilSettled(within: .seconds(1)) }
                (tag, drained) = (answer.tag, answer.drain)
            } catch {
                guard !Task.isCancelled else { break }
                guard noteFailure(of: endpoint, error) else { return error }
                (tag, drained) = (nil, nil)
            }
            if tag == nil || tag == query.after { try? await Task.sleep(until: began + Self.minInterval) }
        }
        return nil
    }

    private func nextQuery(after tag: String?, drained: UInt64?) -> RoutingQuery {
        let refusals = switchboard.refusals.sorted { $0.key < $1.key }.prefix(RoutingQuery.Sender.maxRefusals).map { ($0.key, $0.value) }
        return state.withLock { state in
            state.sender.sequence += 1
            state.sender.refusals = refusals.isEmpty ? nil : Dictionary(uniqueKeysWithValues: refusals)
            let primary = state.knowledge.primary
            var query = RoutingQuery(after: tag, epoch: primary?.epoch ?? 0, index: primary?.index ?? 0, sender: state.sender)
            query.drained = drained
            return query
        }
    }

    /// - Returns: whether the proxy goes on.
    private func noteFailure(of endpoint: String, _ error: ToolError) -> Bool {
        var (isFirst, isHopeless) = (false, false)
        update { state in
            isFirst = state.knowledge.noteFailure(of: endpoint, reason: error.message, at: .now())
            if error.code == .notPermitted { state.refusing.insert(endpoint) } else { state.refusing.remove(endpoint) }
            isHopeless = state.knowledge.primary == nil && state.refusing.isSuperset(of: client.endpoints)
        }
        if isFirst, !isHopeless { log(.warning, "\(error.message); retrying") }
        return !isHopeless
    }

    /// Changes the knowledge. The connections get the result first: neither the log nor the disk may delay them.
    private func update(_ change: (inout State) -> Void) {
        var beginsDrain = false
        let news = state.withLock { state -> KnownPrimary? in
            let before = state.knowledge.primary
            change(&state)
            let directions = state.knowledge.directions(at: .now())
            switchboard.follow(directions)
            beginsDrain = !exchange(&state.isDraining, with: directions.isDraining) && directions.isDraining
            guard let primary = state.knowledge.primary else { return nil }
            if primary != before { unsaved.continuation.yield(primary) }
            return exchange(&state.logged, with: primary) == primary ? nil : primary
        }
        if beginsDrain { log(.notice, "pausing write connections for a switchover") }
        if let news { log(.notice, news.summary) }
    }

    private func save(_ primary: KnownPrimary) async {
        // This fails only if the task is cancelled.
        try? await NIOThreadPool.singleton.runIfActive { [file = StateFile(path: statePath, endpoints: client.endpoints), log] in
            do throws(ToolError) { try file.write(primary) } catch {
                log(.warning, "failed to save the current primary, so this proxy needs a reachable node after a restart: \(error.message)")
            }
        }
    }
}
