import ArgumentParser
import ClusterAPI
import Common
import Job

struct ReplicasCommand: RepeatedCommand {
    static let configuration = CommandConfiguration(
        commandName: "replicas",
        abstract: "Show the replicas and other binlog clients connected to all nodes.",
        discussion: """
            SENT is the last transaction sent to the client. SINCE is the time when the client started reading from its node.

            EXAMPLES
              kingbus-ctl replicas
              kingbus-ctl replicas --watch 5
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var repetition: Repetition

    func view(_ client: AdminClient) async throws(ToolError) -> CommandView {
        let answer = try await client.request(API.replicas)
        return CommandView(answer: answer.raw) { () throws(ToolError) in
            let replicas = try answer.decoded().replicas
            return replicas.isEmpty ? "no replica is connected\n" : ReplicaTable.text(replicas, hasTimes: true)
        }
    }
}

/// Replicas as a table.
enum ReplicaTable {
    /// - Parameter hasTimes: whether to show since when they read.
    static func text(_ replicas: [ReplicaStatus], hasTimes: Bool = false) -> String {
        var table = Table(["REPLICA", "NODE", "USER", "ADDRESS", "SERVER ID", "STATE", "SENT", "UNSENT"] + (hasTimes ? ["SINCE"] : []))
        for replica in replicas {
            table.add(
                [
                    replica.name ?? "\(replica.id)", replica.node, replica.user, replica.address, "\(replica.serverID)", "\(replica.state)",
                    replica.sentGTID ?? Wording.absent, lag(of: replica),
                ] + (hasTimes ? [replica.since ?? Wording.absent] : []))
        }
        return table.text
    }

    static func lag(of replica: ReplicaStatus) -> String {
        [replica.lagTransactions.map { Wording.transactions($0) }, replica.lagSeconds.map(Wording.seconds)].compactMap { $0 }
            .joined(separator: ", ")
    }
}
