import ClusterAPI

/// What `kingbus-ctl proxy` follows.
package protocol RoutingBackend: Sendable {
    /// Notes the query's sender, and waits up to ``RoutingAnswer/maxWait`` for an answer with another tag than the query has.
    func routingAnswer(to query: RoutingQuery) async -> RoutingAnswer
}

extension AdminRoutes {
    static func routing(_ node: any RoutingBackend) -> AdminRoute {
        AdminRoute.json(
            API.routing, "Where a proxy sends writers and readers, as this node knows it.",
            query: [
                .init(name: "after", summary: "Waits up to 2 seconds for an answer with another tag than this one."),
                .init(name: "epoch", summary: "The highest epoch that the client knows.", type: "integer"),
                .init(name: "index", summary: "The index of the answer from which the client knows its primary.", type: "integer"),
                .init(name: "proxy", summary: "The name under which the status lists the client. It needs run and sequence."),
                .init(name: "run", summary: "A random number of the proxy's process, below 2^32.", type: "integer"),
                .init(name: "sequence", summary: "Increases with each request of that process.", type: "integer"),
                .init(name: "stopping", summary: "Whether this is the last request of that process.", type: "boolean"),
            ]
        ) { (request) async throws(AdminError) in await node.routingAnswer(to: try RoutingQuery(request.query)) }
    }
}

extension RoutingQuery {
    fileprivate init(_ query: [String: String]) throws(AdminError) {
        func value<Value: LosslessStringConvertible>(_ name: String, is kind: String = "a whole number") throws(AdminError) -> Value? {
            guard let text = query[name] else { return nil }
            guard let value = Value(text) else { throw .badRequest("\"\(name)\" is not \(kind)") }
            return value
        }
        self.init(after: query["after"], epoch: try value("epoch") ?? 0, index: try value("index") ?? 0)
        guard let name = query["proxy"] else { return }
        guard (1...Sender.maxNameBytes).contains(name.utf8.count), name.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) else {
            throw .badRequest("\"proxy\" is not a name of at most \(Sender.maxNameBytes) visible ASCII characters")
        }
        guard let run: UInt32 = try value("run"), let sequence: UInt64 = try value("sequence") else {
            throw .badRequest("\"proxy\" needs \"run\" and \"sequence\"")
        }
        sender = Sender(name: name, run: run, sequence: sequence, isStopping: try value("stopping", is: "true or false") ?? false)
    }
}
