import Testing

extension Site {
    /// A primary, three nodes, and a replica for each node. A replica first reads from the node with its own index, and may change to any other.
    ///
    /// After the start, the tests send no statement to a replica that changes anything.
    ///
    /// - Parameter flags: more flags for each node.
    static func withReplicas(flags: [String] = []) async throws -> Site {
        let names = ["primary", "replica-1", "replica-2", "replica-3"]
        let site = try await Site(names.map { ($0, MySQLServer.quickOptions) }, flags: flags).start()
        let nodes = site.cluster.nodes
        for (place, replica) in site.replicas.enumerated() {
            try await replica.replicate(fromAnyOf: Array(nodes[place...] + nodes[..<place]))
            try await replica.execute("SET GLOBAL super_read_only = ON")
        }
        return site
    }

    /// Expects the same tables and GTIDs on all servers, and the same entries on all nodes. Call ``settle(within:allowsAlerts:)`` first.
    func expectEqual(_ databases: [String]) async throws {
        let executed = try await primary.executedGTIDSet()
        let checksums = try await primary.checksums(of: databases)
        #expect(!checksums.isEmpty)
        for replica in replicas {
            #expect(try await replica.executedGTIDSet() == executed)
            #expect(try await replica.checksums(of: databases) == checksums)
            #expect(try await replica.query("XA RECOVER") == [])
        }
        try await cluster.expectEqualEntries()
        let agreement = try await cluster.control("verify")
        #expect(agreement.contains("n1, n2, n3 agree up to entry"), "\(agreement)")
    }
}
