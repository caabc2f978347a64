import ClusterAPI
import Common
import MySQLClient
import MySQLWire
import NIOCore
import NIOPosix
import Synchronization
import Terminal

/// Keeps a waiting request at every node, and gives the switchboard new directions after each answer. A node that is silent or cut off does not
/// know of a change, so no single one is enough. While no node has a leader, it polls the servers, too.
final class ClusterFollower: Sendable {
    typealias Log = @Sendable (LogLevel, String) -> Void

    private struct State {
        var knowledge: ClusterKnowledge
        var sender: RoutingQuery.Sender
        /// The last line of the log about the primary.
        var logged: String?
        var isDraining = false
        /// The nodes whose last answer was that the token is wrong.
        var refusing: Set<String> = []
        /// The nodes that have a waiting request.
        var followed: Set<String> = []
        /// The names of the servers that a task polls.
        var polled: Set<String> = []
    }

    private static let requestTimeout = RoutingAnswer.maxWait + .seconds(3)
    /// The shortest time between two requests to a node that has no news, for example because it is down or stops.
    private static let minInterval = Duration.milliseconds(250)
    /// The longest time for which the first clients wait for a silent node.
    private static let startTimeout = Duration.seconds(2)
    /// The same, if the proxy has a state file and a node has a leader. The cluster may have been recovered while the proxy was down.
    private static let restartTimeout = Duration.milliseconds(500)
    private static let farewellTimeout = Duration.seconds(1)

    private let client: AdminClient
    private let switchboard: Switchboard
    private let statePath: String
    private let log: Log
    private let state: Mutex<State>
    private let unsaved = AsyncStream.makeStream(of: ProxyState.self, bufferingPolicy: .bufferingNewest(1))

    /// - Parameter name: see ``RoutingQuery/Sender/name``.
    init(
        _ client: AdminClient, name: String, rules: ClusterKnowledge.ReaderRules, statePath: String, _ switchboard: Switchboard,
        log: @escaping Log
    ) {
        (self.client, self.switchboard, self.log, self.statePath) = (client, switchboard, log, statePath)
        let file = StateFile(path: statePath, endpoints: client.endpoints)
        var saved: ProxyState?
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
                await self.startNewTasks()
                return nil
            }
            group.addTask {
                try? await Task.sleep(for: Self.restartTimeout)
                if !Task.isCancelled { self.update { $0.knowledge.endStartIfLed() } }
                try? await Task.sleep(for: Self.startTimeout - Self.restartTimeout)
                if !Task.isCancelled { self.update { $0.knowledge.endStart() } }
                return nil
            }
            group.addTask {
                for await state in self.unsaved.stream { await self.save(state) }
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

    /// Follows the nodes that are added, and polls the servers when that becomes necessary.
    private func startNewTasks() async {
        await withDiscardingTaskGroup { group in
            while (try? await Task.sleep(for: .seconds(1))) != nil {
                for endpoint in takeNewEndpoints() { group.addTask { _ = await self.follow(endpoint) } }
                let (wasPolling, names) = state.withLock { state in
                    (
                        !state.polled.isEmpty,
                        state.knowledge.serversToPoll(at: .now()).map(\.name).filter { state.polled.insert($0).inserted }
                    )
                }
                if !wasPolling, !names.isEmpty { log(.warning, "no node with a leader responds, so this proxy polls the MySQL servers") }
                for name in names { group.addTask { await self.poll(name) } }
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
                if state.knowledge.primary != nil { unsaved.continuation.yield(state.knowledge.state) }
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
                var ignored: String?
                update { state in
                    let before = state.knowledge.failure(of: endpoint)
                    state.refusing.remove(endpoint)
                    state.knowledge.take(answer, to: query, from: endpoint, hasLeader: reply.hasLeader, at: .now())
                    if state.knowledge.failure(of: endpoint) != before { ignored = state.knowledge.failure(of: endpoint) }
                }
                if let ignored { log(.warning, "ignoring \(ignored)") }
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

    /// Polls a server for as long as the knowledge asks for that.
    private func poll(_ name: String) async {
        defer { state.withLock { _ = $0.polled.remove(name) } }
        var (pause, hasFailed) = (ServerPoll.interval, false)
        while let poll = nextPoll(of: name), let result = await poll.run() {
            update { $0.knowledge.record((try? result.get()) ?? .unknown, of: poll.server, at: .now()) }
            switch result {
            case .success: (pause, hasFailed) = (ServerPoll.interval, false)
            case .failure(let error):
                pause = ServerPoll.pause(after: error, last: pause)
                let hint = error.code == .refused(.accessDenied) ? "; kingbus-ctl apply creates that account" : ""
                if !exchange(&hasFailed, with: true) { log(.warning, "failed to poll \(name): \(error.reason)\(hint)") }
            }
            guard (try? await Task.sleep(for: pause)) != nil else { return }
        }
    }

    private func nextPoll(of name: String) -> ServerPoll? {
        state.withLock { state in
            let known = state.knowledge
            guard let server = known.serversToPoll(at: .now()).first(where: { $0.name == name }), let password = known.state.password else {
                return nil
            }
            return ServerPoll(server: server, password: password, cluster: known.primary?.cluster)
        }
    }

    private func nextQuery(after tag: String?, drained: UInt64?) -> RoutingQuery {
        let refusals = switchboard.refusals.sorted { $0.key < $1.key }.prefix(RoutingQuery.Sender.maxRefusals).map { ($0.key, $0.value) }
        return state.withLock { state in
            state.sender.sequence += 1
            state.sender.refusals = refusals.isEmpty ? nil : Dictionary(uniqueKeysWithValues: refusals)
            let primary = state.knowledge.primary
            var query = RoutingQuery(after: tag, epoch: primary?.epoch ?? 0, index: primary?.index ?? 0, sender: state.sender)
            (query.drained, query.generation) = (drained, state.knowledge.state.generation?.token)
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
        let news = state.withLock { state -> String? in
            let before = state.knowledge.state
            change(&state)
            let directions = state.knowledge.directions(at: .now())
            switchboard.follow(directions)
            beginsDrain = !exchange(&state.isDraining, with: directions.isDraining) && directions.isDraining
            if state.knowledge.state != before { unsaved.continuation.yield(state.knowledge.state) }
            let summary = state.knowledge.summary
            return exchange(&state.logged, with: summary) == summary ? nil : summary
        }
        if beginsDrain { log(.notice, "pausing write connections for a switchover") }
        if let news { log(.notice, news) }
    }

    /// If the file cannot be written, the proxy goes on: a full disk must not keep the application from the primary.
    private func save(_ known: ProxyState) async {
        defer { update { $0.knowledge.recordSaved(known) } }
        // This fails only if the task is cancelled.
        try? await NIOThreadPool.singleton.runIfActive { [file = StateFile(path: statePath, endpoints: client.endpoints), log] in
            do throws(ToolError) { try file.write(known) } catch {
                log(.warning, "failed to save the current primary, so this proxy needs a reachable node after a restart: \(error.message)")
            }
        }
    }
}
