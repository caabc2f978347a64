/// The error that ended a tool's work: the file, the position in it, the reason, and a hint for the user.
@usableFromInline
package struct ToolError: Error, Hashable {
    package enum Code: Hashable, Sendable {
        /// The input cannot be read, or not by this version.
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
    }

    package var code: Code
    /// The path of the input; `-` for stdin.
    package var file: String
    /// The offset in the file, if it is known.
    package var offset: UInt64?
    package var reason: String
    package var hint: String?

    package init(_ code: Code, file: String, offset: UInt64? = nil, _ reason: String, hint: String? = nil) {
        self.code = code
        self.file = file
        self.offset = offset
        self.reason = reason
        self.hint = hint
    }
}

extension ToolError: CustomStringConvertible {
    @usableFromInline package var description: String {
        var text = file
        if let offset { text += " at byte \(offset)" }
        text += ": \(reason)"
        if let hint { text += "; \(hint)" }
        return text
    }
}
