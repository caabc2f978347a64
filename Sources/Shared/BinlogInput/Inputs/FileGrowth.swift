import BinlogReader
import Common
import Glibc
import MySQLClient

/// Waits at the end of a file until the server writes more, and detects when the server has begun the next file.
package final class FileGrowth: GrowingFile {
    private static let pauseMilliseconds: UInt64 = 100

    /// The file after this one, which has the next number; nil if the name does not end in a number.
    package let successor: String?
    private let path: String
    private let stopper: Stopper
    private var hasSuccessor = false

    package init(path: String, stopper: Stopper) {
        self.path = path
        self.stopper = stopper
        successor = NumberedName(path)?.next
    }

    /// Waits for a short time.
    ///
    /// - Returns: Whether the file may have grown; false if it is complete.
    /// - Throws: `interrupted` if the user has ended the waiting.
    package func wait() throws(ToolError) -> Bool {
        // A server completes a file before it makes the next one. So after the next file appears, the rest of this file is read once more.
        if hasSuccessor { return false }
        if let successor, access(successor, F_OK) == 0 {
            hasSuccessor = true
            return true
        }
        guard stopper.pause(milliseconds: Self.pauseMilliseconds) else { throw ToolError(.interrupted, file: path, "interrupted") }
        return true
    }
}
