import Common

/// A node as the cluster's file names it. Its name and its other ports follow from its admin port.
package struct NodeAddress: Hashable, Sendable {
    /// How far the other ports are below the admin port.
    private static let (peerDistance, mysqlDistance): (UInt16, UInt16) = (8707 - 7707, 8707 - 3307)
    /// With a lower admin port, the MySQL port would need root.
    package static let lowestPort: UInt16 = mysqlDistance + 1024

    package let name: String
    package let admin: HostPort

    package var peer: HostPort { HostPort(host: admin.host, port: admin.port - Self.peerDistance) }
    package var mysql: HostPort { HostPort(host: admin.host, port: admin.port - Self.mysqlDistance) }

    /// - Parameter all: the admin ports of all nodes. If two are on one machine, all names have the port.
    /// - Returns: nil for a port below ``lowestPort``.
    package init?(admin: HostPort, among all: [HostPort]) {
        guard admin.port >= Self.lowestPort else { return nil }
        let isShared = Set(all.map(\.host)).count < all.count
        (name, self.admin) = (admin.host.replacing(":", with: "-") + (isShared ? "-\(admin.port)" : ""), admin)
    }
}
