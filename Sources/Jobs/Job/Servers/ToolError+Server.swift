import Common
import MySQLClient
import MySQLWire

extension ToolError {
    /// Why a MySQL server was not asked, or did not answer. Each refused login counts as not permitted.
    package init(server error: ClientError) {
        let code: Code =
            switch error.code {
            case .unreachable, .closed: .unreachable
            case .silent: .timedOut
            case .refused, .server(.accessDenied), .server(.databaseAccessDenied), .server(.tableAccessDenied),
                .server(.specificAccessDenied):
                .notPermitted
            case .tls, .server, .malformed, .unsupported, .interrupted: .failure
            }
        self.init(code, file: error.endpoint, error.reason, hint: error.hint)
    }
}
