/// The error that ended a tool's work: what is wrong, in which file or at which server, and what the user can do.
@usableFromInline
package struct ToolError: Error, Hashable {
    package enum Code: Hashable, Sendable {
        /// Any other cause, for example an input that cannot be read, or a request that is refused.
        case failure
        /// The input does not have the bytes that were once written.
        case damaged
        /// The options do not fit the input.
        case usage
        /// A server cannot be reached, or the connection to it was lost.
        case unreachable
        /// A server did not answer in time.
        case timedOut
        /// A server refuses the login, or access to its binlog.
        case notPermitted
        /// The rows on a server are not as expected.
        case conflict
        /// The user ended the waiting for more.
        case interrupted
        /// The reader of the output has closed it. This is not an error for the user.
        case outputClosed

        /// The exit code of sysexits.h; 1 if it has none for this cause.
        package var exitCode: Int32 {
            switch self {
            case .usage: 64
            case .damaged: 65
            case .unreachable: 69
            case .timedOut: 75
            case .notPermitted: 77
            case .failure, .conflict, .interrupted, .outputClosed: 1
            }
        }
    }

    package var code: Code
    /// The path of the input, or the address of the server; `-` for stdin, and empty if the error has no such place.
    package var file: String
    /// The offset in the file, if it is known.
    package var offset: UInt64?
    package var reason: String
    /// What to do; nil if the reason says everything.
    package var hint: String?
    /// The error code of the HTTP API; nil if ``code`` is all that is known.
    package var apiCode: String?
    /// Whether the name service has answered that a node's name has no address.
    package var isUnknownName: Bool = false
    /// Whether a node has answered that its data directory is empty.
    package var isFromEmptyNode: Bool = false

    package init(_ code: Code, file: String, offset: UInt64? = nil, _ reason: String, hint: String? = nil) {
        self.code = code
        self.file = file
        self.offset = offset
        self.reason = reason
        self.hint = hint
    }

    /// An error without a file.
    package init(_ code: Code, _ message: String, hint: String? = nil, apiCode: String? = nil) {
        self.init(code, file: "", message, hint: hint)
        self.apiCode = apiCode
    }

    /// The place and the reason, without the hint. A new value replaces both.
    package var message: String {
        get {
            let place = file + (offset.map { " at byte \($0)" } ?? "")
            return place.isEmpty ? reason : "\(place): \(reason)"
        }
        set { (file, offset, reason) = ("", nil, newValue) }
    }

    /// Whether the same request may succeed later, or at another node.
    package var isTemporary: Bool { code == .unreachable || code == .timedOut }
}

extension ToolError: CustomStringConvertible {
    @usableFromInline package var description: String {
        file.isEmpty ? message.withHint(hint ?? "") : message + (hint.map { "; \($0)" } ?? "")
    }
}
