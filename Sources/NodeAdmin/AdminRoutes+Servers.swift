import ClusterAPI
import Common
import HTTPTypes
import NIOCore

/// The registered MySQL servers, and the change of the primary among them.
extension AdminRoutes {
    static func servers(_ node: any AdminBackend) -> [AdminRoute] {
        [
            .read("/v1/servers", "The MySQL servers among which the cluster chooses the primary.", node.serversAnswer),
            .change(
                .post, "/v1/servers", "Registers a MySQL server, or changes the address, password, priority or zone of one.",
                body: node.addServer),
            .change(
                .delete, "/v1/servers", "Removes a MySQL server from the list.",
                body: { (removal: ServerRemoval) async throws(AdminError) in try await node.removeServer(removal.name) }),
            .change(.delete, "/v1/servers/{name}", "Removes a MySQL server from the list.", name: node.removeServer),
            .change(
                .post, "/v1/servers/{name}/rejoin", "Lets a former primary replicate again that waits for a person's decision.",
                name: node.rejoinServer),
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/trim",
                summary: "Answers what can be cut from the binary log of a former primary that has crashed and is not started yet.",
                body: BinlogContent.self, answer: .json(TrimAnswer.self)
            ) { (request) async throws(AdminError) in
                try .json(try await node.trimServer(request["name"], try JSONBody.decode(BinlogContent.self, from: request.body)))
            },
            AdminRoute(
                method: .get, path: "/v1/servers/{name}/errant", summary: "The transactions that only this server has.",
                answer: .json(ErrantAnswer.self)
            ) { (request) async throws(AdminError) in try .json(try await node.errantAnswer(of: request["name"])) },
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/errant",
                summary: "Commits empty transactions at the primary, with the GTIDs that only this server has.", body: CoverRequest.self,
                answer: .json(CoverAnswer.self)
            ) { (request) async throws(AdminError) in
                let cover = request.body.readableBytes == 0 ? CoverRequest() : try JSONBody.decode(CoverRequest.self, from: request.body)
                return try .json(try await node.coverErrant(of: request["name"], cover))
            },
            AdminRoute(
                method: .post, path: "/v1/servers/{name}/adopt",
                summary: "Closes the primary, and begins to go on with this server, which a person has promoted by hand.",
                success: .accepted,
                answer: .json(FailoverAnswer.self)
            ) { (request) async throws(AdminError) in
                try JSONBody.requireNoParameters(request.body)
                return try .json(try await node.adoptServer(request["name"]), status: .accepted)
            },
            AdminRoute(
                method: .get, path: "/v1/servers/{name}/primary",
                summary: "Answers 200 if clients should write to this server, otherwise 503 with the reason.", answer: .text
            ) { (request) async throws(AdminError) in probe(node.reasonNotToWrite(to: request["name"])) },
            AdminRoute(
                method: .get, path: "/v1/servers/{name}/replica",
                summary: "Answers 200 if clients can read from this replica, otherwise 503 with the reason.",
                query: [.init(name: "max_lag", summary: "How far the replica may be behind: seconds, or a text like 1m.")], answer: .text
            ) { (request) async throws(AdminError) in
                let text = request.query["max_lag"]
                let maxLag = text.flatMap { UInt64($0) ?? QuantityText.seconds($0) }
                guard maxLag != nil || text == nil else { throw .badRequest("\"max_lag\" is not a time: seconds, or a text like 1m") }
                return probe(node.reasonNotToRead(from: request["name"], maxLag: maxLag))
            },
        ]
    }

    static func failover(_ node: any AdminBackend) -> [AdminRoute] {
        [
            AdminRoute(
                method: .get, path: "/v1/primary", summary: "The server that clients write to.",
                query: [
                    .init(
                        name: "after", summary: "Waits up to 30 seconds for a primary with a higher epoch than this one.", type: "integer")
                ], answer: .json(PrimaryAnswer.self)
            ) { (request) async throws(AdminError) in
                let text = request.query["after"]
                let epoch = text.flatMap { UInt64($0) }
                guard epoch != nil || text == nil else { throw .badRequest("\"after\" is not an epoch: a whole number, not negative") }
                return try .json(await node.primaryAnswer(after: epoch))
            },
            AdminRoute(
                method: .post, path: "/v1/failover",
                summary:
                    "Begins to make another server the primary: the one that is named, or the best one. With dry_run, nothing is changed.",
                body: FailoverRequest.self,
                success: .accepted, answer: .json(FailoverAnswer.self)
            ) { (request) async throws(AdminError) in
                let body = request.body
                let change = body.readableBytes == 0 ? FailoverRequest() : try JSONBody.decode(FailoverRequest.self, from: body)
                return try .json(try await node.changePrimary(change), status: .accepted)
            },
            .change(
                .put, "/v1/failover", "Sets whether a primary that no longer answers is replaced without being asked to.",
                body: node.setFailover),
        ]
    }

    private static func probe(_ reason: String?) -> AdminAnswer {
        reason.map { .text("\($0)\n", status: .serviceUnavailable) } ?? .text("ok\n")
    }
}
