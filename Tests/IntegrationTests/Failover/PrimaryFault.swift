import Foundation
import Glibc

/// A fault of the primary, after which another server becomes the primary.
enum PrimaryFault: String, Sendable {
    case killed
    case killedWithLeader = "killed together with the leader of the nodes"
    case standingStill = "stopped, and continued later"
    case cutOff = "cut off from the nodes, and not from its clients"
    case refusing = "refusing the nodes' connections, and not those of its clients"

    /// Causes the fault, waits until another server reports a commit, and ends the fault.
    ///
    /// - Parameter settles: whether to wait until the former primary replicates.
    /// - Returns: the time until that commit.
    @discardableResult
    func strike(_ servers: Site, _ clients: WritingClients, settles: Bool = true) async throws -> Duration {
        let primary = try await servers.settleServers()
        try await clients.nextCommit(after: .now)
        let begin = ContinuousClock.now
        switch self {
        case .killed: await servers[primary].kill()
        case .killedWithLeader:
            async let leader = servers.cluster.killLeader()
            await servers[primary].kill()
            _ = try await leader
        case .standingStill: servers[primary].signal(SIGSTOP)
        case .cutOff: servers.link(to: primary).cut()
        case .refusing: servers.link(to: primary).cut(.refusal)
        }
        let wait = try await clients.nextCommit(after: begin, notAt: primary)
        switch self {
        case .killed: try await servers[primary].start()
        case .killedWithLeader:
            try await servers[primary].start()
            try await servers.restartNodes()
        case .standingStill: servers[primary].signal(SIGCONT)
        case .cutOff, .refusing: servers.link(to: primary).repair()
        }
        if settles { try await servers.settleServers() }
        return wait
    }
}
