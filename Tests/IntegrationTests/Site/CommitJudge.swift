import Testing

/// Judges the promise that nothing is lost: each reported commit is at every server, and all have equal rows. It reads no state of a node.
struct CommitJudge {
    let site: any JudgedSite
    let clients: WritingClients

    /// Waits until all servers have applied what the primary has, and records an issue for an objection. The clients must have ended.
    func expectNothingLost(from primary: MySQLServer) async throws {
        let executed = try await primary.executedGTIDSet()
        for server in site.servers {
            try await server.waitToApply(executed)
            #expect(try await server.query("SHOW DATABASES LIKE 'kingbus%'").isEmpty, "an undo has left a database at \(server.name)")
        }
        if let objection = try await objection(at: [primary] + site.servers.filter { $0 !== primary }) { Issue.record(objection) }
    }

    /// What is wrong with the rows at this moment; nil if nothing is.
    ///
    /// - Parameter servers: the primary, and then all that replicate.
    func objection(at servers: [MySQLServer]) async throws -> Violation? {
        let reported = clients.reported
        for server in servers where !reported.isEmpty {
            let missing = try await missing(reported.keys, at: server)
            if !missing.isEmpty { return Violation(.missing, "\(server.name) lacks \(Self.list(missing, reported))") }
        }
        let own = try await site.contents(of: servers[0])
        for server in servers.dropFirst() {
            let other = try await site.contents(of: server)
            let names = Set(own.keys).union(other.keys).filter { own[$0] != other[$0] }.sorted()
            guard let first = names.first else { continue }
            let values = "\(other[first] ?? "none") instead of \(own[first] ?? "none")"
            return Violation(.different, "\(server.name) and the primary \(servers[0].name) differ in \(names): \(values)")
        }
        return nil
    }

    /// Looks for reported commits that no server has. It finds none if a server does not answer.
    func loss() async -> Violation? {
        let reported = clients.reported
        var lost = Set(reported.keys)
        for server in site.servers { lost.formIntersection((try? await missing(reported.keys, at: server)) ?? []) }
        return lost.isEmpty ? nil : Violation(.lost, "no server has " + Self.list(lost, reported))
    }

    /// The numbers in one ledger of a server.
    func numbers(in ledger: String, at server: MySQLServer) async throws -> Set<Int> {
        do {
            return Set(try await site.run("SELECT id FROM \(ledger)", on: server, within: .seconds(10)).compactMap { Int($0[0]) })
        } catch let error as CommandFailed where error.description.contains("42S02") {
            // The table does not exist.
            return []
        }
    }

    /// Those of these transactions that a server lacks in one of its ledgers.
    func missing(_ wanted: some Collection<Int>, at server: MySQLServer) async throws -> Set<Int> {
        var missing: Set<Int> = []
        for ledger in site.ledgers { missing.formUnion(Set(wanted).subtracting(try await numbers(in: ledger, at: server))) }
        return missing
    }

    /// - Parameter servers: the one that has reported each transaction.
    static func list(_ numbers: Set<Int>, _ servers: [Int: String]) -> String {
        let names = Set(numbers.compactMap { servers[$0] }).sorted().joined(separator: " and ")
        return "\(numbers.count) commits of \(names), first \(numbers.sorted().prefix(4))"
    }
}
