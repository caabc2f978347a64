import Logging
import MySQLClient

/// What every ``ServerTask`` needs from the node that runs it: a directory, the logger, and a way to be stopped.
struct ServerTools: Sendable {
    /// The absolute path of the directory in which a former primary's errant transactions are saved before their rollback.
    var directory: String
    /// The name of this node. Messages name it with the path, because another node may be the leader when an operator reads them.
    var node = ""
    var logger: Logger
    /// Interrupts a task when the node stops.
    var stopper = Stopper()

    /// Completes "they are saved …".
    func place(of path: String) -> String { "on node \(node) in \(path)" }
}
