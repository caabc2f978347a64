import NodeAdmin
import NodeBase
import NodePeers
import NodeServing

/// Divides the files that the process may open. The log, the other members, the upstream and the admin port are served first, and the
/// MySQL port gets the rest.
package struct OpenFileBudget: Sendable {
    /// Kept free for what the node opens next: segments, spools, and connections to MySQL servers and other members.
    static let spareFiles = 64
    /// Each port accepts so many connections, however few files are left.
    static let minConnections = 16

    /// The most files that the process may open.
    package let limit: Int

    package init(limit: Int) { self.limit = limit }

    var adminConnections: Int { min(AdminLimits.maxConnections, max(Self.minConnections, limit / 16)) }

    /// - Parameter otherFiles: the open files that are not connections of the MySQL port or the admin port.
    func mysqlConnections(otherFiles: Int) -> Int {
        let reserved = Self.spareFiles + Peers.maxConnections + adminConnections + 2 * ConnectionBudget.maxInTransit
        return min(ServingBudget.maxConnections, max(Self.minConnections, limit - otherFiles - reserved))
    }
}
