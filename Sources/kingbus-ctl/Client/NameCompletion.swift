import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Glibc
import Synchronization
import Terminal

/// Completes names in shells by asking the cluster, with the options that are typed already.
enum NameCompletion {
    /// The shell waits for the names. After this time it gets none.
    private static let timeout = Duration.milliseconds(300)

    static let members: @Sendable ([String], Int, String) -> [String] = { words, _, _ in
        ask(API.members, words) { $0.members.map(\.name) }
    }

    static let consumers: @Sendable ([String], Int, String) -> [String] = { words, _, _ in
        ask(API.consumers, words) { $0.consumers.map(\.name) }
    }

    static let users: @Sendable ([String], Int, String) -> [String] = { words, _, _ in
        ask(API.users, words) { $0.users.map(\.name) }
    }

    static let clusters: @Sendable ([String], Int, String) -> [String] = { _, _, _ in KnownClusters().names }

    private typealias Names<Value> = @Sendable (Value) -> [String]

    private final class Found: Sendable {
        let names = Mutex<[String]?>(nil)
    }

    /// The parser calls this without `async`, so the request runs in a task.
    private static func ask<Value: APIObject>(_ route: Route<NoParameters, Value>, _ words: [String], _ names: @escaping Names<Value>)
        -> [String]
    {
        let deadline = ContinuousClock.now + timeout
        let result = Found()
        Task.detached {
            let found = (try? await request(route, words, names)) ?? []
            result.names.withLock { $0 = found }
        }
        while .now < deadline {
            if let found = result.names.withLock({ $0 }) { return found }
            usleep(2000)
        }
        return []
    }

    /// Asks all nodes at once, and takes the first answer.
    private static func request<Value: APIObject>(_ route: Route<NoParameters, Value>, _ words: [String], _ names: @escaping Names<Value>)
        async throws -> [String]
    {
        let access = try ClusterAccess(try ConnectionOptions.parse(connectionOptions(words)))
        let token = try access.tokenFile.map(SecretFile.read)
        return try await AdminClient.with(
            access.endpoints, token: token, authority: access.authority, tool: "kingbus-ctl", logLevel: .critical
        ) { client async throws(ToolError) in
            await withTaskGroup(of: [String]?.self) { group in
                for endpoint in client.endpoints {
                    group.addTask { try? await names(client.request(route, from: endpoint).decoded()) }
                }
                while let found = await group.next() {
                    guard let found else { continue }
                    group.cancelAll()
                    return found
                }
                return []
            }
        }
    }

    /// The options that say where the cluster is. Shells pass words with their quotes.
    static func connectionOptions(_ words: [String]) -> [String] {
        var options: [String] = []
        var rest = words[...]
        while !rest.isEmpty {
            let count = ConnectionOptions.lengthOfOption(at: rest) ?? 0
            if count > 0, rest.first?.hasPrefix("--watch") == false { options += rest.prefix(count) }
            rest = rest.dropFirst(max(count, 1))
        }
        return options.map { $0.filter { !"'\"".contains($0) } }
    }
}
