import Testing

extension IntegrationTests {
    /// Replicas, tools and change-data clients, without any setting that is special to Kingbus.
    @Suite("Clients", .serialized, .needsNamespaces) struct Clients {
        @Test("whatever reads from MySQL gets all rows from a node, through all that happens to the upstream and to nodes")
        func matrix() async throws {
            let clock = ContinuousClock()
            let began = clock.now
            var matrix = try await ClientMatrix()
            defer { print("clients, after \(clock.now - began):\n\(matrix.table)") }
            for event in ClientMatrix.Event.allCases { try await matrix.pass(event) }
            try await matrix.expectEqualTables()
            #expect(matrix.problems.isEmpty, "\(matrix.problems.joined(separator: "\n"))")
        }
    }
}
