import Common
import ClusterAPI
import Glibc
import Logging
import NodeBase
import NodeOperations
import ServiceLifecycle

/// Finds out whether this node was removed before this process started: `--rejoin`. Its log may then have another history than the cluster's.
/// So it moves its data directory aside and ends, and joins as an empty node at its next start.
///
/// It ends as soon as the node has a leader. So a member that is removed while it runs stays removed until its next start.
struct Rejoining: Service {
    private static let pause = Duration.milliseconds(50)
    /// The time before each request. A member usually hears from its leader within this time.
    private static let requestPause = Duration.seconds(2)

    let hasLeader: @Sendable () -> Bool
    /// With the token that is in use now; nil without `--rejoin`.
    let joining: @Sendable () -> Joining?
    let directory: String
    /// Ends the process at once with this message, because the log has lost its directory.
    let end: @Sendable (String) -> Void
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
            do throws(ToolError) { try await joining()?.request() } catch {
                guard !hasLeader(), !Task.isCancelled else { return }
                var problem = "there is no leader yet, and this node cannot join the cluster: \(error)"
                let isRemoved = error.has(.notEmpty)
                if isRemoved {
                    guard let reason = moveAside() else { return }
                    problem =
                        "this node was removed from the cluster, and \(directory) cannot be renamed: \(reason). "
                        + "Stop the node, move its data away, and start it again"
                }
                if problem != logged { logger.log(level: isRemoved ? .warning : .info, "\(problem)") }
                logged = problem
            }
        }
    }

    /// Renames the data directory, and ends the process.
    ///
    /// - Returns: the reason if the directory cannot be renamed.
    private func moveAside() -> String? {
        var path = directory
        while path.hasSuffix("/") { path.removeLast() }
        let aside = "\(path).removed-\(time(nil))"
        // With the slash, a symbolic link is refused. Otherwise the new directory could be on another disk.
        guard rename(path + "/", aside) == 0 else { return String(cString: strerror(errno)) }
        end("this node was removed from its cluster. Its data was moved to \(aside), which can be deleted. Start the node again to rejoin")
        return nil
    }
}
