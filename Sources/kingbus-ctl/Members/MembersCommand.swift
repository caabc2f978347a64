import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct MembersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "members",
        abstract: "Show or change the members of the cluster.",
        discussion: """
            If a node has lost its data directory, remove it and add it again. The node must be running with an empty data directory.

            EXAMPLES
              kingbus-ctl members list
              kingbus-ctl members remove n3 --yes && kingbus-ctl members add n3 kb3:7707
            """,
        subcommands: [List.self, Add.self, Promote.self, Remove.self]
    )

    struct List: RepeatedCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the members and the state of their logs.",
            discussion: """
                MATCH and APPLIED are entry numbers in the cluster log (the Raft log). The member's log matches the leader's at least up \
                to MATCH, and the member can serve it up to APPLIED.

                EXAMPLES
                  kingbus-ctl members list
                  kingbus-ctl members list --watch
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var repetition: Repetition

        func view(_ client: AdminClient) async throws(ToolError) -> CommandView {
            let answer = try await client.request(API.members)
            return CommandView(answer: answer.raw) { () throws(ToolError) in
                let members = try answer.decoded()
                let releases = Releases.text(members.members, featureLevel: members.featureLevel)
                return MemberTable.text(members.members) + "\nversion  \(releases)\n"
            }
        }
    }

    struct Add: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Add a running node with an empty data directory.",
            discussion: """
                The node joins as a learner (a member without a vote) and receives the cluster log. It automatically becomes a voter once \
                it has caught up.

                If a member has a new address and has kept its data directory, the same command updates the address.

                EXAMPLES
                  kingbus-ctl members add n4 kb4:7707
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The node's --name.")
        var name: String

        @Argument(help: ArgumentHelp("The node's peer address, as reachable from the other nodes.", valueName: "host:port"))
        var peer: String

        func validate() throws {
            guard HostPort(parsing: peer, defaultPort: MemberAddition.defaultPort) != nil else {
                throw ValidationError("'\(peer)' is not an address such as kb4:7707")
            }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.add(MemberAddition(name: name, peer: peer))
            let isStandby = (try? await client.call(API.status))?.isStandby(name) == true
            let future = isStandby ? "it is in the standby region, so it does not vote" : "it becomes a voter once it has caught up"
            try print(answer) { () throws(ToolError) in
                try answer.decoded().role(of: name) == .learner
                    ? "member \(name) added; \(future) (see kingbus-ctl members list)\n" : "\(name) is a member\n"
            }
            if !isStandby, (try? answer.decoded())?.members.count == 2 {
                warn("with two voters, losing either one stops the cluster and blocks all commits that wait for it; add a third node")
            }
            return .success
        }
    }

    struct Promote: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Promote a learner to a voter.",
            discussion: """
                The learner (a member without a vote) must have caught up with the cluster log. Learners are also promoted automatically.

                EXAMPLES
                  kingbus-ctl members promote n4
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The member.", completion: .custom(NameCompletion.members))
        var name: String

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.promoteMember(name))
            try print(answer) { "member \(name) is a voter\n" }
            return .success
        }
    }

    struct Remove: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove a member from the cluster.",
            discussion: """
                The node keeps its data directory but can no longer use it. Empty the directory before you add the node again. A node that \
                runs with --rejoin moves the directory aside at its next start, and then rejoins.

                EXAMPLES
                  kingbus-ctl members remove n3 --dry-run
                  kingbus-ctl members remove n3 --yes
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(help: "The member.", completion: .custom(NameCompletion.members))
        var name: String

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let status = try await client.call(API.status)
            let members = status.members
            guard let member = members.first(where: { $0.name == name }) else {
                throw ToolError(
                    .failure, "the cluster has no member '\(name)'", hint: "its members are \(members.map(\.name).joined(separator: ", "))")
            }
            let hasReplicas = status.replicas.contains { $0.node == name }
            var change = "Removes the \(member.role) \(name) from the \(members.count)-member cluster"
            if !member.reachable { change += "; the member is currently unreachable" }
            if member.role != .learner, members.count(where: { $0.role != .learner }) == 3 {
                change += "; with two voters, losing either one stops the cluster and blocks all commits that wait for it"
            }
            if hasReplicas { change += "; its replicas must connect to another node" }
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            let answer = try await remove(client)
            try print(answer) {
                "member \(name) removed"
                    + (hasReplicas ? "; stop kingbus-node on its host, and check that its replicas connect to another node" : "")
                    + "\n"
            }
            return .success
        }

        private func remove(_ client: AdminClient) async throws(ToolError) -> AdminClient.Reply<MembersAnswer> {
            do { return try await client.request(API.removeMember(name)) } catch {
                // The leader may have made the change and stopped before it answered. The request then went to another node.
                let answer = try await client.request(API.members)
                guard try answer.decoded().role(of: name) == nil else { throw error }
                return answer
            }
        }
    }
}
