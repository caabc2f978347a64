import Glibc
import MySQLWire

/// Why the node cannot start, or a request cannot be carried out, as one line for a person: what is wrong, where, and what to do.
package struct NodeError: Error, Hashable, Sendable, CustomStringConvertible {
    package var description: String
    /// The exit code of the process.
    package var exitCode: Int32
    /// The error number with which a MySQL server has refused a statement; nil for other failures.
    package var refusal: ErrorCode?

    package init(_ description: String, exitCode: Int32 = 1, refusal: ErrorCode? = nil) {
        self.refusal = refusal
        self.description = description
        self.exitCode = exitCode
    }
}

/// Ends a node that must not continue, because its disk has failed or its log contradicts itself.
///
/// The process ends at once, as in a crash. Everything that was acknowledged is durable, and nothing else may be acknowledged any more.
package struct NodeFailure: Sendable {
    package init() {}

    package func end(_ reason: String) -> Never {
        LineLogHandler.report("\(reason); the node exits, and will re-read its data from disk at the next start")
        _exit(1)
    }

    /// Ends a node whose data directory must not be used any more.
    package func refuse(_ reason: String) -> Never {
        LineLogHandler.report(reason)
        _exit(65)
    }
}

/// Lines on standard error.
enum StandardError {
    static func write(_ line: String) {
        let bytes = Array((line + "\n").utf8)
        _ = Glibc.write(STDERR_FILENO, bytes, bytes.count)
    }
}
