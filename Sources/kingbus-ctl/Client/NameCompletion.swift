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
        ask("/v1/members", words) { answer throws(ToolError) in try answer.decoded(MembersAnswer.self).members.map(\.name) }
    }

    static let consumers: @Sendable ([String], Int, String) -> [String] = { words, _, _ in
        ask("/v1/consumers", words) { answer throws(ToolError) in try answer.decoded(ConsumersAnswer.self).consumers.map(\.name) }
    }

    static let users: @Sendable ([String], Int, String) -> [String] = { words, _, _ in
        ask("/v1/users", words) { answer throws(ToolError) in try answer.decoded(UsersAnswer.self).users.map(\.name) }
    }

    static let clusters: @Sendable ([String], Int, String) -> [String] = { _, _, _ in KnownClusters().names }

    private typealias Names = @Sendable (AdminClient.Answer) throws(ToolError) -> [String]

    private final class Found: Sendable {
        let names = Mutex<[String]?>(nil)
    }

    /// The parser calls this without `async`, so the request runs in a task.
    private static func ask(_ path: String, _ words: [String], _ names: @escaping Names) -> [String] {
        let deadline = ContinuousClock.now + timeout
        let result = Found()
        Task.detached {
            let found = (try? await request(path, words, names)) ?? []
            result.names.withLock { $0 = found }
        }
        while .now < deadline {
            if let found = result.names.withLock({ $0 }) { return found }
            usleep(2000)
        }
        return []
    }

    /// Asks all nodes at once, and takes the first answer.
    private static func request(_ path: String, _ words: [String], _ names: @escaping Names) async throws -> [String] {
        let access = try ClusterAccess(try ConnectionOptions.parse(connectionOptions(words)))
        let token = try access.tokenFile.map(SecretFile.read)
        return try await AdminClient.with(
            access.endpoints, token: token, authority: access.authority, tool: "kingbus-ctl", logLevel: .critical
        ) { client async throws(ToolError) in
            await withTaskGroup(of: [String]?.self) { group in
                for endpoint in client.endpoints {
                    group.addTask { try? await names(client.get(path, from: endpoint)) }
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
