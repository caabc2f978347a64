import ClusterAPI
import Common
import NIOCore
import NIOPosix
import Terminal

extension ClusterAccess {
    /// Sends requests to the nodes, and blocks the thread until they have answered. It is for the tools that have no event loop.
    ///
    /// - Parameter option: the one that has named the cluster.
    /// - Throws: ``ToolError`` with `option` as its file.
    package func ask<Answer: Sendable>(
        as tool: String, for option: String, logLevel: LogLevel,
        _ question: @escaping @Sendable (AdminClient) async throws(ToolError) -> Answer
    ) throws(ToolError) -> Answer {
        let result: Result<Answer, ToolError>
        do {
            result = try MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask {
                do throws(ToolError) {
                    return .success(
                        try await AdminClient.with(
                            endpoints, token: try tokenFile.map(SecretFile.read), authority: authority, tool: tool, option: option,
                            logLevel: logLevel, question))
                } catch { return .failure(error) }
            }.wait()
        } catch { throw ToolError(.failure, file: option, "failed to query the cluster: \(error)") }
        do { return try result.get() } catch {
            // If a node calls the request wrong, the user's command line is not the cause.
            throw ToolError(error.code == .usage ? .failure : error.code, file: option, error.description)
        }
    }
}
