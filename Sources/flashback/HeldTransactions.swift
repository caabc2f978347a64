import ClusterAPI
import Common
import NIOCore
import NIOPosix
import Terminal

/// The transactions that a cluster has, for `--not-in`.
enum HeldTransactions {
    /// Returns everything that the cluster has committed. This waits for the answers.
    static func ask(_ addresses: String, tokenFile: String?, authority: String?, logLevel: LogLevel) throws(ToolError) -> CommittedSet {
        let result: Result<CommittedSet, ToolError>
        do {
            result = try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask {
                do throws(ToolError) {
                    let endpoints = try AdminClient.endpoints(parsing: addresses)
                    let set = try await AdminClient.with(
                        endpoints, token: try tokenFile.map(SecretFile.read), authority: authority, tool: "flashback", option: "--not-in",
                        logLevel: logLevel
                    ) { client async throws(ToolError) in try await client.committedSet() }
                    return .success(set)
                } catch { return .failure(error) }
            }.wait()
        } catch { throw ToolError(.failure, file: "--not-in", "the cluster cannot be asked: \(error)") }
        do { return try result.get() } catch {
            // If a node calls the request wrong, the user's command line is not the cause.
            throw ToolError(error.code == .usage ? .failure : error.code, file: "--not-in", error.description)
        }
    }
}
