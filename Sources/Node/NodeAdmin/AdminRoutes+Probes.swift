import ClusterAPI
import HTTPTypes

/// The health checks of the node itself.
package protocol ProbesBackend: Sendable {
    /// Why the node cannot serve replicas now; nil if it can. Probes ask often, so this must not wait.
    func reasonNotReady() -> String?
}

extension AdminRoutes {
    static func probes(_ node: any ProbesBackend) -> [AdminRoute] {
        [
            AdminRoute.text(API.health, "Returns 200 while the process serves requests.") {
                (_) async throws(AdminError) in .text("ok\n")
            },
            AdminRoute.text(
                API.readiness, "Returns 200 if the node can serve replicas, otherwise 503 with the reason."
            ) { (_) async throws(AdminError) in
                if let reason = node.reasonNotReady() {
                    throw AdminError(.serviceUnavailable, code: .notReady, message: reason, hint: "see GET /v1/status for details")
                }
                return .text("ok\n")
            },
        ]
    }
}
