import Common

/// Why a request to the cluster failed: what is wrong, where, and what to do; and the exit code that reports it to scripts.
package struct ClusterError: Error, Hashable {
    /// Exit codes. All but the first are those of sysexits.h.
    package enum Code: Int32 {
        case failure = 1
        case usage = 64
        case damaged = 65
        case unreachable = 69
        case timedOut = 75
        case notPermitted = 77
    }

    package var code: Code
    package var message: String
    /// What to do; nil if the message says everything.
    package var hint: String?
    /// The error code in the API's answer; nil if the API did not report the error.
    package var reason: String?
    /// Whether the name service has answered that the node's name has no address.
    package var isUnknownName: Bool = false

    package init(_ code: Code, _ message: String, hint: String? = nil, reason: String? = nil) {
        self.code = code
        self.message = message
        self.hint = hint
        self.reason = reason
    }
}

extension ClusterError: CustomStringConvertible {
    package var description: String { message.withHint(hint ?? "") }
}
