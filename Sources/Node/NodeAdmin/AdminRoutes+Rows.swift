import ClusterAPI
import HTTPTypes

/// The comparison of the replicas' rows with the primary's.
package protocol RowsBackend: Sendable {
    /// It has keys of rows, so only the admin token may read it.
    func rowsAnswer() async -> RowsAnswer
    func requestRowPass() async throws(AdminError) -> RequestedPass
    func setRowSettings(_ settings: RowSettings) async throws(AdminError) -> RowSettings
}

extension AdminRoutes {
    static func rows(_ node: any RowsBackend) -> [AdminRoute] {
        [
            .json(API.rows, "The results of the row comparison, with the keys of rows that differ. Requires the admin token.") {
                (request) async throws(AdminError) in
                guard request.mayChange else {
                    throw AdminError(
                        .forbidden, code: .readOnlyToken,
                        message: "the read token may not list the rows that differ, because their keys can be personal data",
                        hint: "use the admin token; kingbus-ctl servers list shows the results without keys")
                }
                return await node.rowsAnswer()
            },
            .change(API.requestRowPass, "Starts a new pass of the row comparison, in place of a running one.", node.requestRowPass),
            .change(API.setRowSettings, "Replaces the setting compare-rows.", body: node.setRowSettings),
        ]
    }
}
