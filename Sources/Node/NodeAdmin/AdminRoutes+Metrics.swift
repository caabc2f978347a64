import HTTPTypes

/// The measurements of the node.
package protocol MetricsBackend: Sendable {
    func writeMetrics(_ metrics: inout MetricsWriter)
}

extension AdminRoutes {
    static func metrics(_ node: any MetricsBackend) -> AdminRoute {
        AdminRoute(method: .get, path: "/metrics", summary: "Measurements in Prometheus's text format.", answer: .text) {
            (_) async throws(AdminError) in
            var metrics = MetricsWriter()
            node.writeMetrics(&metrics)
            return .text(metrics.text, contentType: MetricsWriter.contentType)
        }
    }
}
