import HTTPTypes

/// The health checks of the node itself.
package protocol ProbesBackend: Sendable {
    /// Why the node cannot serve replicas now; nil if it can. Probes ask often, so this must not wait.
    func reasonNotReady() -> String?
}

extension AdminRoutes {
    static func probes(_ node: any ProbesBackend) -> [AdminRoute] {
        [
            AdminRoute(method: .get, path: "/healthz", summary: "Answers 200 while the process serves requests.", answer: .text) {
                (_) async throws(AdminError) in .text("ok\n")
            },
            AdminRoute(
                method: .get, path: "/readyz", summary: "Answers 200 if the node can serve replicas, otherwise 503 with the reason.",
                answer: .text
            ) { (_) async throws(AdminError) in
                if let reason = node.reasonNotReady() {
                    throw AdminError(.serviceUnavailable, code: "not_ready", message: reason, hint: "GET /v1/status says more")
                }
                return .text("ok\n")
            },
        ]
    }
}
