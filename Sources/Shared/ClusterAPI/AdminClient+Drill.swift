import Common

extension AdminClient {
    /// Checks that the cluster would record a drill of this client. A drill may take hours, so this is asked before it begins.
    ///
    /// - Throws: ``ToolError`` if no node responds, or the token does not allow changes.
    package func checkDrillReports() async throws(ToolError) {
        var report = DrillReport(failed: "none", reason: "it has not begun")
        report.dryRun = true
        report.selection = "*"
        try await request(API.recordDrill, report)
    }
}
