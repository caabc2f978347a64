import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Three nodes choose the primary among real MySQL servers, while clients write.
    @Suite("Failover", .serialized) struct Failover {
        @Test(
            "no commit that a client was told about is lost when the primary is killed, changed on request, and cut off from the cluster")
        func ordinary() async throws {
            let servers = try await Site.forFailover()
            let clients = servers.failoverClients()
            try await clients.write {
                print("killed: \(try await PrimaryFault.killed.strike(servers, clients))")
                let former = try await servers.settleServers()
                let other = try #require(servers.names.first { $0 != former })
                for name in [other, former] {
                    let begin = ContinuousClock.now
                    try await servers.change(to: name)
                    let wait = try await clients.nextCommit(after: begin, notAt: name == former ? other : former)
                    print("changed on request: \(wait)")
                    #expect(wait < Duration.seconds(3).ifQuiet)
                    try await servers.settleServers()
                }
                print("cut off: \(try await PrimaryFault.cutOff.strike(servers, clients, settles: false))")
                try await servers.interruptUndoing(at: former)
            }
            try await servers.expectAll(clients)
        }

        @Test("the next leader goes on if one dies in the middle of a change", arguments: LastStep.all)
        func leaderDies(after last: LastStep) async throws {
            let servers = try await Site.forFailover(lastStep: last.step)
            let clients = servers.failoverClients()
            try await clients.write {
                try await clients.nextCommit(after: .now)
                if let fault = last.fault {
                    try await fault.strike(servers, clients, settles: false)
                } else {
                    // The next leader gives up a change that has only begun, because nobody knows whether the person still wants it.
                    let leader = try await servers.cluster.waitForLeader()
                    _ = try? await leader.change("POST", "/v1/failover", #"{"to":"db2"}"#)
                }
                try await eventually("a node to end after the step \(last.step)") { servers.cluster.nodes.contains { !$0.isRunning } }
                try await clients.nextCommit(after: .now)
                try await servers.restartNodes()
                try await servers.settleServers()
            }
            try await servers.expectAll(clients)
        }
    }
}

/// A step in the log after which the leader dies.
struct LastStep: Sendable, CustomStringConvertible {
    let step: String
    /// The fault that leads to the step; nil if the step belongs to a change on request.
    let fault: PrimaryFault?

    var description: String { "\(step), when the primary is \(fault?.rawValue ?? "changed on request")" }

    static let all =
        ["leaving", "closed", "chosen", "open"].map { LastStep(step: $0, fault: nil) }
        + ["closed", "chosen", "open"].map { LastStep(step: $0, fault: .killed) }
        + ["fenced", "undoing", "undone"].map { LastStep(step: $0, fault: .cutOff) }
}
