import Logging
import MySQLClient

/// The tools that tasks at servers need.
struct ServerTools: Sendable {
    /// The folder for copies of the transactions that were undone at a former primary: an absolute path.
    var folder: String
    /// The name of the node with this folder. Another node may lead when a person reads about it.
    var node = ""
    var logger: Logger
    /// Ends a task early, because the node stops.
    var stopper = Stopper()

    /// Completes "they are saved …".
    func place(of path: String) -> String { "on node \(node) in \(path)" }
}
