import Logging
import NodeBase
import ServiceLifecycle

/// Asks the cluster to add this node again, with its log, if the node was removed before this process started: `--rejoin`.
///
/// It ends as soon as the node has a leader. So a member that is removed while it runs stays removed until its next start.
struct Rejoining: Service {
    private static let pause = Duration.milliseconds(50)
    /// The time before each request. A member usually hears from its leader within this time.
    private static let requestPause = Duration.seconds(2)

    let hasLeader: @Sendable () -> Bool
    /// With the token that is in use now; nil without `--rejoin`.
    let joining: @Sendable () -> Joining?
    let logger: Logger

    func run() async throws {
        guard joining() != nil else { return }
        await cancelWhenGracefulShutdown {
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await askAgainAndAgain() }
                while !hasLeader(), !Task.isCancelled { try? await Task.sleep(for: Self.pause) }
                group.cancelAll()
            }
        }
    }

    /// The request changes nothing if this node is still a member, and only lacks a majority.
    private func askAgainAndAgain() async {
        var logged = ""
        while (try? await Task.sleep(for: Self.requestPause)) != nil {
            do throws(NodeError) { try await joining()?.ask() } catch {
                if error.description != logged, !Task.isCancelled { logger.info("there is no leader yet, and \(error)") }
                logged = error.description
            }
        }
    }
}
