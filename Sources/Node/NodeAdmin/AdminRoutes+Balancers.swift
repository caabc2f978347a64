import ClusterAPI
import Common
import HTTPTypes

/// The health checks of load balancers in front of the registered servers.
package protocol BalancersBackend: Sendable {
    /// Why clients should not write to a server; nil if they should. Load balancers ask often, so this must not wait.
    func reasonNotToWrite(to name: String) -> String?
    /// Why clients should not read from a server; nil if they should. Like ``reasonNotToWrite(to:)``, this must not wait.
    ///
    /// - Parameters:
    ///   - maxLag: in seconds; nil for any.
    ///   - region: where the clients are; nil for the primary's region.
    func reasonNotToRead(from name: String, maxLag: UInt64?, in region: String?) -> String?
}

extension AdminRoutes {
    static func balancers(_ node: any BalancersBackend) -> [AdminRoute] {
        [
            AdminRoute.text(
                API.primaryCheck.template, "Returns 200 if clients should write to this server, otherwise 503 with the reason."
            ) { (request) async throws(AdminError) in probe(node.reasonNotToWrite(to: request["name"])) },
            AdminRoute.text(
                API.replicaCheck.template, "Returns 200 if clients can read from this replica, otherwise 503 with the reason.",
                query: [
                    .init(name: "max_lag", summary: "The maximum replication lag: seconds, or a string like 1m."),
                    .init(name: "region", summary: "The region whose replicas pass. The default is that of the primary."),
                ]
            ) { (request) async throws(AdminError) in
                let text = request.query["max_lag"]
                let maxLag = text.flatMap { UInt64($0) ?? QuantityText.seconds($0) }
                guard maxLag != nil || text == nil else { throw .badRequest("\"max_lag\" must be seconds, or a duration like 1m") }
                return probe(node.reasonNotToRead(from: request["name"], maxLag: maxLag, in: request.query["region"]))
            },
        ]
    }

    private static func probe(_ reason: String?) -> AdminAnswer {
        reason.map { .text("\($0)\n", status: .serviceUnavailable) } ?? .text("ok\n")
    }
}
