import Common
import LogFormat
import MySQLWire

/// Why a ``ServerTask`` or another use of a ``ServerSession`` failed. The flags decide whether the leader retries, or holds the server.
struct ServerTaskError: Error, Hashable, Sendable {
    var reason: String
    /// Whether a retry is useless until an operator has acted.
    var needsOperator = false
    /// The cause that is stored with the server if it is held for an operator.
    var holdCause = RegisteredServer.HoldCause.other
    /// Whether the leader or the epoch has changed since the task was decided. That is not a fault of the server.
    var isOutdated = false
    /// Whether the server has refused a statement for a missing privilege.
    var isDenied = false
    /// MySQL's error number if the server has refused a statement, for whatever cause; nil for other failures.
    var refusal: ErrorCode?
}

extension ServerTaskError {
    /// ER_PERSIST_ONLY_ACCESS_DENIED_ERROR.
    private static let persistOnlyDenied = ErrorCode(rawValue: 3630)

    /// Converts the error of a failed statement.
    init(_ error: ToolError, refusal: ErrorCode? = nil) {
        self.init(reason: error.reason, isDenied: error.code == .notPermitted || refusal == Self.persistOnlyDenied, refusal: refusal)
    }
}
