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
            AdminRoute.text(API.health, "Answers 200 while the process serves requests.") {
                (_) async throws(AdminError) in .text("ok\n")
            },
            AdminRoute.text(
                API.readiness, "Answers 200 if the node can serve replicas, otherwise 503 with the reason."
            ) { (_) async throws(AdminError) in
                if let reason = node.reasonNotReady() {
                    throw AdminError(.serviceUnavailable, code: .notReady, message: reason, hint: "GET /v1/status says more")
                }
                return .text("ok\n")
            },
        ]
    }
}
