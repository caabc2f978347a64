import ClusterAPI
import Common
import Synchronization

/// Asks all nodes of a cluster again and again. Each has a task of its own, so that a silent one delays nothing.
final class ClusterPoll: Sendable {
    private static let interval = Duration.seconds(1)
    private static let timeout = Duration.seconds(3)
    /// Members report to each other once a second. After this many seconds without a report, something is wrong.
    static let silence = 1.5
    /// If a report is late, the node is asked again after this time.
    private static let shortInterval = Duration.milliseconds(300)
    /// The last change of the primary is looked for among so many events.
    private static let maxEvents = 50

    private let client: AdminClient
    private let picture: Mutex<ClusterPicture>

    init(_ client: AdminClient) {
        self.client = client
        picture = Mutex(ClusterPicture(endpoints: client.endpoints, at: .now))
    }

    func read<Value: Sendable>(_ body: (ClusterPicture) -> Value) -> Value { picture.withLock { body($0) } }

    /// Asks the nodes until `isDone` returns true. `isDone` is called 20 times a second.
    func run(until isDone: () -> Bool) async {
        await withTaskGroup(of: Void.self) { group in
            var asked: Set<String> = []
            while !isDone() {
                for endpoint in read(\.endpoints) where asked.insert(endpoint).inserted {
                    group.addTask { await self.ask(endpoint) }
                }
                try? await Task.sleep(for: LiveScreen.tick)
            }
            group.cancelAll()
        }
    }

    private func ask(_ endpoint: String) async {
        while !Task.isCancelled {
            let now = ContinuousClock.now
            var next = now + Self.interval
            do throws(ToolError) {
                let status = try await get(API.status, endpoint)
                let isMain = picture.withLock { picture in
                    picture.add(status, from: endpoint, at: .now)
                    return picture.mainEndpoint(at: .now) == endpoint
                }
                let isLate = status.members.contains { (1.1..<Self.silence).contains($0.silentSeconds ?? 0) }
                if isLate { next = now + Self.shortInterval }
                if isMain, let consumers = try? await get(API.consumers, endpoint).consumers {
                    picture.withLock { $0.consumers = consumers }
                }
                if isMain, let servers = try? await get(API.servers, endpoint) {
                    picture.withLock { $0.servers = servers }
                }
                if isMain, let history = try? await get(API.history(limit: UInt64(Self.maxEvents)), endpoint) {
                    picture.withLock { $0.history = history.events }
                }
            } catch {
                if !Task.isCancelled { picture.withLock { $0.add(error, from: endpoint) } }
            }
            try? await Task.sleep(until: next, clock: .continuous)
        }
    }

    private func get<Value: Decodable>(_ route: Route<NoParameters, Value>, _ endpoint: String) async throws(ToolError) -> Value {
        try await client.request(route, from: endpoint, within: Self.timeout, isRetried: true).decoded()
    }
}
