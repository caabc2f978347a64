extension Site {
    /// The second replica gives up a connection that is silent for this long, and asks for a heartbeat every second.
    static let silenceLimitSeconds = 4

    /// A primary, a node that reads from it, and two replicas of the node. All of them have received transactions of every shape.
    static func withTraffic() async throws -> Site {
        // The size of the node's segments and of the primary's binlog files. The largest transaction is several times as large.
        let fileMegabytes = isLongRun ? 64 : 16
        let quick = MySQLServer.quickOptions
        let servers = [
            (name: "primary", options: quick + ["--max-binlog-size=\(fileMegabytes)M"]),
            (name: "replica-1", options: quick + ["--super-read-only=ON"]),
            (name: "replica-2", options: quick + ["--disable-log-bin", "--replica-net-timeout=\(silenceLimitSeconds)"]),
        ]
        let site = try await Site(servers, nodes: 1, isStandalone: true, flags: ["--segment-size", "\(fileMegabytes)MiB"]).start()
        try await site.replicas[0].replicate(fromPort: site.node.mysqlPort)
        try await site.replicas[1].replicate(fromPort: site.node.mysqlPort, settings: ["SOURCE_HEARTBEAT_PERIOD = 1"])

        let primary = site.primary
        try await TrafficShapes(primary).send()
        try await primary.stop()
        try await primary.start()
        try await TrafficBulk(primary).send()
        try await primary.execute("FLUSH BINARY LOGS")
        try await TrafficShapes(primary).sendAgain()
        try await site.settle()
        return site
    }
}
