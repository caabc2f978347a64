import Common

extension AdminClient {
    /// Checks that the cluster would record a drill of this client. A drill may take hours, so this is asked before it begins.
    ///
    /// - Returns: whether the cluster keeps a record for each selection of tables. Before release 0.7.0, it has one for all.
    /// - Throws: ``ToolError`` if a member's release is too old, or the token does not allow changes.
    package func checkDrillReports() async throws(ToolError) -> Bool {
        var refusal: String?
        do throws(ToolError) { refusal = try await call(API.drill).refusal } catch {
            guard error.has(.notFound) else { throw error }
            refusal = "the node runs a release that is too old to record a restore drill"
        }
        if let refusal {
            throw ToolError(.failure, refusal, hint: "upgrade the members one at a time, and try again", apiCode: .membersTooOld)
        }
        var report = DrillReport(failed: "none", reason: "it has not begun")
        report.dryRun = true
        try await request(API.recordDrill, report)
        report.selection = "*"
        do throws(ToolError) { try await request(API.recordDrill, report) } catch {
            guard error.has(.badRequest, .membersTooOld, .leaderTooOld) else { throw error }
            return false
        }
        return true
    }
}
