import ClusterAPI
import HTTPTypes

/// The measurements of the node.
package protocol MetricsBackend: Sendable {
    func writeMetrics(_ metrics: inout MetricsWriter)
}

extension AdminRoutes {
    static func metrics(_ node: any MetricsBackend) -> AdminRoute {
        AdminRoute.text(API.metrics, "Metrics in the Prometheus text format.") {
            (_) async throws(AdminError) in
            var metrics = MetricsWriter()
            node.writeMetrics(&metrics)
            return .text(metrics.text, contentType: MetricsWriter.contentType)
        }
    }
}
