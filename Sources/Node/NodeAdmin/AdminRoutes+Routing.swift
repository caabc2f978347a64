import ClusterAPI
import HTTPTypes

/// What `kingbus-ctl proxy` follows.
package protocol RoutingBackend: Sendable {
    /// Notes the query's sender, and waits up to ``RoutingAnswer/maxWait`` for an answer with another tag than the query has.
    func routingAnswer(to query: RoutingQuery) async -> RoutingAnswer
}

extension AdminRoutes {
    static func routing(_ node: any RoutingBackend) -> AdminRoute {
        AdminRoute.json(
            API.routing, "Where a proxy routes write and read connections, as this node sees it.",
            query: [
                .init(name: "after", summary: "Waits up to 2 seconds for a response whose tag differs from this one."),
                .init(name: "epoch", summary: "The highest epoch that the client knows.", type: "integer"),
                .init(name: "index", summary: "The index field of the response that told the client its primary.", type: "integer"),
                .init(name: "proxy", summary: "The name under which the status lists the client. Requires run and sequence."),
                .init(name: "run", summary: "A random ID of the proxy process, below 2^32.", type: "integer"),
                .init(name: "sequence", summary: "Increases with each request of that process.", type: "integer"),
                .init(name: "stopping", summary: "Whether this is the last request of that process.", type: "boolean"),
                .init(name: "drained", summary: "The last connection drain that the proxy has completed, or 0.", type: "integer"),
                .init(
                    name: "refusals", summary: "The servers that send the proxy an error instead of a greeting, as in db2:1129,db3:1040."),
            ]
        ) { (request) async throws(AdminError) in
            var query = try RoutingQuery(request.query)
            query.generation = HTTPField.Name(RoutingQuery.generationHeader).flatMap { request.headers[$0] }
            return await node.routingAnswer(to: query)
        }
    }
}

extension RoutingQuery {
    fileprivate init(_ query: [String: String]) throws(AdminError) {
        func value<Value: LosslessStringConvertible>(_ name: String, is kind: String = "an integer >= 0") throws(AdminError) -> Value? {
            guard let text = query[name] else { return nil }
            guard let value = Value(text) else { throw .badRequest("\"\(name)\" must be \(kind)") }
            return value
        }
        self.init(after: query["after"], epoch: try value("epoch") ?? 0, index: try value("index") ?? 0)
        guard let name = query["proxy"] else { return }
        guard Self.isName(name) else {
            throw .badRequest("\"proxy\" must be a name of at most \(Sender.maxNameBytes) visible ASCII characters")
        }
        guard let run: UInt32 = try value("run"), let sequence: UInt64 = try value("sequence") else {
            throw .badRequest("\"proxy\" requires \"run\" and \"sequence\"")
        }
        sender = Sender(name: name, run: run, sequence: sequence, isStopping: try value("stopping", is: "true or false") ?? false)
        drained = try value("drained")
        guard let list = query["refusals"]?.split(separator: ",").prefix(Sender.maxRefusals) else { return }
        var refusals: [String: UInt16] = [:]
        for parts in list.map({ $0.split(separator: ":").map(String.init) }) {
            guard parts.count == 2, Self.isName(parts[0]), let code = UInt16(parts[1]) else {
                throw .badRequest("\"refusals\" must be a list like db2:1129,db3:1040")
            }
            refusals[parts[0]] = code
        }
        sender?.refusals = refusals
    }

    private static func isName(_ text: String) -> Bool {
        (1...Sender.maxNameBytes).contains(text.utf8.count) && text.utf8.allSatisfy { (0x21...0x7e).contains($0) }
    }
}
